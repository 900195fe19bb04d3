//! What is in ZooKeeper.

use std::time::Duration;

use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{eventually, http, seconds};
use serde_json::json;
use zookeeper_client as zk;

#[tokio::test]
async fn the_originals_apps_are_left_alone() {
    let mesos = Mesos::shared().await;
    let site = mesos.site().await;
    let app = site.path("state/apps/3/web");
    let options = zk::CreateMode::Persistent.with_acls(zk::Acls::anyone_all());
    site.client.mkdir(&app, &options).await.unwrap();
    let mut marathon = site.start();
    assert_eq!(marathon.program.wait(), Some(1));
    // The operator recognises it by these words (`operator/src/status/marathon_exit.rs`).
    let log = marathon.program.log();
    let last = log.lines().last().unwrap();
    assert!(
        last.contains("ERROR ZooKeeper has apps of the original Marathon"),
        "{log}"
    );
    assert_eq!(site.nodes_of(marathon.port).await, [""; 0]);
    let own = site.client.check_stat(&site.path("mesoscloud")).await;
    assert_eq!(own.unwrap(), None);
    // Once they are gone, it leads.
    site.client.delete(&app, None).await.unwrap();
    site.start().wait_until_ready().await;
}

#[tokio::test]
async fn one_that_cannot_store_its_state_stands_for_election_less_and_less_often() {
    let mesos = Mesos::shared().await;
    let site = mesos.site().await;
    let options = zk::CreateMode::Persistent.with_acls(zk::Acls::anyone_all());
    site.client
        .mkdir(&site.path("mesoscloud"), &options)
        .await
        .unwrap();
    // Here it would store what the master answers.
    let (framework, read_only) = (site.path("mesoscloud/framework"), zk::Acls::anyone_read());
    let options = zk::CreateMode::Persistent.with_acls(read_only);
    site.client.create(&framework, b"", &options).await.unwrap();
    let marathon = site.start();
    eventually("it stands for election", seconds(30), async || {
        site.nodes_of(marathon.port).await.pop()
    })
    .await;
    tokio::time::sleep(seconds(5)).await;
    // ZooKeeper numbers the candidacies.
    let next = site.create_candidate(1).await;
    let (_, number) = next.rsplit_once('-').unwrap();
    let number: u32 = number.parse().unwrap();
    assert!((2..10).contains(&number), "{number} candidacies in five seconds");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_can_be_created_again_while_the_versions_of_deleted_ones_are_removed() {
    let mesos = Mesos::shared().await;
    let site = mesos.site().await;
    let marathon = site.start();
    marathon.wait_until_ready().await;
    let app = |id: String| json!({"id": id, "cmd": "x", "instances": 0});
    let apps: Vec<_> = (1000..4000).map(|index| app(format!("app-{index}"))).collect();
    let headers = [("content-type", "application/json")];
    // The last one is also the last one whose versions are removed.
    for (method, path, body) in [
        ("PUT", "/v2/groups/many", json!({"apps": apps})),
        ("DELETE", "/v2/groups/many?force=true", json!({})),
        ("POST", "/v2/apps?force=true", app("/many/app-3999".to_owned())),
    ] {
        let reply = http::send(method, marathon.port, path, &headers, &body.to_string()).await;
        let reply = reply.unwrap();
        assert!(reply.status < 300, "{reply:?}");
    }
    let versions = site.path("mesoscloud/versions");
    let left = async || site.client.list_children(&versions).await.unwrap();
    assert!(
        left().await.len() > 1,
        "the change has waited until all were removed"
    );
    eventually("all others are removed", seconds(60), async || {
        (left().await == ["_many_app-3999"]).then_some(())
    })
    .await;
    let present = http::get(marathon.port, "/v2/apps/many/app-3999").await.unwrap();
    let path = "/v2/apps/many/app-3999/versions";
    let kept = http::get(marathon.port, path).await.unwrap().json();
    assert_eq!(kept["versions"], json!([present.json()["app"]["version"]]));
}

/// Five thousand apps are more than ZooKeeper accepts at once.
#[tokio::test(flavor = "multi_thread")]
async fn a_change_of_many_apps_is_whole_or_not_made() {
    const COUNT: usize = 5000;
    let mesos = Mesos::shared().await;
    let site = mesos.site().await;
    let apps = (0..COUNT).map(|index| {
        // It cannot be compressed well.
        let text: String = (0..10)
            .map(|_| uuid::Uuid::new_v4().simple().to_string())
            .collect();
        json!({"id": format!("app-{index}"), "cmd": "x", "instances": 0, "env": {"A": text}})
    });
    let group = json!({"apps": apps.collect::<Vec<_>>()}).to_string();
    for pause in [0, 300, 1000, 2500] {
        let mut marathon = site.start();
        marathon.wait_until_ready().await;
        let (port, group) = (marathon.port, group.clone());
        let changed = tokio::spawn(async move {
            let headers = [("content-type", "application/json")];
            let path = format!("/v2/groups/after-{pause}");
            let changed = http::send("PUT", port, &path, &headers, &group).await;
            changed.is_ok_and(|reply| reply.status == 200)
        });
        tokio::time::sleep(Duration::from_millis(pause)).await;
        marathon.program.send_signal("KILL");
        marathon.program.wait();
        let is_answered = changed.await.unwrap();
        let marathon = site.start();
        marathon.wait_until_ready().await;
        let path = format!("/v2/apps?id=/after-{pause}/");
        let listed = http::get(marathon.port, &path).await.unwrap().json();
        let count = listed["apps"].as_array().unwrap().len();
        assert!(
            count == COUNT || count == 0 && !is_answered,
            "{count} after {pause} ms"
        );
    }
}
