//! `run`: starts the operator.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use futures::FutureExt as _;
use k8s_openapi::api::core::v1::Pod;
use kube::{Api, Client, Config, Resource as _};
use mesoscloud_common::api_server::limit_silence;
use mesoscloud_common::cloud::names::DEFAULT_CLUSTER_DOMAIN;
use mesoscloud_common::shutdown;
use mesoscloud_crds::MesosCloud;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use thiserror::Error;
use tokio::time::sleep;

use crate::controller::lease::Leadership;
use crate::external::Estates;
use crate::plan::Settings;
use crate::runtime::definitions;
use crate::runtime::events::Publisher;
use crate::runtime::health::{self, Liveness, Readiness};
use crate::runtime::metrics::Metrics;
use crate::{apps, controller};
use mesoscloud_common::reach::Networks;

/// Name of the operator's own container in the chart.
const CONTAINER: &str = "operator";
/// Pause before a failed request is retried during the start.
const PAUSE: Duration = Duration::from_secs(5);

/// Options of `run`.
#[derive(Debug, Args)]
pub struct Run {
    /// Address for /livez, /readyz and /metrics. `[::]` means all addresses, including IPv4.
    #[arg(long, env = "MESOSCLOUD_LISTEN", default_value = "[::]:9100")]
    listen: SocketAddr,
    /// Image of this program for the clouds' pods. Default: the image of its own pod.
    #[arg(long, env = "MESOSCLOUD_OPERATOR_IMAGE")]
    operator_image: Option<String>,
    /// DNS domain of the cluster. By default, it is read from the settings of the pod's resolver.
    #[arg(long, env = "MESOSCLOUD_CLUSTER_DOMAIN", default_value_t = own_domain())]
    cluster_domain: String,
    /// Manages only the clouds in this namespace, and needs no permissions in others. The operator then does not know which node ports
    /// other clouds use: set `slaves.basePort` and `slaves.taskPorts`, or use `engine: Pod`.
    #[arg(long, env = "MESOSCLOUD_WATCH_NAMESPACE")]
    watch_namespace: Option<String>,
    /// How many clouds with `spec.updates.policy: Automatic` a newer operator updates at the same time.
    #[arg(long, env = "MESOSCLOUD_CONCURRENT_UPDATES", default_value_t = 1)]
    concurrent_updates: usize,
    /// Networks in which clouds can have an external cluster (`spec.external`), as a comma-separated list such as
    /// `10.1.0.0/16,192.168.7.0/24`. Default: none. Pods, Services, loopback and link-local addresses are always rejected.
    #[arg(
        long,
        env = "MESOSCLOUD_EXTERNAL_NETWORKS",
        default_value = "",
        hide_default_value = true
    )]
    external_networks: Networks,
    /// Name of the operator's own pod.
    #[arg(long, env = "POD_NAME")]
    pod_name: Option<String>,
    /// Namespace of the operator's own pod, and of the Lease that allows only one operator to work at a time. Without it there is no Lease,
    /// so do not run a second operator.
    #[arg(long, env = "POD_NAMESPACE")]
    pod_namespace: Option<String>,
}

/// Time for running passes to finish after a request to stop. The kubelet kills the operator after half a minute.
const LONGEST_END: Duration = Duration::from_secs(15);

/// Why the operator cannot run.
#[derive(Debug, Error)]
pub enum Error {
    /// The API server's address or the credentials are unknown.
    #[error("failed to create a client for the API server: {0}")]
    Client(#[source] Box<kube::Error>),
    /// The image for the clouds' pods is unknown.
    #[error("the operator's own image is unknown: {0}. Set --operator-image, or POD_NAME and POD_NAMESPACE.")]
    Image(String),
    /// Another operator may be working now. This one exits, and becomes the standby when it is restarted.
    #[error("lost the Lease: another operator holds it, or it was not renewed in time")]
    LeaseLost,
    /// Health endpoints or signal handlers could not be set up.
    #[error("failed to set up the process: {0}")]
    Process(#[from] std::io::Error),
}

/// Runs the operator until it receives a signal to stop. Fails if it cannot start, or if its health endpoints fail.
pub async fn run(options: Run) -> Result<(), Error> {
    raise_file_limit();
    let readiness = Readiness::default();
    let liveness = Liveness::default();
    let metrics = Arc::new(Metrics::default());
    let health = health::serve(
        options.listen,
        readiness.clone(),
        liveness.clone(),
        metrics.clone(),
    );
    let serving = tokio::spawn(health);
    tokio::select! {
        worked = work(options, readiness, liveness, metrics) => worked,
        served = serving => match served {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(error.into()),
            Err(error) => Err(std::io::Error::other(error).into()),
        },
    }
}

/// Raises the limit of open files. Each cloud needs a few, and containers may start with a limit of 1024, which they are allowed to raise.
fn raise_file_limit() {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit {
        current: limit.maximum,
        ..limit
    };
    if let Err(error) = setrlimit(Resource::Nofile, raised) {
        tracing::warn!(%error, "failed to raise the limit on open files");
    }
}

async fn work(
    options: Run,
    readiness: Readiness,
    liveness: Liveness,
    metrics: Arc<Metrics>,
) -> Result<(), Error> {
    let ended = async {
        if let Err(error) = shutdown::requested().await {
            tracing::error!(%error, "failed to listen for signals");
        }
    };
    let ended = ended.shared();
    // Started early, because process 1 of a container ignores signals without a handler.
    tokio::spawn(ended.clone());
    let client_error = |error| Error::Client(Box::new(error));
    let config = Config::infer().await.map_err(kube::Error::InferConfig);
    let mut config = limit_silence(config.map_err(client_error)?);
    // Failed requests are retried by the next pass, which starts from scratch.
    config.default_retry = false;
    let client = Client::try_from(config.clone()).map_err(client_error)?;
    let (pod_name, namespace) = (options.pod_name.as_deref(), options.pod_namespace.as_deref());
    let begin = async {
        let image = match options.operator_image {
            Some(image) => image,
            None => own_image(&client, pod_name, namespace).await?,
        };
        definitions::protect(&client).await;
        wait_for_crd(&client).await;
        Ok::<_, Error>(image)
    };
    let operator_image = tokio::select! {
        image = begin => image?,
        () = ended.clone() => return Ok(()),
    };
    tracing::info!(version = env!("CARGO_PKG_VERSION"), operator_image, "starting");
    let settings = Settings {
        operator_image,
        cluster_domain: options.cluster_domain,
        // In a pod, this is the pod's own namespace.
        operator_namespace: config.default_namespace.clone(),
        // Manifests for all namespaces set an empty value, which also overrides that of an earlier installation.
        watched_namespace: options.watch_namespace.filter(|name| !name.is_empty()),
        concurrent_updates: options.concurrent_updates,
    };
    let watched = settings.watched_namespace.clone();
    let run = async |client: Client| {
        let readiness = readiness.clone();
        let ready = move || readiness.set(true);
        let events = Publisher::new(client.clone(), options.pod_name.clone());
        let networks = options.external_networks;
        let estates = Arc::new(Estates::new(client.clone(), networks, watched.clone()));
        let apps = apps::run(
            client.clone(),
            estates.clone(),
            events.clone(),
            metrics.clone(),
            watched.as_deref(),
            ended.clone(),
        );
        let clouds = controller::run(
            client,
            settings,
            estates,
            events,
            liveness,
            metrics,
            ready,
            ended.clone(),
        );
        tokio::join!(apps, clouds);
    };
    let Some((pod_name, namespace)) = pod_name.zip(namespace) else {
        tracing::warn!(
            "POD_NAME and POD_NAMESPACE are not set, so there is no Lease: do not run a second operator"
        );
        run(client).await;
        return Ok(());
    };
    let leadership = Leadership::new(client, namespace, pod_name);
    // A standby counts as ready.
    readiness.set(true);
    tracing::info!("standing by until the Lease is free");
    let lease = tokio::select! {
        lease = leadership.acquire() => lease,
        () = ended.clone() => return Ok(()),
    };
    tracing::info!("Lease acquired");
    readiness.set(false);
    let writing = leadership.client(config).map_err(client_error)?;
    let in_time = async {
        ended.clone().await;
        sleep(LONGEST_END).await;
    };
    tokio::select! {
        () = run(writing) => {}
        () = in_time => tracing::warn!("a reconciliation did not finish in time; the next operator will continue it"),
        () = leadership.hold(lease) => return Err(Error::LeaseLost),
    }
    leadership.release().await;
    Ok(())
}

/// Waits until the definitions are installed. A restart would not help, and `/readyz` reports the problem meanwhile.
async fn wait_for_crd(client: &Client) {
    let version = MesosCloud::api_version(&());
    while let Err(error) = client.list_api_group_resources(&version).await {
        tracing::warn!(%error, "MesosCloud is unknown to the API server: are the CustomResourceDefinitions installed?");
        sleep(PAUSE).await;
    }
}

/// The domain of the cluster in which this process runs.
fn own_domain() -> String {
    let resolver = std::fs::read_to_string("/etc/resolv.conf").unwrap_or_default();
    domain_in(&resolver).unwrap_or(DEFAULT_CLUSTER_DOMAIN).to_owned()
}

/// The domain in the settings of a pod's resolver, which searches in `NAMESPACE.svc.DOMAIN`, `svc.DOMAIN` and `DOMAIN`.
fn domain_in(resolver: &str) -> Option<&str> {
    let searched = resolver.lines().filter_map(|line| line.strip_prefix("search "));
    let mut searched = searched.flat_map(str::split_whitespace);
    let domain = searched.find_map(|domain| domain.strip_prefix("svc."))?;
    Some(domain.trim_end_matches('.'))
}

async fn own_image(client: &Client, pod: Option<&str>, namespace: Option<&str>) -> Result<String, Error> {
    let (Some(name), Some(namespace)) = (pod, namespace) else {
        return Err(Error::Image("POD_NAME and POD_NAMESPACE are not set".to_owned()));
    };
    let pods = Api::<Pod>::namespaced(client.clone(), namespace);
    let pod = loop {
        match pods.get(name).await {
            Ok(pod) => break pod,
            Err(kube::Error::Api(status)) if [401, 403, 404].contains(&status.code) => {
                return Err(Error::Image(format!("pod {name} cannot be read: {status}")));
            }
            // Exiting would only make the kubelet delay the restarts.
            Err(error) => tracing::warn!(%error, "the API server does not respond"),
        }
        sleep(PAUSE).await;
    };
    image_in(pod).ok_or_else(|| Error::Image(format!("pod {name} has no container {CONTAINER}")))
}

/// The image of the operator's own container. A service mesh may add other containers before or after it.
fn image_in(pod: Pod) -> Option<String> {
    let mut containers = pod.spec?.containers.into_iter();
    containers.find(|c| c.name == CONTAINER)?.image
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_clusters_domain_is_that_of_the_pods_resolver() {
        for (resolver, expected) in [
            (
                "search mesoscloud-system.svc.corp.example svc.corp.example corp.example lan\nnameserver 10.96.0.10\noptions ndots:5\n",
                Some("corp.example"),
            ),
            (
                "nameserver 10.96.0.10\nsearch a.svc.cluster.local. svc.cluster.local. cluster.local.",
                Some("cluster.local"),
            ),
            // Outside of a cluster.
            ("search lan\nnameserver 192.168.1.1\n", None),
            ("", None),
        ] {
            assert_eq!(domain_in(resolver), expected, "{resolver}");
        }
    }

    #[test]
    fn the_operators_image_is_found_beside_a_service_mesh() {
        let pod = json!({"spec": {"containers": [
            {"name": "istio-proxy", "image": "mesh:1"}, {"name": "operator", "image": "operator:2"},
        ]}});
        let pod = serde_json::from_value(pod).unwrap();
        assert_eq!(image_in(pod).as_deref(), Some("operator:2"));
    }
}
