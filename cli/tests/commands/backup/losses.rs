//! A restore says what it will change, and loses nothing unasked.

use std::process::Stdio;

use mesoscloud_support::eventually;
use mesoscloud_support::released::Release;
use serde_json::{Value, json};

use super::cluster::marathon_app;
use super::state::Site;
use super::{MARATHON, PATIENCE, create};
use crate::cluster::objects::{APPS, CLOUDS, SETS, condition};
use crate::{printed, told};

const WEB: [(&str, &str); 1] = [("web", "first")];

#[tokio::test]
async fn a_cloud_that_is_created_on_its_old_disks_keeps_their_newer_data() {
    let site = Site::start(json!({}), Vec::new()).await;
    site.hold("a", &WEB).await;
    site.back_up().await;
    site.post("tuesday", "first").await;
    let newer = site.content().await;
    site.cluster.remove(&format!("{CLOUDS}/cloud"));
    let refused = told(&site.run(&["restore"]).await);
    assert!(
        refused.contains("may be all that you needed") && refused.contains("the app /tuesday"),
        "{refused}"
    );
    assert_eq!(site.content().await, newer);
    assert!(site.is_in_service());

    site.cluster
        .change(|objects| objects.retain(|path, _| path.ends_with("/proxy")));
    let planned = printed(&site.run(&["restore", "--dry-run"]).await);
    assert!(
        planned.contains("Namespace estate, MesosCloud cloud"),
        "{planned}"
    );
    assert_eq!(site.cluster.get(&format!("{CLOUDS}/cloud")), None);
}

#[tokio::test]
async fn the_mark_of_an_abandoned_restore_permits_no_loss() {
    let site = Site::start(json!({}), Vec::new()).await;
    site.hold("a", &WEB).await;
    site.back_up().await;
    let annotate = |paused: Value| {
        let change = json!({"metadata": {"annotations": {"mesoscloud.io/paused": paused}}});
        site.cluster.patch(&format!("{CLOUDS}/cloud"), change);
    };
    // While Marathon stops, and when ZooKeeper is half written.
    for writes in [2, 4] {
        site.hold("a", &[("web", "second")]).await;
        site.kill_after(writes, &["restore", "--replace"]).await.unwrap();
        annotate(Value::Null);
        site.post("precious", "first").await;
        let newer = site.content().await;
        for paused in [Value::Null, json!("true")] {
            annotate(paused);
            let refused = told(&site.run(&["restore"]).await);
            assert!(refused.contains("the app /precious"), "{refused}");
            assert_eq!(site.content().await, newer);
        }
        printed(&site.cluster.ask(&["restore", "--abort"]).await);
        assert_eq!(site.content().await, newer);
    }
}

#[tokio::test]
async fn what_marathon_writes_until_it_stops_counts() {
    let site = Site::start(json!({}), Vec::new()).await;
    site.hold("a", &WEB).await;
    site.back_up().await;
    let set = format!("{SETS}/cloud-marathon");
    let linger = |lingers: Value| site.cluster.patch(&set, json!({"lingers": lingers}));
    for arguments in [&["restore"][..], &["restore", "--replace"]] {
        site.hold("a", &[]).await;
        linger(json!(true));
        let mut restore = site.cluster.command(arguments);
        let restore = restore
            .arg(&site.file)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        eventually("Marathon is told to stop", PATIENCE, async || {
            (!site.marathon_runs()).then_some(())
        })
        .await;
        site.post("late", "first").await;
        let last = site.content().await;
        linger(Value::Null);
        let ended = restore.wait_with_output().await.unwrap();
        if let [_] = arguments {
            assert!(told(&ended).contains("the app /late"), "{ended:?}");
        } else {
            printed(&ended);
            printed(&site.cluster.run(arguments, &site.copies()[0]).await);
        }
        assert_eq!(site.content().await, last);
        assert!(site.is_in_service());
    }
}

#[tokio::test]
async fn the_plan_comes_first_and_names_what_goes() {
    let site = Site::start(json!({}), vec![marathon_app("db"), marathon_app("web")]).await;
    site.hold("a", &[("web", "first"), ("db", "first"), ("same", "first")])
        .await;
    assert!(site.back_up().await.contains(": 3 apps, 3 tasks, "));
    site.cluster.remove(&format!("{APPS}/db"));
    for (framework, ends) in [
        ("a", "2 tasks not recorded in the archive\n"),
        (
            "b",
            "3 tasks, which is all of them: the archive is from another Mesos framework\n  may stop     tasks that the archive's Marathon started after the backup\n",
        ),
    ] {
        let newer = site
            .hold(
                framework,
                &[("web", "second"), ("new", "first"), ("same", "first")],
            )
            .await;
        let planned = printed(&site.run(&["restore", "--replace", "--dry-run"]).await);
        let (origin, changes) = planned.split_once('\n').unwrap();
        assert!(
            origin.starts_with("The archive of the cloud estate/cloud was made at 20")
                && origin.ends_with("UTC, and has 3 apps and 3 tasks.")
        );
        let nodes = if framework == "a" { 6 } else { 7 };
        let expected = format!(
            "Restoring it into estate/cloud
  deletes      1 app: /new
  recreates    1 app: /db
  reverts      1 app: /web
  stops        {ends}  writes       {nodes} nodes in ZooKeeper
  creates      1 object: MarathonApp db
Afterwards, these apps return to the definitions in their MarathonApps: /web
"
        );
        assert_eq!(changes, expected);
        let refused = site.run(&["restore"]).await;
        assert!(
            told(&refused).contains("--replace") && refused.stdout == planned.as_bytes(),
            "{refused:?}"
        );
        assert_eq!(site.content().await, newer);
        assert!(site.copies().is_empty() && site.annotations() == json!({}));
    }
}

#[tokio::test]
async fn what_is_not_known_counts_as_data_and_the_originals_apps_do_not_enter_our_marathon() {
    let site = Site::start(json!({}), Vec::new()).await;
    let open = zookeeper_client::Acls::anyone_all();
    site.hold("a", &[]).await;
    site.back_up().await;
    create(&site.client, &format!("{MARATHON}/state/pods/1/pod"), "{}", open).await;
    let refused = told(&site.run(&["restore"]).await);
    assert!(refused.contains("the app /pod"), "{refused}");
    let of_original = site.cluster.file("original.tar.gz");
    printed(&site.cluster.run(&["backup"], &of_original).await);

    site.hold("a", &[]).await;
    site.write("of-a-later-release", b"x").await;
    let refused = told(&site.run(&["restore"]).await);
    assert!(refused.contains("of-a-later-release in ZooKeeper"), "{refused}");
    let refused = told(&site.cluster.run(&["restore", "--replace"], &of_original).await);
    assert!(refused.contains("Marathon cannot read"), "{refused}");
}

#[tokio::test]
async fn one_app_is_restored_while_marathon_runs() {
    let site = Site::start(json!({}), vec![marathon_app("db"), marathon_app("other")]).await;
    site.hold("a", &[("web", "first"), ("db", "first"), ("other", "first")])
        .await;
    site.back_up().await;
    site.cluster
        .change(|objects| objects.retain(|path, _| !path.starts_with(APPS)));
    site.hold("a", &[("web", "second")]).await;
    let restore = async |arguments: &[&str]| site.run(&[&["restore", "--app"], arguments].concat()).await;
    assert!(told(&restore(&["/none"]).await).contains("the archive has no app /none"));
    assert!(told(&restore(&["/web"]).await).contains("--replace"));
    assert!(printed(&restore(&["/db", "--dry-run"]).await).contains("recreates    the app /db"));
    assert_eq!(site.cluster.sent_to_marathon(), [""; 0]);

    printed(&restore(&["/db"]).await);
    let replaced = restore(&["/web", "--replace"]).await;
    printed(&replaced);
    let expected = [
        r#"POST /v2/apps {"cmd":"first","id":"/db"}"#,
        r#"PUT /v2/apps/web?partialUpdate=false&force=false {"cmd":"first","id":"/web"}"#,
    ];
    assert_eq!(site.cluster.sent_to_marathon(), expected);
    assert!(
        String::from_utf8_lossy(&replaced.stderr).contains("--app '/web' --replace"),
        "{replaced:?}"
    );
    assert!(
        site.cluster.get(&format!("{APPS}/db")).is_some()
            && site.cluster.get(&format!("{APPS}/other")).is_none()
    );
    assert_eq!(site.annotations(), json!({}));
}

#[tokio::test]
async fn a_lost_state_is_not_backed_up_and_only_its_former_framework_is_torn_down() {
    let site = Site::start(json!({}), Vec::new()).await;
    site.hold("the-only-one", &[]).await;
    let stalled = condition("Stalled", "True", "StateLost", "Marathon has lost its state");
    for (status, expected) in [
        (
            json!({"frameworkId": "former"}),
            "no longer has the state of Marathon's framework former",
        ),
        (
            json!({"conditions": [stalled]}),
            "because Marathon has lost its state",
        ),
    ] {
        site.cluster
            .change(|objects| objects.get_mut(&format!("{CLOUDS}/cloud")).unwrap()["reported"] = status);
        let refused = told(&site.run(&["backup"]).await);
        assert!(refused.contains(expected) && !site.file.exists(), "{refused}");
    }
    assert!(told(&site.cluster.ask(&["teardown", "the-only-one"]).await).contains("manages its tasks"));
    printed(&site.cluster.ask(&["teardown", "former"]).await);
    assert!(told(&site.cluster.ask(&["teardown", "former"]).await).contains("Mesos has no framework former"));
    assert_eq!(*site.cluster.writes.torn_down.lock().unwrap(), ["former"]);
}

#[tokio::test]
async fn a_copy_gets_its_own_marathon_apps_and_the_permission_for_their_secrets() {
    let rbac = "/apis/rbac.authorization.k8s.io/v1/namespaces/estate";
    let (path, mut app) = marathon_app("web");
    app["spec"]["configFrom"] = json!([{"secretRef": {"name": "db"}}]);
    let mut objects = vec![(path, app)];
    for (name, account) in [("app-secrets", "mesoscloud-operator"), ("of-others", "ann")] {
        let rules = json!([{"resources": ["secrets"], "verbs": ["list", "watch"]}]);
        objects.push((
            format!("{rbac}/roles/{name}"),
            json!({"metadata": {"name": name}, "rules": rules}),
        ));
        let binding = json!({
            "metadata": {"name": name}, "subjects": [{"kind": "ServiceAccount", "name": account}],
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name},
        });
        objects.push((format!("{rbac}/rolebindings/{name}"), binding));
    }
    let site = Site::start(json!({}), objects).await;
    site.hold("a", &WEB).await;
    site.back_up().await;
    site.cluster
        .change(|objects| objects.retain(|path, _| !path.starts_with(rbac)));
    for _ in 0..2 {
        let restored = printed(&site.run(&["restore", "--cloud", "copy"]).await);
        assert!(restored.contains("so create them: db\n"), "{restored}");
    }
    site.cluster.change(|objects| {
        let names: Vec<_> = objects
            .keys()
            .filter_map(|path| path.strip_prefix(rbac).or(path.strip_prefix(APPS)))
            .collect();
        assert_eq!(
            names,
            [
                "/copy-web",
                "/web",
                "/rolebindings/app-secrets",
                "/roles/app-secrets"
            ]
        );
        assert_eq!(
            objects[&format!("{APPS}/copy-web")]["spec"]["cloudRef"]["name"],
            "copy"
        );
    });
}

#[tokio::test]
async fn an_archive_passes_through_pipes() {
    let site = Site::start(json!({}), Vec::new()).await;
    let before = site.hold("a", &WEB).await;
    let saved = site.cluster.ask(&["backup", "-"]).await;
    assert!(
        saved.status.success() && !site.cluster.file("-").exists(),
        "{saved:?}"
    );
    std::fs::write(&site.file, saved.stdout).unwrap();
    site.empty().await;
    let mut restore = site.cluster.command(&["restore", "-"]);
    printed(
        &restore
            .stdin(std::fs::File::open(&site.file).unwrap())
            .output()
            .await
            .unwrap(),
    );
    assert_eq!(site.content().await, before);
}

#[tokio::test]
async fn the_archives_of_all_releases_are_restored_whole() {
    let site = Site::start(json!({}), Vec::new()).await;
    for release in Release::all_with("backup.tar.gz") {
        site.empty().await;
        site.cluster
            .change(|objects| objects.retain(|path, _| path.ends_with("/proxy")));
        std::fs::copy(release.path("backup.tar.gz"), &site.file).unwrap();
        let restore = ["restore", "--namespace=estate", "--cloud=cloud"];
        let restored = printed(&site.cluster.run(&restore, &site.file).await);
        let nodes = release.nodes("nodes.json");
        let apps = nodes
            .keys()
            .filter(|path| path.starts_with("mesoscloud/apps/"))
            .count();
        assert!(
            restored.contains(&format!("recreates    {apps} apps: /")),
            "{restored}"
        );
        assert!(!restored.contains("cannot be read"), "{restored}");
        site.client.sync("/").await.unwrap();
        for (path, data) in nodes {
            let now = site.client.get_data(&format!("{MARATHON}/{path}")).await;
            assert_eq!(now.map(|(data, _)| data), Ok(data), "{release:?}: {path}");
        }
        assert!(site.cluster.get(&format!("{APPS}/full")).is_some());
    }
}
