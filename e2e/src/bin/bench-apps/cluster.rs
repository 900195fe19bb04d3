//! What the clients of an app's Service notice of faults, and how soon a new task gets requests.

use std::time::Duration;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::jiff::Timestamp;
use kube::api::{DeleteParams, PostParams};
use mesoscloud_crds::status::Leader;
use mesoscloud_e2e::cluster::ignore_not_found;
use mesoscloud_e2e::marathon::SAMPLE_MARATHON;
use mesoscloud_e2e::marathon_app::{ServedApp, kill_task, wait_for};
use mesoscloud_e2e::requests::Requests;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Cloud, Context as _, Fixture, Goals, MARATHON, Result, SAMPLE_NAMESPACE, docker, node};
use mesoscloud_support::http::get;
use serde_json::json;
use tokio::time::sleep;

use crate::median;

const NAME: &str = "bench-apps";
const IMAGE: &str = "mesoscloud/testapp:1";
/// The HTTP port of the sample cloud's proxy, on this machine.
const HTTP_PORT: &str = "127.0.0.1:8880";
/// A fault is repeated at least this often, and until this many requests have ended.
const FEWEST_FAULTS: usize = 3;
const FEWEST_REQUESTS: usize = 10_000;
/// The requests a second of each of the two clients.
const RATE: u32 = 150;
/// How many new tasks are timed.
const NEW_TASKS: usize = 9;

#[derive(Clone, Copy)]
enum Fault {
    Restart,
    TaskDies,
    MarathonDies,
    MasterDies,
    Move,
}

pub async fn measure(fixture: &Fixture, goals: &mut Goals) -> Result {
    let cloud = fixture.sample_cloud().await?;
    let app = ServedApp::create(fixture, NAME).await?;
    time_new_tasks(&app, goals).await?;
    app.patch_spec(json!({"app": {"instances": 2}})).await?;
    app.wait_until_served(2).await?;
    create_deployment(fixture).await?;

    let requests = Requests::start_at(fixture, (SAMPLE_NAMESPACE, NAME), "/", RATE).await?;
    for (fault, what) in [
        (Fault::Restart, "rolling restarts"),
        (Fault::TaskDies, "deaths of a task"),
        (Fault::MarathonDies, "deaths of the leading Marathon"),
        (Fault::MasterDies, "deaths of the leading master"),
        (Fault::Move, "moves to a Deployment and back"),
    ] {
        let (sent_before, failed_before) = requests.results().await?;
        let (mut faults, mut sent, mut failed) = (0, 0, Vec::new());
        while faults < FEWEST_FAULTS || sent < FEWEST_REQUESTS {
            inject(fault, &cloud, &app).await?;
            wait_for_healthy_tasks(&app).await?;
            let (all, mut failures) = requests.results().await?;
            (faults, sent, failed) = (
                faults + 1,
                all - sent_before,
                failures.split_off(failed_before.len()),
            );
        }
        let result = format!("{} of {sent} GETs failed in {faults} {what}", failed.len());
        println!("{result} {failed:?}");
        goals.add(result, failed.is_empty());
    }
    Ok(())
}

async fn inject(fault: Fault, cloud: &Cloud, app: &ServedApp) -> Result {
    match fault {
        Fault::Restart => app.restart().await,
        Fault::TaskDies => {
            let task = SAMPLE_MARATHON.tasks(&app.id).await?.pop().context("a task")?;
            kill_task(&task.id).await?;
            eventually("Marathon has noticed the death", async || {
                let tasks = SAMPLE_MARATHON.tasks(&app.id).await?;
                let is_gone = tasks.iter().all(|other| other.id != task.id);
                Ok(is_gone.then_some(()).ok_or_else(String::new))
            })
            .await
        }
        Fault::MarathonDies => kill(cloud, cloud.status().await?.leaders.marathon).await,
        Fault::MasterDies => kill(cloud, cloud.status().await?.leaders.mesos).await,
        Fault::Move => move_and_return(app).await,
    }
}

/// Kills a leader, and replaces its pod, because Kubernetes would pause ever longer before it restarts the same container.
async fn kill(cloud: &Cloud, leader: Option<Leader>) -> Result {
    let name = leader.context("a leader")?.name;
    node::signal_pod(&cloud.pod_api().get(&name).await?, "SIGKILL").await?;
    cloud.delete_pod(&name, true).await?;
    cloud.wait_until_settled().await.map(drop)
}

/// Hands the Service over to the Deployment, stops the tasks, and takes the Service back.
async fn move_and_return(app: &ServedApp) -> Result {
    let tasks = SAMPLE_MARATHON.tasks(&app.id).await?;
    app.patch_spec(json!({"service": {"target": "Deployment"}}))
        .await?;
    wait_for(&app.api, NAME, "AddressReady", "HandedOver", 2).await?;
    app.patch_spec(json!({"app": {"instances": 0}})).await?;
    for task in &tasks {
        docker::wait_until_task_is_stopped(&task.id).await?;
    }
    let back = json!({"service": {"target": "Marathon"}, "app": {"instances": 2}});
    app.patch_spec(back).await?;
    app.wait_until_served(2).await.map(drop)
}

async fn wait_for_healthy_tasks(app: &ServedApp) -> Result {
    eventually("the app has two healthy tasks", async || {
        let tasks = SAMPLE_MARATHON.tasks(&app.id).await?;
        let is_whole = tasks.len() == 2 && tasks.iter().all(|task| task.healthy);
        Ok(is_whole.then_some(()).ok_or_else(|| format!("{tasks:?}")))
    })
    .await
}

async fn create_deployment(fixture: &Fixture) -> Result {
    node::load_image(IMAGE).await?;
    let labels = json!({"app": NAME});
    let container = json!({
        "name": "app", "image": IMAGE, "ports": [{"containerPort": 8080}], "readinessProbe": {"httpGet": {"port": 8080}},
    });
    let pod = json!({"metadata": {"labels": labels}, "spec": {"containers": [container], "terminationGracePeriodSeconds": 0}});
    let spec = json!({"replicas": 2, "selector": {"matchLabels": labels}, "template": pod});
    let deployment = serde_json::from_value(json!({"metadata": {"name": NAME}, "spec": spec}))?;
    let deployments = fixture.cluster.api::<Deployment>(SAMPLE_NAMESPACE);
    deployments.create(&PostParams::default(), &deployment).await?;
    fixture.defer(async move { ignore_not_found(deployments.delete(NAME, &DeleteParams::default()).await) });
    Ok(())
}

/// Adds a second task again and again. Its first response is compared with the time at which Marathon says that its check first passed.
async fn time_new_tasks(app: &ServedApp, goals: &mut Goals) -> Result {
    let (mut delays, labels) = (Vec::new(), json!({"HAPROXY_0_VHOST": "127.0.0.1"}));
    app.patch_spec(json!({"app": {"labels": labels}})).await?;
    app.wait_until_served(2).await?;
    for _ in 0..NEW_TASKS {
        app.patch_spec(json!({"app": {"instances": 1}})).await?;
        app.wait_until_served(1).await?;
        let first = get(HTTP_PORT, "/").await?.expect(&[200])?.body;
        app.patch_spec(json!({"app": {"instances": 2}})).await?;
        while get(HTTP_PORT, "/").await?.expect(&[200])?.body == first {
            sleep(Duration::from_millis(2)).await;
        }
        let responded = Timestamp::now();
        app.wait_until_served(2).await?;
        let shown = get(MARATHON, &format!("/v2/apps{}", app.id))
            .await?
            .json_or_null();
        let tasks = shown["app"]["tasks"].as_array().into_iter().flatten();
        let passed = tasks.filter_map(|task| task["healthCheckResults"][0]["firstSuccess"].as_str());
        let healthy: Timestamp = passed.max().context("a check has passed")?.parse()?;
        delays.push(responded.duration_since(healthy).as_secs_f64());
    }
    let longest = delays.iter().copied().fold(0.0, f64::max);
    let median = median(delays);
    let result =
        format!("from healthy to the first request: {median:.3} s in the median, {longest:.3} s at most");
    println!("{result}");
    goals.add(result, median <= 0.5);
    Ok(())
}
