//! Roles with a real master, which does not allow all of them.

use mesoscloud_support::marathon::{Marathon, Site};
use mesoscloud_support::mesos::{Agent, Master, Mesos, new_path, wait_for_leader};
use mesoscloud_support::{eventually, free_port, seconds};
use serde_json::{Value, json};

use crate::stored::succeed;

/// Waits until the queue says this of its first app.
pub async fn wait_for_reason(marathon: &Marathon, expected: &str) {
    eventually(expected, seconds(60), async || {
        let queue = succeed(marathon, "GET", "/v2/queue", Value::Null).await;
        let reason = queue["queue"][0]["processedOffersSummary"]["waitingReason"].as_str();
        reason?.contains(expected).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_framework_gets_roles_without_losing_a_task_and_a_refused_one_holds_back_only_its_app() {
    let (mesos, path) = (Mesos::shared().await, new_path());
    let url = mesos.zookeeper.url(&path);
    let master = Master::start(&url, "1", &[("MESOS_ROLES", "prod,dev")]);
    let _agent = Agent::start(&url);
    wait_for_leader(std::slice::from_ref(&master)).await;
    let site = Site::new(&mesos.zookeeper, &path).await;
    let app =
        |id: &str, role: Value| json!({"id": id, "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "role": role});

    let mut first = site.start();
    let framework = first.framework_id().await;
    let old = first.start_app(&app("/old", Value::Null)).await;
    assert_eq!(
        master.framework(&framework).await.unwrap()["capabilities"],
        json!([])
    );
    succeed(&first, "POST", "/v2/apps", app("/other/a", json!("other"))).await;
    wait_for_reason(&first, "the Mesos master rejects the role other").await;
    let of_group = first.start_app(&app("/dev/a", json!("dev"))).await;
    first.program.send_signal("TERM");
    first.program.wait();

    let second = site.start_at(free_port(), &[("MARATHON_MESOS_ROLE", "prod")]);
    second.wait_until_ready().await;
    wait_for_reason(&second, "the Mesos master rejects the role other").await;
    let new = second.start_app(&app("/new", Value::Null)).await;
    let known = master.framework(&framework).await.unwrap();
    assert_eq!(known["roles"], json!(["prod", "*", "dev"]));
    let tasks = known["tasks"].as_array().unwrap().iter();
    let mut tasks: Vec<String> = tasks
        .map(|task| format!("{} {}", task["id"], task["role"]))
        .collect();
    tasks.sort();
    let expected =
        [(of_group, "dev"), (new, "prod"), (old, "*")].map(|(ids, role)| format!("{:?} {role:?}", ids[0]));
    assert_eq!(tasks, expected);
}
