//! Archives in the bucket of a real S3 server.

use std::net::Ipv4Addr;
use std::process::Output;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use mesoscloud_support::free_port;
use mesoscloud_support::s3::{CREDENTIALS, S3};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, copy};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use super::large::noise;
use super::state::Site;
use crate::cluster::objects::CLOUDS;
use crate::{printed, told};

fn endpoint(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}

/// Runs a command with the server's address and credentials in its variables, and with these instead.
async fn with_variables(site: &Site, s3: &S3, arguments: &[&str], variables: &[(&str, &str)]) -> Output {
    let mut command = site.cluster.command(arguments);
    command
        .env("AWS_ENDPOINT_URL", endpoint(s3.port))
        .envs(CREDENTIALS);
    command.envs(variables.iter().copied()).output().await.unwrap()
}

#[tokio::test]
async fn the_clouds_setting_finds_its_archives_and_keeps_the_newest() {
    let s3 = S3::start(Ipv4Addr::LOCALHOST).await;
    let setting = json!({"keep": 2, "s3": {"url": "s3://backups/mesos/", "credentialsSecret": "s3", "endpoint": endpoint(s3.port)}});
    let data: Value = CREDENTIALS
        .iter()
        .map(|(key, value)| (*key, STANDARD.encode(format!("{value}\n"))))
        .collect();
    let secret = json!({"metadata": {"name": "s3"}, "data": data});
    let site = Site::start(
        json!({"backup": setting}),
        vec![("/api/v1/namespaces/estate/secrets/s3".to_owned(), secret)],
    )
    .await;
    assert!(told(&site.cluster.ask(&["restore", "--latest"]).await).contains("has no archives"));
    let mut states = Vec::new();
    for (uid, cmd) in [
        ("aaaaaaaa", "first"),
        ("bbbbbbbb", "second"),
        ("bbbbbbbb", "third"),
        ("bbbbbbbb", "fourth"),
    ] {
        site.cluster
            .patch(&format!("{CLOUDS}/cloud"), json!({"metadata": {"uid": uid}}));
        states.push(site.hold("a", &[("web", cmd)]).await);
        let saved = printed(&site.cluster.ask(&["backup"]).await);
        assert!(saved.starts_with("s3://backups/mesos/estate/cloud/20"), "{saved}");
        // Names have whole seconds.
        sleep(Duration::from_secs(1)).await;
    }
    let names = s3.names("mesos/estate/cloud/").await;
    let listed: Vec<Value> =
        serde_json::from_str(&printed(&site.cluster.ask(&["backups", "-o", "json"]).await)).unwrap();
    let listed: Vec<_> = listed
        .iter()
        .map(|entry| (entry["name"].as_str().unwrap(), entry["own"] == true))
        .collect();
    assert_eq!(
        listed,
        [(&*names[0], false), (&*names[1], true), (&*names[2], true)]
    );

    for (arguments, state) in [
        (&["--backup", &names[0]][..], 0),
        (&["--backup", &names[1]], 2),
        (&["--latest"], 3),
    ] {
        printed(
            &site
                .cluster
                .ask(&[&["restore", "--replace"], arguments].concat())
                .await,
        );
        assert_eq!(site.content().await, states[state]);
    }
    // The copies are in the bucket too, and are no backups.
    assert_eq!(s3.names("mesos/estate/cloud/").await.len(), 6);
    assert_eq!(printed(&site.cluster.ask(&["backups"]).await).lines().count(), 4);
}

#[tokio::test]
async fn what_is_wrong_with_a_bucket_has_a_remedy_and_leaves_no_archive() {
    let (s3, site) = tokio::join!(S3::start(Ipv4Addr::LOCALHOST), Site::start(json!({}), Vec::new()));
    let before = site.hold("a", &[("web", "first")]).await;
    let (url, nobody) = ("s3://backups/cloud.tar.gz", endpoint(free_port()));
    for (arguments, variables, expected) in [
        (["backup", "s3://other/x"], &[][..], "there is no bucket other"),
        (["backup", "s3://backups"], &[], "must include the archive's name"),
        (
            ["backup", url],
            &[("AWS_SECRET_ACCESS_KEY", "wrong")],
            "does not accept the credentials",
        ),
        (
            ["backup", url],
            &[("AWS_ACCESS_KEY_ID", "bob")],
            "does not accept the credentials",
        ),
        (
            ["backup", url],
            &[("AWS_ACCESS_KEY_ID", "")],
            "there are no credentials",
        ),
        (
            ["backup", url],
            &[("AWS_ENDPOINT_URL", &nobody)],
            "does not respond",
        ),
        (
            ["backup", url],
            &[("AWS_ENDPOINT_URL", "127.0.0.1:1")],
            "must be https://HOST",
        ),
        (
            ["backup", url],
            &[("AWS_ACCESS_KEY_ID", "a\nb")],
            "AWS_ACCESS_KEY_ID contains a space",
        ),
        (["restore", url], &[], "has no such object"),
    ] {
        let error = told(&with_variables(&site, &s3, &arguments, variables).await);
        assert!(
            error.contains(expected) && !error.contains("open-sesame"),
            "{error}"
        );
    }
    assert_eq!(s3.names("").await, [""; 0]);
    printed(&with_variables(&site, &s3, &["backup", url], &[]).await);
    assert!(told(&with_variables(&site, &s3, &["backup", url], &[]).await).contains("already exists"));
    site.empty().await;
    printed(&with_variables(&site, &s3, &["restore", url], &[]).await);
    assert_eq!(site.content().await, before);
}

/// Starts a relay to this port that goes away after it has received so many bytes, and returns its port.
async fn fail_after(bytes: u64, port: u16) -> u16 {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let own = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        let mut left = bytes;
        while left > 0 {
            let (mut client, _) = listener.accept().await.unwrap();
            let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await.unwrap();
            let ((requests, mut to_client), (mut responses, mut to_server)) =
                (client.split(), server.split());
            let mut requests = requests.take(left);
            tokio::select! {
                _ = copy(&mut requests, &mut to_server) => {}
                _ = copy(&mut responses, &mut to_client) => {}
            }
            left = requests.limit();
        }
    });
    own
}

#[tokio::test]
async fn an_upload_in_parts_is_whole_or_absent() {
    let (s3, site) = tokio::join!(S3::start(Ipv4Addr::LOCALHOST), Site::start(json!({}), Vec::new()));
    for node in 0..11 {
        let data = tokio::task::spawn_blocking(move || noise(node)).await.unwrap();
        site.write(&format!("large/{node}"), data.as_bytes()).await;
    }
    let backup = ["backup", "s3://backups/cloud.tar.gz"];
    // In the second part.
    let failing = endpoint(fail_after((8 << 20) + 50_000, s3.port).await);
    let error = told(&with_variables(&site, &s3, &backup, &[("AWS_ENDPOINT_URL", &failing)]).await);
    assert!(
        error.contains("cannot be written: the object store does not respond"),
        "{error}"
    );
    assert_eq!(s3.names("").await, [""; 0]);

    printed(&with_variables(&site, &s3, &backup, &[]).await);
    let planned = printed(&with_variables(&site, &s3, &["restore", "--dry-run", backup[1]], &[]).await);
    assert!(planned.ends_with("Nothing would change.\n"), "{planned}");
}
