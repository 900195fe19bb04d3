//! The real program with the states that the releases in `releases/` have stored, whole and damaged. There is no master, so nothing changes
//! by itself.

use futures::future::try_join_all;
use mesoscloud_support::http::{self, Reply};
use mesoscloud_support::marathon::{Marathon, Site};
use mesoscloud_support::mesos::{Mesos, new_path};
use mesoscloud_support::released::{Release, assert_kept, rest_api};
use mesoscloud_support::{eventually, seconds};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use zookeeper_client as zk;

/// The address that the stored health checks name.
const CHECKED: &str = "127.0.0.1:15401";

/// Marathons that have the stored state, and look for their master where there is none. The listener keeps their checks away from others.
async fn stored_site(mesos: &Mesos, release: Release) -> (Site, TcpListener) {
    let bind = async || TcpListener::bind(CHECKED).await.ok();
    let checked = eventually("the port of the stored checks is free", seconds(120), bind).await;
    let site = Site::new(&mesos.zookeeper, &new_path()).await;
    let options = zk::CreateMode::Persistent.with_acls(zk::Acls::anyone_all());
    site.client
        .mkdir(&site.path("mesoscloud"), &options)
        .await
        .unwrap();
    let nodes = release
        .nodes("nodes.json")
        .into_iter()
        .filter(|(path, _)| path != "mesoscloud");
    let nodes: Vec<_> = nodes.map(|(path, content)| (site.path(&path), content)).collect();
    let created = nodes
        .iter()
        .map(|(path, content)| site.client.create(path, content, &options));
    try_join_all(created).await.unwrap();
    (site, checked)
}

fn node(site: &Site, name: &str) -> String {
    site.path(&format!("mesoscloud/{name}"))
}

async fn send(marathon: &Marathon, method: &str, path: &str, body: Value) -> Reply {
    let headers = [("content-type", "application/json")];
    let body = if body.is_null() {
        String::new()
    } else {
        body.to_string()
    };
    http::send(method, marathon.port, path, &headers, &body)
        .await
        .unwrap()
}

pub async fn succeed(marathon: &Marathon, method: &str, path: &str, body: Value) -> Value {
    let reply = send(marathon, method, path, body).await;
    assert!(reply.status < 300, "{method} {path}: {reply:?}");
    reply.json()
}

#[tokio::test]
async fn every_released_route_is_served() {
    let mesos = Mesos::shared().await;
    let marathon = Site::new(&mesos.zookeeper, &new_path()).await.start();
    marathon.wait_until_ready().await;
    let now = rest_api::contract(marathon.port).await;
    assert_kept("request ", |line| now.contains(line));
}

#[tokio::test]
async fn every_stored_app_can_be_read_scaled_restarted_and_deleted() {
    let mesos = Mesos::shared().await;
    for release in Release::all_with("nodes.json") {
        use_every_app(&mesos, release).await;
    }
}

#[tokio::test]
async fn a_new_leader_guards_an_inherited_state_against_a_downgrade() {
    let mesos = Mesos::shared().await;
    let (site, _checked) = stored_site(&mesos, Release("36158ed2")).await;
    let _marathon = site.start();
    let guard = node(&site, "deployments/downgrade-guard");
    eventually("the guard is stored", seconds(30), async || {
        site.client.check_stat(&guard).await.unwrap()
    })
    .await;
}

async fn use_every_app(mesos: &Mesos, release: Release) {
    let (site, _checked) = stored_site(mesos, release).await;
    let marathon = site.start();
    marathon.wait_until_ready().await;
    let responses: Value = release.json("responses.json");
    for path in responses
        .as_object()
        .unwrap()
        .keys()
        .filter(|path| path.ends_with("/versions"))
    {
        assert_eq!(
            succeed(&marathon, "GET", path, Value::Null).await,
            responses[path]
        );
    }
    let apps = &responses["/v2/apps?embed=apps.tasks&embed=apps.lastTaskFailure"]["apps"];
    let mut failures = Vec::new();
    for before in apps.as_array().unwrap() {
        let path = format!("/v2/apps{}", before["id"].as_str().unwrap());
        let shown = send(&marathon, "GET", &path, Value::Null).await;
        if shown.json()["app"]["version"] != before["version"] {
            failures.push(format!("GET {path}: {}", shown.body));
        }
        let scaled = json!({"instances": before["instances"].as_u64().unwrap() + 1});
        for (method, action, body) in [
            ("PUT", "", scaled),
            ("POST", "/restart", Value::Null),
            ("DELETE", "", Value::Null),
        ] {
            let reply = send(&marathon, method, &format!("{path}{action}?force=true"), body).await;
            if reply.status != 200 {
                failures.push(format!("{method} {path}{action}: {}", reply.body));
            }
        }
    }
    assert!(failures.is_empty(), "{release:?}: {failures:#?}");
    assert_eq!(
        succeed(&marathon, "GET", "/v2/apps", Value::Null).await["apps"],
        json!([])
    );
}

#[tokio::test]
async fn apps_with_unreadable_records_are_set_aside_until_they_are_replaced_or_deleted() {
    let mesos = Mesos::shared().await;
    let (site, _checked) = stored_site(&mesos, Release("1ae1563")).await;
    for (name, content) in [
        ("apps/_full", &b"\x01\xff\xff\xff\xff"[..]),
        ("apps/_failed", b""),
        ("tasks/_versioned", b"\x02"),
        ("journal", b"?"),
    ] {
        site.client
            .set_data(&node(&site, name), content, None)
            .await
            .unwrap();
    }
    // A leader that ends while it removes the versions of a deleted app leaves them behind.
    site.forget("apps/_odd_huge").await;
    let marathon = site.start();
    marathon.wait_until_ready().await;
    let exists = async |name: &str| {
        site.client
            .check_stat(&node(&site, name))
            .await
            .unwrap()
            .is_some()
    };
    eventually("the versions of deleted apps are gone", seconds(30), async || {
        (!exists("versions/_odd_huge").await).then_some(())
    })
    .await;
    let metrics = async || {
        http::get(marathon.port, "/metrics/prometheus")
            .await
            .unwrap()
            .body
    };
    assert!(metrics().await.contains("marathon_unreadable_records 3\n"));
    assert!(marathon.program.log().contains("the app /full is set aside"));
    let reply = send(&marathon, "GET", "/v2/apps/full", Value::Null).await;
    assert_eq!(reply.status, 500, "{reply:?}");
    assert!(exists("tasks/_full").await && exists("versions/_full").await);

    succeed(&marathon, "DELETE", "/v2/apps/full", Value::Null).await;
    assert!(!exists("apps/_full").await && !exists("tasks/_full").await);
    succeed(&marathon, "PUT", "/v2/apps/failed", json!({"cmd": "x"})).await;
    // The versions show what it was.
    let versions = succeed(&marathon, "GET", "/v2/apps/versioned/versions", Value::Null).await;
    let path = format!(
        "/v2/apps/versioned/versions/{}",
        versions["versions"][0].as_str().unwrap()
    );
    let definition = succeed(&marathon, "GET", &path, Value::Null).await;
    succeed(&marathon, "POST", "/v2/apps", definition).await;
    assert!(metrics().await.contains("marathon_unreadable_records 0\n"));
}

#[tokio::test]
async fn the_data_of_a_newer_release_is_left_alone() {
    let mesos = Mesos::shared().await;
    let site = Site::new(&mesos.zookeeper, &new_path()).await;
    let (leader, mut standby) = site.start_pair().await;
    let options = zk::CreateMode::Persistent.with_acls(zk::Acls::anyone_all());
    let marker = node(&site, "oldest-writer");
    site.client.create(&marker, b"2", &options).await.unwrap();
    let mut newcomer = site.start();
    assert_eq!(newcomer.program.wait(), Some(1));
    assert!(!newcomer.program.log().contains("joined the election"));
    leader.program.send_signal("TERM");
    assert_eq!(standby.program.wait(), Some(1));
    for marathon in [newcomer, standby] {
        let log = marathon.program.log();
        assert!(
            log.contains("ERROR ZooKeeper has data of a newer release"),
            "{log}"
        );
    }
}
