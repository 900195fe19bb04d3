//! Secrets reach their tasks, and nothing else.

use std::fs;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use http_body_util::BodyExt as _;
use mesoscloud_marathon_api::stored::record;
use mesoscloud_support::marathon::Site;
use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{eventually, free_port, http, seconds};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::roles::wait_for_reason;
use crate::stored::succeed;

/// No escaping changes it, so it would be found wherever it is.
const VALUE: &str = "correcthorsebatterystaple";

/// All that Marathon has in ZooKeeper, which is also what a backup has of it.
async fn stored(site: &Site) -> String {
    let (mut text, mut paths) = (String::new(), vec![site.path("mesoscloud")]);
    while let Some(path) = paths.pop() {
        let children = site.client.list_children(&path).await.unwrap_or_default();
        paths.extend(children.iter().map(|name| format!("{path}/{name}")));
        if let Ok((content, _)) = site.client.get_data(&path).await.as_ref()
            && !content.is_empty()
        {
            text += &record::decode::<Value>(content).unwrap().to_string();
        }
    }
    text
}

#[tokio::test]
async fn a_task_gets_its_secrets_and_a_missing_one_holds_back_only_its_new_tasks() {
    let (mesos, secrets, output) = (
        Mesos::shared().await,
        TempDir::new().unwrap(),
        TempDir::new().unwrap(),
    );
    let (site, seen) = (mesos.site().await, output.path().join("seen"));
    let marathon = site.start_at(
        free_port(),
        &[
            ("MARATHON_SECRETS_DIRECTORY", secrets.path().to_str().unwrap()),
            ("MARATHON_WITHHOLD_PULL_CONFIGS", "true"),
        ],
    );
    marathon.wait_until_ready().await;
    let accept = [("accept", "text/event-stream")];
    let mut events = http::open("GET", marathon.port, "/v2/events", &accept, "")
        .await
        .unwrap();
    let strategy = json!({"minimumHealthCapacity": 0, "maximumOverCapacity": 0});
    let plain = |id: &str| json!({"id": id, "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "upgradeStrategy": strategy});
    let before = marathon.start_app(&plain("/db")).await;

    let upgrade = json!({
        "cmd": "echo $PASSWORD $(cat keys/password) > $SEEN; exec sleep 1000",
        "env": {"PASSWORD": {"secret": "s"}, "SEEN": seen},
        "container": {"type": "MESOS", "volumes": [{"containerPath": "keys/password", "secret": "s"}]},
        "secrets": {"s": {"source": "/db/password"}},
    });
    succeed(&marathon, "PUT", "/v2/apps/db", upgrade).await;
    wait_for_reason(&marathon, "the secrets directory has no file db_password").await;
    marathon.start_app(&plain("/other")).await;
    let tasks = succeed(&marathon, "GET", "/v2/apps/db/tasks", Value::Null).await;
    assert_eq!(
        [&tasks["tasks"][0]["id"], &tasks["tasks"][0]["state"]],
        [&before[0], "TASK_RUNNING"]
    );

    for value in [format!("{VALUE}1"), format!("{VALUE}2")] {
        // At once, as Kubernetes does it.
        fs::write(secrets.path().join("new"), &value).unwrap();
        fs::rename(secrets.path().join("new"), secrets.path().join("db_password")).unwrap();
        eventually("a task has the present value", seconds(60), async || {
            let text = fs::read_to_string(&seen)
                .ok()
                .filter(|text| text.ends_with('\n'))?;
            if text == format!("{value} {value}\n") {
                return Some(());
            }
            fs::remove_file(&seen).unwrap();
            succeed(&marathon, "POST", "/v2/apps/db/restart?force=true", Value::Null).await;
            None
        })
        .await;
        marathon.wait_for_tasks("/db").await;
    }

    let mut private = plain("/private");
    private["container"] = json!({"type": "MESOS", "docker": {"image": "i", "pullConfig": {"secret": "s"}}});
    private["secrets"] = json!({"s": {"source": "/db/password"}});
    succeed(&marathon, "POST", "/v2/apps", private).await;
    wait_for_reason(&marathon, "would publish the secret of pullConfig").await;
    marathon.start_app(&plain("/later")).await;

    let mut places = vec![("ZooKeeper", stored(&site).await)];
    for path in [
        "/v2/apps/db",
        "/v2/groups?embed=group.apps&embed=group.apps.tasks",
        "/v2/queue",
        "/v2/tasks",
        "/v2/info",
        "/metrics",
        "/ui/",
    ] {
        places.push((path, http::get(marathon.port, path).await.unwrap().body));
    }
    places.push((
        "the master",
        http::get(mesos.master.port, "/master/state").await.unwrap().body,
    ));
    succeed(&marathon, "DELETE", "/v2/apps/db", Value::Null).await;
    let mut heard = String::new();
    while !heard.contains("app_terminated_event") {
        let frame = events.frame().await.unwrap().unwrap().into_data().unwrap();
        heard += &String::from_utf8_lossy(&frame);
    }
    assert!(places[0].1.contains("/db/password") && heard.contains("/db/password"));
    places.extend([("the events", heard), ("the log", marathon.program.log())]);
    for (place, text) in places {
        // The first 24 bytes have the same Base64 whatever follows them.
        assert!(
            !text.contains(VALUE) && !text.contains(&BASE64_STANDARD.encode(&VALUE[..24])),
            "{place} has the value"
        );
    }
}
