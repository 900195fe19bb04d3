//! A cloud in front of an existing estate: a real ZooKeeper, and a Marathon that takes whatever it is given. They answer at an address of
//! this machine that is not loopback, where no estate can be.

use std::collections::BTreeMap;
use std::future::pending;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri, header};
use axum::{Json, Router};
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{ConfigMap, Secret, Service};
use kube::api::PostParams;
use kube::{Api, ResourceExt};
use mesoscloud_crds::{MarathonApp, MesosCloud};
use mesoscloud_operator::apps;
use mesoscloud_operator::runtime::events::Publisher;
use mesoscloud_support::eventually;
use mesoscloud_support::objects::{create_object, declared_app, patch_object};
use mesoscloud_support::zookeeper::ZooKeeper;
use serde_json::{Value, json};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use zookeeper_client as zk;

use crate::conditions::{condition, wait_for_reason};
use crate::create_cloud;
use crate::marathon_app::says;
use crate::server::{
    ApiServer, Operator, PATIENCE, cloud, create_namespace, list, merge_patch, wait_for_object,
};

/// `ann:open-sesame`, as HTTP has it.
const LOGIN: &str = "Basic YW5uOm9wZW4tc2VzYW1l";

/// An address of this machine that other machines reach too.
pub fn own_address() -> Ipv4Addr {
    let routes = std::fs::read_to_string("/proc/net/fib_trie").unwrap();
    let lines: Vec<_> = routes.lines().map(str::trim).collect();
    let local = lines.windows(2).filter(|pair| pair[1] == "/32 host LOCAL");
    let mut addresses = local.filter_map(|pair| pair[0].strip_prefix("|-- ")?.parse::<Ipv4Addr>().ok());
    addresses
        .find(|address| !address.is_loopback())
        .expect("this machine has no address but loopback")
}

/// Leads from a port of this address to a port of loopback.
pub async fn lead(from: Ipv4Addr, to: u16) -> String {
    let listener = TcpListener::bind((from, 0)).await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            tokio::spawn(async move {
                let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, to)).await?;
                copy_bidirectional(&mut client, &mut server).await
            });
        }
    });
    address
}

/// The apps that a Marathon has, by id.
type Apps = Arc<Mutex<BTreeMap<String, Value>>>;

/// A Marathon that leads, and wants a password.
async fn marathon(
    State(apps): State<Apps>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: String,
) -> (StatusCode, Json<Value>) {
    if headers
        .get(header::AUTHORIZATION)
        .is_none_or(|login| login != LOGIN)
    {
        return (
            StatusCode::UNAUTHORIZED,
            Json(json!({"message": "who is there?"})),
        );
    }
    let mut apps = apps.lock().unwrap();
    let answer = match (method, uri.path()) {
        (Method::GET, "/v2/leader") => json!({"leader": "it"}),
        (Method::GET, "/v2/info") => json!({"version": "1.11.24"}),
        (Method::GET, "/v2/queue") => json!({"queue": []}),
        (Method::GET, "/v2/apps") => json!({"apps": apps.values().collect::<Vec<_>>()}),
        (Method::PUT, path) => {
            let id = path.strip_prefix("/v2/apps").unwrap().to_owned();
            let mut app: Value = serde_json::from_str(&body).unwrap();
            app["id"] = json!(id);
            app["version"] = json!("2026-01-01T00:00:00.000Z");
            app["instances"] = json!(1);
            app["tasksRunning"] = json!(1);
            apps.insert(id, app);
            json!({"version": "2026-01-01T00:00:00.000Z"})
        }
        _ => return (StatusCode::NOT_FOUND, Json(json!({"message": "nothing here"}))),
    };
    (StatusCode::OK, Json(answer))
}

/// Starts such a Marathon at this address.
async fn start_marathon(at: Ipv4Addr) -> (String, Apps) {
    let listener = TcpListener::bind((at, 0)).await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let apps = Apps::default();
    let router = Router::new().fallback(marathon).with_state(apps.clone());
    tokio::spawn(async move { axum::serve(listener, router).await });
    (address, apps)
}

pub async fn create_node(
    client: &zk::Client,
    path: &str,
    data: &str,
    mode: zk::CreateMode,
    acls: zk::Acls<'_>,
) {
    let created = client.create(path, data.as_bytes(), &mode.with_acls(acls)).await;
    created.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_connected_to_until_it_is_allowed() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "closed").await;
    // Somebody answers there, but nobody is to ask.
    let stranger = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let external = json!({"zookeeper": [stranger.local_addr().unwrap().to_string()]});
    create_cloud(&client, &cloud("closed", "blue", json!({"external": external}))).await;
    {
        let _operator = Operator::start(client.clone(), "closed").await;
        let refused = wait_for_reason(&client, "closed", "blue", "Stalled", "ExternalNotAllowed").await;
        let message = &condition(&refused, "Stalled").unwrap().message;
        assert!(message.contains("externalNetworks"), "{message}");
        assert_eq!(list::<Service>(&client, "closed").await, []);
    }
    let _operator = Operator::start_with(client.clone(), "closed", "0.0.0.0/0").await;
    let refused = wait_for_reason(&client, "closed", "blue", "ZooKeeperReady", "AddressRefused").await;
    let message = &condition(&refused, "ZooKeeperReady").unwrap().message;
    assert!(message.contains("127.0.0.1 is a loopback"), "{message}");
    let asked = tokio::time::timeout(Duration::from_millis(100), stranger.accept()).await;
    assert!(asked.is_err(), "somebody has connected to loopback");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cloud_in_front_of_an_estate_has_proxies_and_its_apps_run_there() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "berlin").await;
    let here = own_address();
    let zookeeper = ZooKeeper::start().await;
    let ensemble = lead(here, zookeeper.port).await;
    let (marathon, apps) = start_marathon(here).await;
    let estate = zookeeper.client().await;
    estate.auth("digest", b"ann:open-sesame").await.unwrap();
    let (folder, candidacy) = (zk::CreateMode::Persistent, zk::CreateMode::EphemeralSequential);
    create_node(&estate, "/mesos", "", folder, zk::Acls::anyone_all()).await;
    create_node(&estate, "/marathon", "", folder, zk::Acls::creator_all()).await;
    create_node(&estate, "/marathon/leader", "", folder, zk::Acls::creator_all()).await;
    let member = "/marathon/leader/member_";
    create_node(&estate, member, &marathon, candidacy, zk::Acls::creator_all()).await;

    let operator = Operator::start_with(client.clone(), "berlin", &format!("{here}/32")).await;
    tokio::spawn(apps::run(
        client.clone(),
        operator.estates.clone(),
        Publisher::new(client.clone(), None),
        operator.metrics.clone(),
        Some("berlin"),
        pending(),
    ));
    let external = json!({"zookeeper": [ensemble]});
    create_cloud(&client, &cloud("berlin", "blue", json!({"external": external}))).await;
    let told = wait_for_reason(&client, "berlin", "blue", "MastersReady", "NoCandidates").await;
    let message = &condition(&told, "MastersReady").unwrap().message;
    assert!(message.contains("external.mesosPath is /mesos"), "{message}");
    wait_for_reason(&client, "berlin", "blue", "MarathonReady", "LoginRequired").await;

    // A master stands for election. Its port is Marathon's: here nobody asks it for more than its version.
    let (_, port) = marathon.rsplit_once(':').unwrap();
    let master = format!(r#"{{"address":{{"hostname":"mesos1.example.com","ip":"{here}","port":{port}}}}}"#);
    create_node(
        &estate,
        "/mesos/json.info_",
        &master,
        candidacy,
        zk::Acls::anyone_all(),
    )
    .await;
    let login = json!({
        "metadata": {"name": "login"}, "stringData": {"zookeeper": "ann:open-sesame", "marathon": "ann:open-sesame\n"},
    });
    create_object(&Api::<Secret>::namespaced(client.clone(), "berlin"), login)
        .await
        .unwrap();
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "berlin");
    let with_login = json!({"spec": {"external": {"credentialsSecret": "login"}}});
    merge_patch(&clouds, "blue", with_login).await;
    let led = wait_for_object(clouds.clone(), "blue", "has leaders", |cloud| {
        let leaders = cloud.status.as_ref().map(|status| &status.leaders);
        leaders.is_some_and(|leaders| leaders.mesos.is_some() && leaders.marathon.is_some())
    })
    .await;
    let status = led.status.unwrap();
    assert_eq!(status.leaders.marathon.unwrap().address, marathon);
    assert_eq!(status.zookeeper.summary, "1/1");

    let maps = Api::<ConfigMap>::namespaced(client.clone(), "berlin");
    for proxy in ["blue-mesos-proxy", "blue-marathon-proxy"] {
        let server = format!("server {marathon} {marathon} ");
        let map = wait_for_object(maps.clone(), proxy, "lists the leader", |map| {
            let data = map.data.as_ref();
            data.is_some_and(|data| data["haproxy.cfg"].contains(&server))
        })
        .await;
        assert!(
            !json!(map).to_string().contains("sesame"),
            "a ConfigMap has a password"
        );
    }
    let deployments = list::<Deployment>(&client, "berlin").await;
    let names: Vec<_> = deployments.iter().map(ResourceExt::name_any).collect();
    assert_eq!(
        names,
        ["blue-marathon-proxy", "blue-mesos-proxy", "blue-zk-proxy"]
    );
    assert_eq!(list::<StatefulSet>(&client, "berlin").await, []);
    assert_eq!(list::<DaemonSet>(&client, "berlin").await, []);

    let declared = Api::<MarathonApp>::namespaced(client.clone(), "berlin");
    let declare = async |cloud: &str| {
        let app = declared_app(
            &format!("shop-{cloud}"),
            cloud,
            json!({"id": "/shop", "cmd": format!("sell in {cloud}")}),
        );
        create_object(&declared, app).await.unwrap();
    };
    declare("blue").await;
    eventually("Marathon has the app", PATIENCE, async || {
        apps.lock().unwrap().contains_key("/shop").then_some(())
    })
    .await;
    let series = r#"mesoscloud_app_ready{namespace="berlin",name="shop-blue",cloud="blue"} "#;
    assert!(operator.metrics.text().contains(series));

    // Another cloud in front of the same estate, whose app is younger. Creation times are whole seconds.
    tokio::time::sleep(Duration::from_millis(1100)).await;
    let external = json!({"zookeeper": [ensemble], "credentialsSecret": "login"});
    create_cloud(&client, &cloud("berlin", "red", json!({"external": external}))).await;
    declare("red").await;
    let claimed = wait_for_object(declared.clone(), "shop-red", "comes too late", says("AppClaimed")).await;
    let conditions = json!(claimed.status.unwrap().conditions).to_string();
    assert!(
        conditions.contains("another MesosCloud in front of the same Mesos cluster"),
        "{conditions}"
    );
    assert_eq!(apps.lock().unwrap()["/shop"]["cmd"], "sell in blue");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cloud_in_front_of_an_estate_has_no_members_of_its_own() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "outside").await;
    let api = Api::<MesosCloud>::namespaced(client.clone(), "outside");
    let with = |block: &str, fields: Value| {
        let mut spec = json!({"external": {"zookeeper": ["zk1.example.com:2181"]}});
        spec[block] = fields;
        cloud("outside", "blue", spec)
    };
    let limits = json!({"limits": {"memory": "2Gi"}});
    for (block, fields) in [
        ("zookeeper", json!({"replicas": 1})),
        ("zookeeper", json!({"storage": {"storageClassName": "fast"}})),
        ("masters", json!({"image": "mesos:1.11.0"})),
        ("masters", json!({"resources": {}})),
        ("masters", json!({"guard": false})),
        ("marathon", json!({"resources": limits})),
        ("marathon", json!({"env": [{"name": "A", "value": "1"}]})),
        ("slaves", json!({"engine": "Pod"})),
        ("slaves", json!({"cpus": 2})),
        (
            "slaves",
            json!({"podEngine": {"registryMirrors": ["https://mirror.example"]}}),
        ),
        ("slaves", json!({"containerizers": ["mesos"]})),
    ] {
        let refused = api
            .create(&PostParams::default(), &with(block, fields.clone()))
            .await;
        let error = refused.unwrap_err().to_string();
        let explanation = "a cloud with spec.external has no members of its own: remove";
        assert!(error.contains(explanation), "{block} {fields}: {error}");
    }
    let proxies = json!({"replicas": 2, "service": {"type": "NodePort", "nodePorts": {"mesos": 31050}}});
    create_cloud(&client, &with("proxies", proxies)).await;
    create_cloud(&client, &cloud("outside", "red", json!({}))).await;
    for (name, external) in [
        ("blue", Value::Null),
        ("red", json!({"zookeeper": ["zk1.example.com:2181"]})),
    ] {
        let refused = patch_object(&api, name, json!({"spec": {"external": external}})).await;
        let error = refused.unwrap_err().to_string();
        assert!(
            error.contains("can be neither added to a cloud nor removed"),
            "{name}: {error}"
        );
    }
    let moved = json!({"spec": {"external": {"zookeeper": ["zk2.example.com:2181"]}}});
    merge_patch(&api, "blue", moved).await;
}
