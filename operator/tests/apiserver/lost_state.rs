//! A Marathon loses its state while its tasks run. It is that of an external cluster, which needs no kubelet.

use std::future::pending;
use std::sync::{Arc, Mutex};

use axum::extract::State;
use axum::http::{Method, Uri};
use axum::{Json, Router};
use kube::Api;
use mesoscloud_crds::{MarathonApp, MesosCloud};
use mesoscloud_operator::apps;
use mesoscloud_operator::runtime::events::Publisher;
use mesoscloud_support::eventually;
use mesoscloud_support::objects::create_object;
use mesoscloud_support::zookeeper::ZooKeeper;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use zookeeper_client as zk;

use crate::conditions::{condition, wait_for_reason};
use crate::create_cloud;
use crate::external::{create_node, lead, own_address};
use crate::marathon_app::says;
use crate::server::{ApiServer, Operator, PATIENCE, cloud, create_namespace, merge_patch, wait_for_object};

const NAMESPACE: &str = "lost";
const VERSION: &str = "2026-01-01T00:00:00.000Z";

/// Marathon and the master.
#[derive(Default)]
struct Cluster {
    framework: &'static str,
    has_app: bool,
    /// The frameworks that have a task.
    running: Vec<&'static str>,
}

async fn respond(State(cluster): State<Arc<Mutex<Cluster>>>, method: Method, uri: Uri) -> Json<Value> {
    let mut cluster = cluster.lock().unwrap();
    let framework = cluster.framework;
    if method == Method::PUT {
        cluster.has_app = true;
        cluster.running.push(framework);
    }
    let app = json!({"id": "/web", "version": VERSION, "instances": 1, "tasksRunning": 1});
    let frameworks: Vec<_> = cluster
        .running
        .iter()
        .map(|id| json!({"id": id, "tasks": [{}]}))
        .collect();
    Json(match uri.path() {
        "/v2/info" => json!({"version": "1.11.24", "frameworkId": framework}),
        "/v2/apps" => json!({"apps": Vec::from_iter(cluster.has_app.then_some(app))}),
        "/state" => json!({"frameworks": frameworks}),
        _ => json!({"version": VERSION, "leader": "it", "queue": []}),
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn no_app_is_sent_to_a_new_framework_until_the_tasks_of_the_former_have_ended() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, NAMESPACE).await;
    let (here, zookeeper) = (own_address(), ZooKeeper::start().await);
    let listener = TcpListener::bind((here, 0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    let cluster = Arc::new(Mutex::new(Cluster {
        framework: "first",
        ..Cluster::default()
    }));
    let router = Router::new().fallback(respond).with_state(cluster.clone());
    tokio::spawn(async move { axum::serve(listener, router).await });
    let (session, open) = (zookeeper.client().await, zk::Acls::anyone_all());
    for path in ["/mesos", "/marathon", "/marathon/leader"] {
        create_node(&session, path, "", zk::CreateMode::Persistent, open).await;
    }
    let master = json!({"address": {"hostname": "mesos1.example.com", "ip": here, "port": address.port()}});
    for (path, data) in [
        ("/mesos/json.info_", master.to_string()),
        ("/marathon/leader/member_", address.to_string()),
    ] {
        create_node(&session, path, &data, zk::CreateMode::PersistentSequential, open).await;
    }
    let operator = Operator::start_with(client.clone(), NAMESPACE, &format!("{here}/32")).await;
    let (estates, events) = (operator.estates.clone(), Publisher::new(client.clone(), None));
    tokio::spawn(apps::run(
        client.clone(),
        estates,
        events,
        Arc::default(),
        Some(NAMESPACE),
        pending(),
    ));
    let external = json!({"external": {"zookeeper": [lead(here, zookeeper.port).await]}});
    create_cloud(&client, &cloud(NAMESPACE, "blue", external)).await;
    let declared = Api::<MarathonApp>::namespaced(client.clone(), NAMESPACE);
    let app = json!({"metadata": {"name": "web"}, "spec": {"cloudRef": {"name": "blue"}, "app": {"id": "/web", "cmd": "sleep 1000"}}});
    create_object(&declared, app).await.unwrap();
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), NAMESPACE);
    // Every change of the cloud begins a pass, which otherwise comes every half a minute.
    let touch = async || {
        let change = json!({"metadata": {"annotations": {"touched": rand::random::<u64>().to_string()}}});
        merge_patch(&clouds, "blue", change).await;
    };
    let runs_as = async |framework: &str| {
        eventually(
            "the app runs once, in the accepted framework",
            PATIENCE,
            async || {
                touch().await;
                let accepted = clouds.get("blue").await.unwrap().status?.framework_id?;
                (accepted == framework && cluster.lock().unwrap().running == [framework]).then_some(())
            },
        )
        .await;
    };
    runs_as("first").await;
    touch().await;
    wait_for_object(declared.clone(), "web", "is ready", says("AppReady")).await;

    {
        let mut cluster = cluster.lock().unwrap();
        (cluster.framework, cluster.has_app) = ("second", false);
    }
    touch().await;
    wait_for_object(declared, "web", "waits", says("StateLost")).await;
    let stalled = wait_for_reason(&client, NAMESPACE, "blue", "Stalled", "StateLost").await;
    let message = &condition(&stalled, "Stalled").unwrap().message;
    assert!(
        message.contains("kubectl mesos restore -n lost -c blue") && message.contains("frameworkId=first"),
        "{message}"
    );
    let metric = r#"cloud_state_lost{namespace="lost",name="blue"} 1"#;
    operator.wait_for_metric(metric).await;
    assert_eq!(cluster.lock().unwrap().running, ["first"]);

    cluster.lock().unwrap().running.clear();
    runs_as("second").await;
}
