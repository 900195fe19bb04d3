//! `backup` and `restore`, with a real ZooKeeper.

mod bucket;
mod cluster;
mod interrupted;
mod large;
mod losses;
mod signals;
mod state;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read as _, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use mesoscloud_support::eventually;
use mesoscloud_support::zookeeper::ZooKeeper;
use serde_json::{Value, json};
use tokio::process::Command;
use tokio::time::sleep;
use zookeeper_client::{Acls, Client, CreateMode};

use self::cluster::{cloud, marathon_app};
use crate::cluster::Cluster;
use crate::cluster::objects::{APPS, CLOUDS, SETS};
use crate::{printed, told};

const MARATHON: &str = "/marathon/my_marathon";
const PATIENCE: Duration = Duration::from_secs(30);

/// A session as the owner of closed nodes.
async fn ann(zookeeper: &ZooKeeper) -> Client {
    zookeeper.client().await;
    let connector = Client::connector()
        .with_server_version(3, 4, 8)
        .with_auth("digest", b"ann:sesame");
    connector
        .connect(&format!("127.0.0.1:{}", zookeeper.port))
        .await
        .unwrap()
}

async fn create(client: &Client, path: &str, data: &str, acl: Acls<'_>) {
    let options = CreateMode::Persistent.with_acls(acl);
    if let Some((parent, _)) = path.rsplit_once('/').filter(|(parent, _)| !parent.is_empty()) {
        let open = CreateMode::Persistent.with_acls(Acls::anyone_all());
        client.mkdir(parent, &open).await.unwrap();
    }
    client.create(path, data.as_bytes(), &options).await.unwrap();
}

/// Every persistent node with its data and its ACL.
async fn content(client: &Client) -> BTreeMap<String, String> {
    let (mut found, mut rest) = (BTreeMap::new(), vec!["/".to_owned()]);
    while let Some(path) = rest.pop() {
        // A restore may delete some of them meanwhile.
        for name in client.list_children(&path).await.unwrap_or_default() {
            let path = format!("{}/{name}", path.trim_end_matches('/'));
            let (Ok((data, stat)), Ok((acl, _))) =
                (client.get_data(&path).await, client.get_acl(&path).await)
            else {
                continue;
            };
            if path != "/zookeeper" && stat.ephemeral_owner == 0 {
                let data = data.escape_ascii();
                found.insert(path.clone(), format!("{data} {acl:?}"));
                rest.push(path);
            }
        }
    }
    found
}

async fn remove(client: &Client, paths: impl DoubleEndedIterator<Item = &String>) {
    for path in paths.rev() {
        client.delete(path, None).await.unwrap();
    }
}

fn estate() -> Vec<(String, Value)> {
    let spec = json!({"external": {"zookeeper": ["zk:2181"], "credentialsSecret": "login"}});
    let mut objects = cloud("cloud", spec);
    // `ann:sesame`, with a newline.
    let login = json!({"metadata": {"name": "login"}, "data": {"zookeeper": "YW5uOnNlc2FtZQo="}});
    objects.push(("/api/v1/namespaces/estate/secrets/login".to_owned(), login));
    objects
}

#[tokio::test]
async fn an_estate_gets_its_nodes_and_their_acls_back() {
    let zookeeper = ZooKeeper::start().await;
    let client = ann(&zookeeper).await;
    create(
        &client,
        "/marathon/state/app:web",
        "two\nlines",
        Acls::anyone_all(),
    )
    .await;
    create(&client, "/marathon/closed", "secret", Acls::creator_all()).await;
    create(&client, "/marathon/closed/inner", "too", Acls::creator_all()).await;
    create(&client, "/marathon/leader/x", "", Acls::anyone_read()).await;
    create(&client, "/kafka", "not Marathon's", Acls::anyone_all()).await;
    let stands = CreateMode::EphemeralSequential.with_acls(Acls::anyone_all());
    let (_, number) = client
        .create("/marathon/leader/member_", b"host:8080", &stands)
        .await
        .unwrap();
    let before = content(&client).await;
    let cluster = Cluster::with_zookeeper(&zookeeper, estate()).await;
    let file = cluster.file("estate.tar.gz");
    let saved = printed(&cluster.run(&["backup"], &file).await);
    assert!(
        saved.contains("7 nodes") && saved.contains("the Secrets login"),
        "{saved}"
    );
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let again = cluster.run(&["backup"], &file).await;
    assert!(told(&again).contains("already exists"), "{again:?}");

    let of_marathon = before.keys().filter(|path| path.starts_with("/marathon/"));
    let of_marathon: Vec<_> = of_marathon.cloned().collect();
    let all_but_leader = of_marathon.iter().filter(|path| *path != "/marathon/leader");
    remove(&client, all_but_leader.collect::<Vec<_>>().into_iter()).await;
    let refused = cluster.run(&["restore"], &file).await;
    assert!(
        told(&refused).contains("a Marathon of the external cluster is running"),
        "{refused:?}"
    );
    client
        .delete(&format!("/marathon/leader/member_{number}"), None)
        .await
        .unwrap();
    printed(&cluster.run(&["restore"], &file).await);
    assert_eq!(content(&client).await, before);
    let again = printed(&cluster.run(&["restore"], &file).await);
    assert!(again.contains("already matches the archive"), "{again}");

    // One that is not let in says so.
    let anonymous = json!({"spec": {"external": {"credentialsSecret": null}}});
    cluster.patch(&format!("{CLOUDS}/cloud"), anonymous);
    let refused = cluster.run(&["backup"], &cluster.file("other.tar.gz")).await;
    assert!(
        told(&refused).contains("does not allow these credentials to read /marathon/closed"),
        "{refused:?}"
    );
    assert!(!cluster.file("other.tar.gz").exists());
}

/// What an archive has of a node.
fn archived(file: &Path, path: &str) -> String {
    let mut archive = tar::Archive::new(GzDecoder::new(File::open(file).unwrap()));
    let mut nodes = String::new();
    for entry in archive.entries().unwrap() {
        nodes.clear();
        entry.unwrap().read_to_string(&mut nodes).unwrap();
    }
    let nodes = nodes
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    let node = nodes.into_iter().find(|node| node["path"] == path).unwrap();
    String::from_utf8(STANDARD.decode(node["data"].as_str().unwrap()).unwrap()).unwrap()
}

#[tokio::test]
async fn a_backup_has_what_there_was_at_one_moment() {
    let zookeeper = ZooKeeper::start().await;
    let client = zookeeper.client().await;
    for node in 0..50 {
        create(&client, &format!("/jobs/{node}"), "0", Acls::anyone_all()).await;
    }
    // The last one is always written first.
    let written = ["/jobs/49", "/jobs/0"];
    let writer = tokio::spawn(async move {
        for number in 1.. {
            for path in written {
                let number = number.to_string();
                client.set_data(path, number.as_bytes(), None).await.unwrap();
                sleep(Duration::from_millis(50)).await;
            }
        }
    });
    let cluster = Cluster::with_zookeeper(&zookeeper, cloud("cloud", json!({}))).await;
    for backup in 0..3 {
        let file = cluster.file(&format!("{backup}.tar.gz"));
        printed(&cluster.run(&["backup"], &file).await);
        let [first, second] = written.map(|path| archived(&file, path).parse::<u32>().unwrap());
        assert!(
            second > 0 && (second..=second + 1).contains(&first),
            "{first} {second}"
        );
    }
    writer.abort();
}

#[tokio::test]
async fn apps_are_replaced_only_on_demand_and_an_interrupted_restore_is_finished() {
    let zookeeper = ZooKeeper::start().await;
    let client = zookeeper.client().await;
    let app = |name: &str| format!("{MARATHON}/mesoscloud/apps/_{name}");
    create(&client, &app("web"), "first", Acls::anyone_all()).await;
    create(&client, "/chronos/state", "jobs", Acls::anyone_all()).await;
    let mut objects = cloud("cloud", json!({"marathon": {"implementation": "MesosCloud"}}));
    objects.extend([marathon_app("web"), marathon_app("db")]);
    let cluster = Cluster::with_zookeeper(&zookeeper, objects).await;
    let (file, before) = (cluster.file("cloud.tar.gz"), content(&client).await);
    printed(&cluster.run(&["backup"], &file).await);

    client.set_data(&app("web"), b"second", None).await.unwrap();
    create(&client, &app("new"), "third", Acls::anyone_all()).await;
    let changed = content(&client).await;
    cluster.remove(&format!("{APPS}/db"));
    let refused = cluster.run(&["restore"], &file).await;
    assert!(told(&refused).contains("--replace"), "{refused:?}");
    assert_eq!(content(&client).await, changed);

    // No Marathon leads, so this waits, and is killed.
    let set = format!("{SETS}/cloud-marathon");
    cluster.patch(&set, json!({"broken": true}));
    let mut first = cluster
        .command(&["restore", "--replace"])
        .arg(&file)
        .spawn()
        .unwrap();
    let restored = async || (content(&client).await == before).then_some(());
    eventually("the nodes are restored", PATIENCE, restored).await;
    let starts = async || (cluster.get(&set)?["spec"]["replicas"] == 2).then_some(());
    eventually("Marathon is started", PATIENCE, starts).await;
    first.kill().await.unwrap();
    let paused = cluster.get(&format!("{CLOUDS}/cloud")).unwrap();
    assert_eq!(paused["metadata"]["annotations"]["mesoscloud.io/paused"], "true");

    cluster.patch(&set, json!({"broken": null}));
    printed(&cluster.run(&["restore"], &file).await);
    let cloud = cluster.get(&format!("{CLOUDS}/cloud")).unwrap();
    assert_eq!(cloud["metadata"]["annotations"], json!({}));
    assert_eq!(content(&client).await, before);
    assert!(cluster.get(&format!("{APPS}/db")).is_some());

    // What was there before is in another archive.
    let mut files = std::fs::read_dir(cluster.folder.path()).unwrap();
    let former = files.find_map(|file| {
        let path = file.unwrap().path();
        path.to_string_lossy().contains("before-restore").then_some(path)
    });
    printed(&cluster.run(&["restore", "--replace"], &former.unwrap()).await);
    assert_eq!(content(&client).await, changed);

    // One path only, and the way back.
    let one = ["restore", "--context", "test", "--replace", "--path", &app("web")];
    let replaced = cluster.run(&one, &file).await;
    printed(&replaced);
    let (web, _) = client.get_data(&app("web")).await.unwrap();
    assert_eq!(web, b"first");
    assert!(client.check_stat(&app("new")).await.unwrap().is_some());
    let told = told(&replaced);
    let (_, way_back) = told.split_once("kubectl mesos ").unwrap();
    assert!(way_back.contains("--context 'test'"), "{way_back}");
    let way_back = format!("{} {way_back}", env!("CARGO_BIN_EXE_kubectl-mesos"));
    let mut shell = Command::new("sh");
    shell
        .args(["-c", &way_back])
        .env("KUBECONFIG", cluster.file("config"));
    printed(&shell.output().await.unwrap());
    assert_eq!(content(&client).await, changed);
}

#[tokio::test]
async fn a_cloud_is_created_under_another_name() {
    let zookeeper = ZooKeeper::start().await;
    let client = zookeeper.client().await;
    let app = format!("{MARATHON}/mesoscloud/apps/_web");
    create(&client, &app, "first", Acls::anyone_all()).await;
    let mut objects = cloud(
        "cloud",
        json!({"masters": {"replicas": 5}, "marathon": {"implementation": "MesosCloud"}}),
    );
    objects.push(marathon_app("web"));
    let cluster = Cluster::with_zookeeper(&zookeeper, objects).await;
    let (file, before) = (cluster.file("cloud.tar.gz"), content(&client).await);
    printed(&cluster.run(&["backup"], &file).await);
    remove(&client, before.keys()).await;
    cluster.change(|objects| objects.retain(|path, _| path.ends_with("/proxy")));

    printed(&cluster.run(&["restore", "--cloud", "blue"], &file).await);
    assert_eq!(content(&client).await, before);
    let blue = cluster.get(&format!("{CLOUDS}/blue")).unwrap();
    assert_eq!(blue["spec"]["masters"]["replicas"], 5);
    let app = cluster.get(&format!("{APPS}/web")).unwrap();
    assert_eq!(app["spec"]["cloudRef"]["name"], "blue");

    // Nobody has said which one is meant.
    let refused = cluster.run(&["restore"], &file).await;
    assert!(told(&refused).contains("--cloud blue"), "{refused:?}");
    let other = json!({"spec": {"marathon": {"zkPath": "/marathon"}}});
    cluster.patch(&format!("{CLOUDS}/blue"), other);
    let refused = cluster.run(&["restore", "--cloud", "blue"], &file).await;
    assert!(told(&refused).contains("reads /marathon"), "{refused:?}");
}

#[tokio::test]
async fn a_broken_archive_restores_nothing() {
    let zookeeper = ZooKeeper::start().await;
    let client = zookeeper.client().await;
    create(&client, "/chronos/state", "jobs", Acls::anyone_all()).await;
    let cluster = Cluster::with_zookeeper(&zookeeper, cloud("cloud", json!({}))).await;
    let nowhere = cluster.run(&["backup"], Path::new("/nowhere/cloud.tar.gz")).await;
    assert!(
        told(&nowhere).contains("/nowhere cannot be written to"),
        "{nowhere:?}"
    );
    let missing = cluster
        .run(&["backup", "--path", "/none"], &cluster.file("none"))
        .await;
    assert!(told(&missing).contains("ZooKeeper has no /none"), "{missing:?}");
    let file = cluster.file("cloud.tar.gz");
    printed(&cluster.run(&["backup"], &file).await);
    client.delete("/chronos/state", None).await.unwrap();

    let whole = std::fs::read(&file).unwrap();
    let mut changed = whole.clone();
    let middle = changed.len() / 2;
    changed[middle] ^= 1;
    let newer = newer_archive();
    for (content, expected) in [
        (&whole[..0], "not an archive"),
        (&whole[..20], "not an archive"),
        (&whole[..whole.len() - 100], "damaged or truncated"),
        (&whole[..whole.len() - 1], "damaged or truncated"),
        (&changed, "truncated"),
        (b"apps: []", "not an archive"),
        (&newer, "newer release, 9.0.0"),
    ] {
        std::fs::write(&file, content).unwrap();
        let refused = cluster.run(&["restore"], &file).await;
        let error = told(&refused);
        assert!(error.contains(expected) && error.lines().count() == 1, "{error}");
        assert!(client.check_stat("/chronos/state").await.unwrap().is_none());
    }
    std::fs::write(&file, whole).unwrap();
    printed(&cluster.run(&["restore"], &file).await);
    assert!(client.check_stat("/chronos/state").await.unwrap().is_some());
}

fn newer_archive() -> Vec<u8> {
    let manifest = br#"{"format": 99, "release": "9.0.0"}"#;
    let mut files = tar::Builder::new(Vec::new());
    let mut header = tar::Header::new_gnu();
    header.set_size(manifest.len() as u64);
    files
        .append_data(&mut header, "manifest.json", &manifest[..])
        .unwrap();
    let mut archive = GzEncoder::new(Vec::new(), Compression::default());
    archive.write_all(&files.into_inner().unwrap()).unwrap();
    archive.finish().unwrap()
}
