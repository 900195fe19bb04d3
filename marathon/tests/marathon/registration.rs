//! Marathon as a framework of real masters, when leaders change.

use mesoscloud_support::marathon::{Marathon, Site};
use mesoscloud_support::mesos::{Agent, Master, Mesos, new_path, wait_for_leader};
use mesoscloud_support::{eventually, free_port, http, seconds};
use serde_json::{Value, json};
use tempfile::TempDir;

/// An app that runs a command without a container.
fn app(id: &str, instances: u32) -> Value {
    json!({"id": id, "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "instances": instances})
}

#[tokio::test]
async fn a_new_leader_keeps_the_tasks_it_knows_and_kills_others() {
    let mesos = Mesos::shared().await;
    let site = mesos.site().await;
    let mut marathon = site.start();
    marathon.wait_until_ready().await;
    let kept = marathon.start_app(&app("/web", 2)).await;
    let forgotten = marathon.start_app(&app("/other", 1)).await;
    let framework = marathon.framework_id().await;
    marathon.program.send_signal("TERM");
    marathon.program.wait();
    site.forget("tasks/_other").await;

    let marathon = site.start();
    marathon.wait_until_ready().await;
    assert_eq!(marathon.wait_for_tasks("/web").await, kept);
    assert_ne!(marathon.wait_for_tasks("/other").await, forgotten);
    assert_eq!(marathon.framework_id().await, framework);
    eventually("the forgotten task is killed", seconds(40), async || {
        let known = mesos.master.framework(&framework).await?;
        let ended = known["completed_tasks"].as_array()?;
        ended.iter().any(|task| task["id"] == forgotten[0]).then_some(())
    })
    .await;

    // Once the master has removed the framework, Marathon registers another one.
    let (path, body) = ("/master/teardown", format!("frameworkId={framework}"));
    let removed = http::send("POST", mesos.master.port, path, &[], &body).await;
    assert_eq!(removed.unwrap().status, 200);
    eventually("another framework is registered", seconds(30), async || {
        (marathon.framework_id().await != framework).then_some(())
    })
    .await;
    marathon.wait_for_tasks("/web").await;
}

#[tokio::test]
async fn an_app_keeps_running_when_the_leading_master_dies() {
    let (mesos, path, folder) = (Mesos::shared().await, new_path(), TempDir::new().unwrap());
    let url = mesos.zookeeper.url(&path);
    let mut masters: Vec<Master> = (0..3).map(|_| Master::start(&url, "2", &[])).collect();
    let _agent = Agent::start(&url);
    let leader = wait_for_leader(&masters).await;
    // A master that does not lead redirects to the one that does.
    let standby = masters.iter().find(|master| master.port != leader).unwrap();
    let standby = format!("127.0.0.1:{}", standby.port);
    let redirected = mesos
        .site()
        .await
        .start_at(free_port(), &[("MARATHON_MASTER", &standby)]);
    redirected.framework_id().await;
    let marathon = Site::new(&mesos.zookeeper, &path).await.start();
    marathon.wait_until_ready().await;
    // Mesos fetches the file and makes the check.
    let file = folder.path().join("file");
    std::fs::write(&file, "fetched").unwrap();
    let mut web = app("/web", 1);
    web["uris"] = json!([file]);
    let command = json!({"value": "grep fetched file"});
    web["healthChecks"] =
        json!([{"protocol": "COMMAND", "command": command, "intervalSeconds": 1, "delaySeconds": 0}]);
    let tasks = marathon.start_app(&web).await;
    let framework = marathon.framework_id().await;

    // Marathon registers with the new master as the same framework.
    masters.retain(|master| master.port != leader);
    let leader = wait_for_leader(&masters).await;
    let leader = masters.iter().find(|master| master.port == leader).unwrap();
    eventually("Marathon and its task are registered", seconds(90), async || {
        let known = leader.framework(&framework).await?;
        (known["active"] == true && known["tasks"][0]["id"] == tasks[0]).then_some(())
    })
    .await;
    // This is long enough for the reconciliation after 15 s.
    tokio::time::sleep(seconds(17)).await;
    assert_eq!(marathon.wait_for_tasks("/web").await, tasks);
    marathon.start_app(&app("/next", 1)).await;
}

#[tokio::test]
async fn a_task_that_was_replaced_runs_on_when_its_unreachable_agent_comes_back() {
    let (mesos, path) = (Mesos::shared().await, new_path());
    let url = mesos.zookeeper.url(&path);
    let settings = [
        ("MESOS_AGENT_PING_TIMEOUT", "1secs"),
        ("MESOS_MAX_AGENT_PING_TIMEOUTS", "2"),
    ];
    let master = Master::start(&url, "1", &settings);
    let agent = Agent::start(&url);
    wait_for_leader(std::slice::from_ref(&master)).await;
    let marathon = Site::new(&mesos.zookeeper, &path).await.start();
    marathon.wait_until_ready().await;
    let mut web = app("/web", 1);
    web["unreachableStrategy"] = json!({"inactiveAfterSeconds": 0, "expungeAfterSeconds": 600});
    let tasks = marathon.start_app(&web).await;
    agent.hang(true);
    eventually("the task is unreachable", seconds(60), async || {
        let reply = http::get(marathon.port, "/v2/apps/web/tasks").await.ok()?;
        (reply.json()["tasks"][0]["state"] == "TASK_UNREACHABLE").then_some(())
    })
    .await;
    agent.hang(false);
    assert_eq!(marathon.wait_for_tasks("/web").await, tasks);
}

#[tokio::test]
async fn a_master_that_asks_for_a_secret_gets_it() {
    let (mesos, path, folder) = (Mesos::shared().await, new_path(), TempDir::new().unwrap());
    let write = |name: &str, text: &str| {
        let path = folder.path().join(name);
        std::fs::write(&path, text).unwrap();
        path.display().to_string()
    };
    let known = json!({"credentials": [{"principal": "marathon", "secret": "right"}]});
    let credentials = write("credentials", &known.to_string());
    let settings = [
        ("MESOS_AUTHENTICATE_HTTP_FRAMEWORKS", "true"),
        ("MESOS_HTTP_FRAMEWORK_AUTHENTICATORS", "basic"),
        ("MESOS_CREDENTIALS", credentials.as_str()),
    ];
    let master = Master::start(&mesos.zookeeper.url(&path), "1", &settings);
    wait_for_leader(std::slice::from_ref(&master)).await;
    let mut marathons = Vec::new();
    for secret in ["right", "wrong"] {
        let file = write(secret, secret);
        let settings = [
            ("MARATHON_MESOS_AUTHENTICATION_PRINCIPAL", "marathon"),
            ("MARATHON_MESOS_AUTHENTICATION_SECRET_FILE", file.as_str()),
        ];
        let site = Site::new(&mesos.zookeeper, &path).await;
        marathons.push(site.start_at(free_port(), &settings));
    }
    let framework = marathons[0].framework_id().await;
    let framework = master.framework(&framework).await.unwrap();
    assert_eq!(framework["principal"], "marathon");
    // The other one goes on trying: its secret may be mended.
    let info = http::get(marathons[1].port, "/v2/info").await.unwrap().json();
    assert_eq!(info["frameworkId"], Value::Null);
}

#[tokio::test]
async fn tasks_of_a_lost_state_are_not_started_twice_and_a_rejection_is_logged() {
    let mesos = Mesos::shared().await;
    let (site, name) = (mesos.site().await, ("MARATHON_FRAMEWORK_NAME", "twice"));
    let mut first = site.start_at(free_port(), &[name]);
    first.wait_until_ready().await;
    first.start_app(&app("/web", 1)).await;
    let framework = first.framework_id().await;
    first.program.send_signal("TERM");
    first.program.wait();
    let logs = async |marathon: &Marathon, text: &str| {
        eventually(text, seconds(30), async || {
            marathon.program.log().contains(text).then_some(())
        })
        .await;
        assert!(!marathon.program.log().contains("INFO subscribed"));
    };

    // Mesos does not let a framework change its principal.
    let rejected = site.start_at(
        free_port(),
        &[name, ("MARATHON_MESOS_AUTHENTICATION_PRINCIPAL", "other")],
    );
    logs(&rejected, "principal is not allowed").await;
    drop(rejected);
    eventually("the master misses the framework", seconds(30), async || {
        (mesos.master.framework(&framework).await?["connected"] == false).then_some(())
    })
    .await;

    let without_state = mesos.site().await.start_at(free_port(), &[name]);
    let body = format!("frameworkId={framework}");
    logs(&without_state, &body).await;
    let removed = http::send("POST", mesos.master.port, "/master/teardown", &[], &body).await;
    assert_eq!(removed.unwrap().status, 200);
    assert_ne!(without_state.framework_id().await, framework);
}
