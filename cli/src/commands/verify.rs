//! Tests a running cloud: its members, its proxies, and an app.

use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use clap::Args;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::{DeleteParams, ListParams, PostParams};
use kube::runtime::wait::await_condition;
use kube::{Api, ResourceExt};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{MARATHON_PORT, MASTER_PORT, ZOOKEEPER_PORT};
use mesoscloud_crds::MarathonApp;
use mesoscloud_crds::spec::Containerizer;
use reqwest::{ClientBuilder, StatusCode};
use serde_json::{Value, json};
use tokio::signal::ctrl_c;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::timeout;
use uuid::Uuid;
use zookeeper_client::{Acls, CreateMode};

use crate::backup::session::{Route, Session};
use crate::cluster::cloud::Cloud;
use crate::cluster::forward::{Destination, Forward};
use crate::output::text::{described, escaped};

/// Longest wait until the app runs: its image may have to be pulled.
const APP_TIMEOUT: Duration = Duration::from_secs(180);
/// Longest wait for one answer.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Prints a master's answer at its own address, the only one where it listens. All images of Mesos have bash, but not all have curl.
const ASK_MASTER: &str = r#"exec 3<>"/dev/tcp/$MESOS_IP/5050"
printf 'GET / HTTP/1.0\r\n\r\n' >&3
timeout 10 cat <&3"#;

/// Result for a proxy that is protected by `spec.proxies.users`.
const ASKS_FOR_PASSWORD: &str = "asks for a password";

/// Options of `verify`.
#[derive(Debug, Args)]
pub struct Verify {
    /// Image of the test app, which has to listen on --port. Without it, the app is a shell command, which needs no image.
    #[arg(long)]
    image: Option<String>,
    /// Port on which a container of --image listens.
    #[arg(long, default_value_t = 80, requires = "image")]
    port: u16,
}

impl Verify {
    /// Runs all checks, and prints the result of each.
    pub async fn run(&self, cloud: &Cloud) -> Result<()> {
        let (mut failed, mut all) = (0, 0);
        let mut report = |what: &str, outcome: Result<String>| {
            all += 1;
            match outcome {
                Ok(found) => println!("✓ {what}: {}", escaped(&found)),
                Err(error) => {
                    failed += 1;
                    println!("✗ {what}: {}", escaped(&described(&error)));
                }
            }
        };
        let spec = &cloud.object.spec;
        // The members of an external estate have no pods.
        let has_members = spec.external.is_none();
        if has_members {
            report("ZooKeeper", zookeeper(cloud, spec.zookeeper.replicas).await);
        }
        report("ZooKeeper's proxy", zookeeper_proxy(cloud).await);
        if has_members {
            report("masters", masters(cloud, spec.masters.replicas).await);
        }
        report("Mesos' proxy", mesos_proxy(cloud).await);
        if has_members {
            report("Marathon", marathons(cloud, spec.marathon.replicas).await);
        }
        report("Marathon's proxy", marathon_proxy(cloud).await);
        report("an app", self.app(cloud).await);
        ensure!(failed == 0, "{failed} of {all} checks failed");
        Ok(())
    }

    /// Runs an app until it serves.
    async fn app(&self, cloud: &Cloud) -> Result<String> {
        let containerizers = &cloud.object.spec.slaves.containerizers;
        ensure!(
            self.image.is_some() || containerizers.contains(&Containerizer::Mesos),
            "the slaves run only containers (spec.slaves.containerizers): choose an image with --image"
        );
        let name = format!("verify-{}", Uuid::new_v4().simple());
        let mut app = json!({"id": name, "cpus": 0.01, "mem": 32});
        match &self.image {
            None => app["cmd"] = json!("echo it runs; exec sleep 600"),
            Some(image) => {
                app["container"] = json!({"type": "DOCKER", "docker": {
                    "image": image, "network": "BRIDGE", "portMappings": [{"containerPort": self.port, "hostPort": 0}],
                }});
                app["healthChecks"] =
                    json!([{"protocol": "TCP", "gracePeriodSeconds": 60, "intervalSeconds": 2}]);
            }
        }
        let app = json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": name},
            "spec": {"cloudRef": {"name": cloud.object.name_any()}, "app": app},
        });
        let apps = Api::<MarathonApp>::default_namespaced(cloud.client.clone());
        let app = serde_json::from_value(app)?;
        apps.create(&PostParams::default(), &app).await?;
        // The app has to be deleted even if the command is interrupted.
        let outcome = tokio::select! {
            outcome = settled(&apps, &name) => outcome,
            outcome = interrupted() => outcome,
        };
        apps.delete(&name, &DeleteParams::default()).await?;
        outcome
    }
}

/// Completes with an error when this program is interrupted.
async fn interrupted() -> Result<String> {
    let mut terminated = signal(SignalKind::terminate())?;
    tokio::select! {
        interrupted = ctrl_c() => interrupted?,
        _ = terminated.recv() => {}
    }
    bail!("interrupted")
}

/// Waits until an app serves, or is stalled.
async fn settled(apps: &Api<MarathonApp>, name: &str) -> Result<String> {
    let is_settled = |app: Option<&MarathonApp>| {
        condition(app, "Ready").is_some_and(is_true) || condition(app, "Stalled").is_some_and(is_true)
    };
    if let Ok(ended) = timeout(APP_TIMEOUT, await_condition(apps.clone(), name, is_settled)).await {
        ended?;
    }
    // After a timeout, its current message is the reason.
    let app = apps.get(name).await?;
    let ready = condition(Some(&app), "Ready");
    let ready = ready.context("no operator has processed the MarathonApp")?;
    ensure!(is_true(ready), "{}", ready.message);
    Ok(ready.message.clone())
}

fn condition<'a>(app: Option<&'a MarathonApp>, type_: &str) -> Option<&'a Condition> {
    let mut conditions = app?.status.as_ref()?.conditions.iter();
    conditions.find(|condition| condition.type_ == type_)
}

fn is_true(condition: &Condition) -> bool {
    condition.status == "True"
}

/// Every member answers, and exactly one of them leads.
async fn zookeeper(cloud: &Cloud, replicas: i32) -> Result<String> {
    let mut leaders = Vec::new();
    for member in members(cloud, Component::ZooKeeper, replicas).await? {
        let forward = Forward::open(cloud.api(), Destination::Pod(member.clone()), ZOOKEEPER_PORT)?;
        // Newer versions answer `stat` only if they are configured to.
        let answer = timeout(TIMEOUT, forward.ask_zookeeper("srvr")).await;
        let answer = answer.with_context(|| format!("{member} does not respond"))??;
        let mode = answer.lines().find_map(|line| line.strip_prefix("Mode: "));
        let mode = mode.with_context(|| format!("{member} is not part of the quorum: {}", answer.trim()))?;
        if mode != "follower" {
            leaders.push(member);
        }
    }
    ensure!(leaders.len() == 1, "there are {} leaders", leaders.len());
    Ok(format!(
        "{replicas} of {replicas} respond, {} is the leader",
        leaders[0]
    ))
}

/// A client can write, read and delete. In an external estate it only reads.
async fn zookeeper_proxy(cloud: &Cloud) -> Result<String> {
    let used = async {
        let session = Session::open(Route::Anonymous(cloud)).await?;
        let client = &session.client;
        if cloud.object.spec.external.is_some() {
            client.check_stat("/").await?;
            return Ok("a client could read".to_owned());
        }
        let path = format!("/verify-{}", Uuid::new_v4().simple());
        let ephemeral = CreateMode::Ephemeral.with_acls(Acls::anyone_all());
        client.create(&path, b"written", &ephemeral).await?;
        let (data, _) = client.get_data(&path).await?;
        ensure!(
            data == b"written",
            "the data that was read differs from the data that was written"
        );
        client.delete(&path, None).await?;
        Ok("a client could write, read and delete".to_owned())
    };
    timeout(TIMEOUT, used).await.context("it does not respond")?
}

/// Each master serves its page.
async fn masters(cloud: &Cloud, replicas: i32) -> Result<String> {
    for master in members(cloud, Component::Master, replicas).await? {
        let page = cloud
            .run_in(
                &master,
                Component::Master.container(),
                &["bash", "-c", ASK_MASTER],
            )
            .await;
        let page = page.with_context(|| master.clone())?;
        ensure!(
            page.contains("<title>Mesos"),
            "{master} does not serve its web UI"
        );
    }
    Ok(format!("{replicas} of {replicas} serve their web UI"))
}

/// The master behind the proxy is the leader.
async fn mesos_proxy(cloud: &Cloud) -> Result<String> {
    let Some(state) = ask_proxy(cloud, Component::MesosProxy, MASTER_PORT, "/state").await? else {
        return Ok(ASKS_FOR_PASSWORD.to_owned());
    };
    let state: Value = serde_json::from_str(&state).context("the response is not from a Mesos master")?;
    let (pid, leader) = (&state["pid"], &state["leader"]);
    ensure!(
        pid.is_string() && pid == leader,
        "it forwards to {pid}, but the leader is {leader}"
    );
    let hostname = state["hostname"].as_str().unwrap_or_default();
    Ok(format!("forwards to the leader, {hostname}"))
}

/// Each Marathon serves its page.
async fn marathons(cloud: &Cloud, replicas: i32) -> Result<String> {
    for marathon in members(cloud, Component::Marathon, replicas).await? {
        let forward = Forward::open(cloud.api(), Destination::Pod(marathon.clone()), MARATHON_PORT)?;
        let page = fetch_page(forward.client(), "http://marathon/ui/").await;
        let page = page.with_context(|| marathon.clone())?.unwrap_or_default();
        ensure!(
            page.contains("<title>Marathon"),
            "{marathon} does not serve its web UI"
        );
    }
    Ok(format!("{replicas} of {replicas} serve their web UI"))
}

async fn marathon_proxy(cloud: &Cloud) -> Result<String> {
    let Some(page) = ask_proxy(cloud, Component::MarathonProxy, MARATHON_PORT, "/ui/").await? else {
        return Ok(ASKS_FOR_PASSWORD.to_owned());
    };
    ensure!(
        page.contains("<title>Marathon"),
        "it does not serve Marathon's web UI"
    );
    Ok("serves Marathon's web UI".to_owned())
}

/// Names of a component's pods.
async fn members(cloud: &Cloud, component: Component, replicas: i32) -> Result<Vec<String>> {
    let selected = ListParams::default().labels(&cloud.selector(component));
    let pods = cloud.api::<Pod>().list(&selected).await?;
    let names: Vec<_> = pods.iter().map(ResourceExt::name_any).collect();
    ensure!(
        names.len() >= usize::try_from(replicas)?,
        "only {} of {replicas} pods exist",
        names.len()
    );
    Ok(names)
}

/// The answer of a proxy, or nothing if it asks for a password, as the cloud's spec requires.
async fn ask_proxy(cloud: &Cloud, component: Component, port: i32, path: &str) -> Result<Option<String>> {
    let proxy = Destination::Selected(cloud.selector(component));
    let forward = Forward::open(cloud.api(), proxy, port)?;
    let proxies = &cloud.object.spec.proxies;
    let scheme = cloud.proxy_scheme();
    let external = cloud.object.spec.external.as_ref();
    let has_login = external.is_some_and(|estate| estate.credentials_secret.is_some());
    // The certificate is for the name under which users know the proxy.
    let client = forward.client().danger_accept_invalid_certs(true);
    let answer = fetch_page(client, &format!("{scheme}://{component}{path}")).await?;
    ensure!(
        answer.is_some() || proxies.users.is_some() || has_login,
        "it asks for a password, though spec.proxies.users is not set"
    );
    ensure!(
        answer.is_none() || proxies.users.is_none(),
        "it responds without a password, though spec.proxies.users is set"
    );
    Ok(answer)
}

/// The page at a URL, or nothing if it requires a password.
async fn fetch_page(client: ClientBuilder, url: &str) -> Result<Option<String>> {
    let client = client.timeout(TIMEOUT).build()?;
    let asked = async {
        let answer = client.get(url).send().await?;
        if answer.status() == StatusCode::UNAUTHORIZED {
            return Ok(None);
        }
        answer.error_for_status()?.text().await.map(Some)
    };
    Ok(asked.await.map_err(reqwest::Error::without_url)?)
}
