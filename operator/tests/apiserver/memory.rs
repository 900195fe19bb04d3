//! What one user writes does not fill the operator's memory, which all clouds share: its container has 256 MiB.

use axum::http::Request;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Api, Client, Config, Resource as _};
use mesoscloud_crds::{MarathonApp, MesosCloud};
use mesoscloud_support::objects::{declared_app, declared_cloud};
use serde_json::{Value, json};

use crate::create_cloud;
use crate::server::{ApiServer, Operator, cloud, create_namespace, start_apps, wait_for_object};

/// How much more memory the operator may need, in MiB.
const ROOM: usize = 80;
/// Set in the process that measures, to the path of a kubeconfig.
const ALONE: &str = "MESOSCLOUD_TEST_ALONE";

/// Repeats a test in a process of its own, because others need memory at the same time. There it returns a client.
async fn alone(test: &str) -> Option<Client> {
    if let Some(kubeconfig) = std::env::var_os(ALONE) {
        let kubeconfig = Kubeconfig::read_from(kubeconfig).unwrap();
        let options = KubeConfigOptions::default();
        let config = Config::from_custom_kubeconfig(kubeconfig, &options).await;
        return Some(Client::try_from(config.unwrap()).unwrap());
    }
    let (server, _client) = ApiServer::shared().await;
    let mut alone = tokio::process::Command::new(std::env::current_exe().unwrap());
    let name = format!("memory::{test}");
    let alone = alone.args(["--exact", &name]).env(ALONE, server.kubeconfig());
    let output = alone.output().await.unwrap();
    let output = String::from_utf8_lossy(&output.stdout);
    assert!(output.contains("1 passed; 0 failed"), "{output}");
    None
}

/// A line of this process's status in MiB.
fn memory(line: &str) -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let found = status.lines().find_map(|found| found.strip_prefix(line)).unwrap();
    found.trim().trim_end_matches(" kB").parse::<usize>().unwrap() / 1024
}

/// The memory that this process has now, in MiB. From now on, its maximum is recorded.
fn start_measuring() -> usize {
    std::fs::write("/proc/self/clear_refs", "5").unwrap();
    memory("VmRSS:")
}

fn assert_fits(before: usize) {
    let growth = memory("VmHWM:").saturating_sub(before);
    println!("{growth} MiB more");
    assert!(growth < ROOM, "{growth} MiB more");
}

/// Creates an object. It is sent as text, so that this process needs little memory for it.
async fn create(client: &Client, path: &str, object: &Value, long: &str) {
    let text = object.to_string().replace("\"LONG\"", long);
    let request = Request::post(path).header("content-type", "application/json");
    client
        .request_text(request.body(text.into_bytes()).unwrap())
        .await
        .unwrap();
}

fn numbers() -> String {
    format!("[{}0]", "0,".repeat(700_000))
}

/// Why a person is needed.
fn stalled(cloud: &MesosCloud) -> Option<&str> {
    let mut conditions = cloud.status.iter().flat_map(|status| &status.conditions);
    let stalled = conditions.find(|condition| condition.type_ == "Stalled" && condition.status == "True")?;
    Some(&stalled.reason)
}

async fn wait_for_reason(client: &Client, ns: &str, app: &str, reason: &str) {
    let apps = Api::<MarathonApp>::namespaced(client.clone(), ns);
    wait_for_object(apps, app, reason, |app| {
        let mut conditions = app.status.iter().flat_map(|status| &status.conditions);
        conditions.any(|condition| condition.type_ == "Ready" && condition.reason == reason)
    })
    .await;
}

/// Anybody can give their own objects the operator's labels.
#[tokio::test(flavor = "multi_thread")]
async fn of_foreign_objects() {
    let Some(client) = alone("of_foreign_objects").await else {
        return;
    };
    let ns = "memory-objects";
    create_namespace(&client, ns).await;
    let arguments = format!("[{}\"\"]", "\"a\",".repeat(330_000));
    for n in 0..10 {
        let labels = json!({"app.kubernetes.io/managed-by": "mesoscloud-operator", "app.kubernetes.io/instance": "red"});
        let pod = json!({"containers": [{"name": "a", "image": "a", "args": "LONG"}]});
        let template = json!({"metadata": {"labels": {"a": "b"}}, "spec": pod});
        let object = json!({
            "metadata": {"name": format!("a{n}"), "labels": labels},
            "spec": {"replicas": 0, "selector": {"matchLabels": {"a": "b"}}, "template": template},
        });
        let path = format!("/apis/apps/v1/namespaces/{ns}/deployments");
        create(&client, &path, &object, &arguments).await;
    }
    let before = start_measuring();
    let _operator = Operator::start(client.clone(), ns).await;
    for name in ["red", "blue"] {
        create_cloud(&client, &cloud(ns, name, json!({}))).await;
    }
    let sets = Api::<StatefulSet>::namespaced(client.clone(), ns);
    wait_for_object(sets, "blue-zk", "appears", |_| true).await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), ns);
    // They are left out as long as they say that they belong to another cloud.
    wait_for_object(clouds, "red", "gets the reason", |cloud| {
        stalled(cloud) == Some("TooLarge")
    })
    .await;
    assert_fits(before);
}

#[tokio::test(flavor = "multi_thread")]
async fn of_large_clouds() {
    let Some(client) = alone("of_large_clouds").await else {
        return;
    };
    let ns = "memory-clouds";
    create_namespace(&client, ns).await;
    // Kubernetes needs seconds to write the status of the longest.
    let (numbers, fewer) = (numbers(), format!("[{}0]", "0,".repeat(40_000)));
    let long = (0..4).map(|n| (format!("a{n}"), &numbers));
    for (name, numbers) in long.chain([("told".to_owned(), &fewer)]) {
        let object = declared_cloud(&name, json!({"zookeeper": {"podOverrides": {"x": "LONG"}}}));
        let path = format!("/apis/mesoscloud.io/v1alpha1/namespaces/{ns}/mesosclouds");
        create(&client, &path, &object, numbers).await;
    }
    let before = start_measuring();
    let _operator = Operator::start(client.clone(), ns).await;
    create_cloud(&client, &cloud(ns, "blue", json!({}))).await;
    let sets = Api::<StatefulSet>::namespaced(client.clone(), ns);
    wait_for_object(sets, "blue-zk", "appears", |_| true).await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), ns);
    wait_for_object(clouds, "told", "gets the reason", |cloud| {
        stalled(cloud) == Some("InvalidSpec")
    })
    .await;
    assert_fits(before);
}

#[tokio::test(flavor = "multi_thread")]
async fn of_large_apps() {
    let Some(client) = alone("of_large_apps").await else {
        return;
    };
    let ns = "memory-apps";
    create_namespace(&client, ns).await;
    create_cloud(&client, &cloud(ns, "blue", json!({}))).await;
    let numbers = numbers();
    for (name, long) in (0..4)
        .map(|n| (format!("a{n}"), numbers.as_str()))
        .chain([("small".to_owned(), "0")])
    {
        let app = json!({"id": format!("/{name}"), "cmd": "sleep 1", "x": "LONG"});
        let object = declared_app(&name, "blue", app);
        let path = format!("/apis/mesoscloud.io/v1alpha1/namespaces/{ns}/marathonapps");
        create(&client, &path, &object, long).await;
    }
    let before = start_measuring();
    start_apps(&client, ns);
    wait_for_reason(&client, ns, "small", "NoMarathon").await;
    wait_for_reason(&client, ns, "a3", "TooLarge").await;
    assert_fits(before);
}

#[tokio::test(flavor = "multi_thread")]
async fn of_variables() {
    let Some(client) = alone("of_variables").await else {
        return;
    };
    let ns = "memory-variables";
    create_namespace(&client, ns).await;
    create_cloud(&client, &cloud(ns, "blue", json!({}))).await;
    let value = format!("\"{}\"", "x".repeat(127 * 1024));
    let keys: serde_json::Map<_, _> = (0..8).map(|key| (format!("K{key}"), json!("LONG"))).collect();
    for n in 0..100 {
        let map = json!({"metadata": {"name": format!("m{n}")}, "data": keys});
        create(
            &client,
            &format!("/api/v1/namespaces/{ns}/configmaps"),
            &map,
            &value,
        )
        .await;
    }
    for n in 0..2 {
        let from: Vec<_> = (n * 50..n * 50 + 50)
            .map(|map| json!({"configMapRef": {"name": format!("m{map}")}}))
            .collect();
        let app = json!({
            "apiVersion": MarathonApp::api_version(&()), "kind": "MarathonApp", "metadata": {"name": format!("a{n}")},
            "spec": {"cloudRef": {"name": "blue"}, "app": {"id": format!("/a{n}"), "cmd": "sleep 1"}, "configFrom": from},
        });
        let path = format!("/apis/mesoscloud.io/v1alpha1/namespaces/{ns}/marathonapps");
        create(&client, &path, &app, "").await;
    }
    let before = start_measuring();
    start_apps(&client, ns);
    // Long enough for a hundred requests.
    tokio::time::sleep(std::time::Duration::from_secs(10)).await;
    wait_for_reason(&client, ns, "a0", "NoMarathon").await;
    assert_fits(before);
}
