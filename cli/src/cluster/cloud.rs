//! Selects a cloud and connects to its programs.

use std::env;
use std::path::PathBuf;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use clap::Args;
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{AttachParams, ListParams};
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Api, Client, Config, Resource, ResourceExt};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{COMPONENT_LABEL, INSTANCE_LABEL, MARATHON_PORT};
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::status::Leader;
use reqwest::{Method, RequestBuilder, StatusCode};
use serde_json::Value;
use tokio::io::{AsyncWrite, copy};
use tokio::time::timeout;

use super::forward::{Destination, Forward};
use super::proxy::{own_proxy, proxy};

/// Longest wait for an answer. A Marathon with thousands of apps is slow.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Time to print what a lost connection has brought.
const LAST_WORDS: Duration = Duration::from_secs(1);
/// Separates the options of [`Selection`] from a command's own in its help.
const HEADING: &str = "Global options";

/// Selects a cloud, with the same options as kubectl.
#[derive(Clone, Debug, Args)]
pub struct Selection {
    /// Namespace of the cloud. Default: the namespace of the context.
    #[arg(short, long, global = true, help_heading = HEADING)]
    pub namespace: Option<String>,
    /// The kubeconfig context to use. Default: the current one.
    #[arg(long, global = true, help_heading = HEADING)]
    pub context: Option<String>,
    /// The kubeconfig. Default: the files in KUBECONFIG, or else ~/.kube/config.
    #[arg(long, global = true, help_heading = HEADING, value_name = "FILE")]
    pub kubeconfig: Option<PathBuf>,
    /// Name of the cloud. Not needed if the namespace has only one.
    #[arg(short, long, global = true, help_heading = HEADING)]
    pub cloud: Option<String>,
}

impl Selection {
    /// Refuses `--namespace` and `--cloud`, for this reason.
    pub fn refuse_cloud(&self, reason: &str) -> Result<()> {
        ensure!(
            self.namespace.is_none() && self.cloud.is_none(),
            "{reason}: leave out --namespace and --cloud"
        );
        Ok(())
    }

    /// The namespace for a cloud that does not exist yet.
    pub fn namespace_of_new_cloud<'a>(&self, client: &'a Client) -> &'a str {
        match client.default_namespace() {
            // Pods of everybody are there, and it would admit privileged ones.
            "default" if self.namespace.is_none() => "mesoscloud",
            chosen => chosen,
        }
    }

    /// Connects to the cluster, whose client has the chosen namespace as its default.
    pub async fn client(&self) -> Result<Client> {
        let kubeconfig = match &self.kubeconfig {
            Some(file) => Kubeconfig::read_from(file),
            None => Kubeconfig::read(),
        };
        // In a pod there is no kubeconfig, and no proxy.
        let own = kubeconfig.as_ref().ok();
        let own = own.map(|kubeconfig| own_proxy(kubeconfig, self.context.as_ref()));
        let mut config = if self.kubeconfig.is_none() && self.context.is_none() {
            Config::infer().await?
        } else {
            let options = KubeConfigOptions {
                context: self.context.clone(),
                ..KubeConfigOptions::default()
            };
            Config::from_custom_kubeconfig(kubeconfig?, &options).await?
        };
        // kube compares NO_PROXY with the proxy's address, not with the cluster's.
        if let Some(own) = own {
            config.proxy_url = proxy(&config.cluster_url, own, |name| env::var(name).ok())?;
        }
        if let Some(namespace) = &self.namespace {
            config.default_namespace.clone_from(namespace);
        }
        Ok(Client::try_from(config)?)
    }
}

/// A cloud of a cluster.
pub struct Cloud {
    /// The cluster.
    pub client: Client,
    /// The cloud, as it was when the command began.
    pub object: MesosCloud,
}

impl Cloud {
    /// Finds the selected cloud.
    pub async fn find(client: &Client, selection: &Selection) -> Result<Self> {
        let clouds = Api::<MesosCloud>::default_namespaced(client.clone());
        let object = if let Some(name) = &selection.cloud {
            let cloud = clouds.get_opt(name).await?;
            let namespace = client.default_namespace();
            cloud.with_context(|| format!("namespace {namespace} has no MesosCloud {name}"))?
        } else {
            let all = clouds.list(&ListParams::default()).await?.items;
            only(all, client.default_namespace())?
        };
        Ok(Self {
            client: client.clone(),
            object,
        })
    }

    /// The leading master.
    pub fn leading_master(&self) -> Result<Leader> {
        let status = self.object.status.as_ref();
        let leader = status.and_then(|status| status.leaders.mesos.clone());
        leader.context("there is no leading Mesos master: `kubectl mesos status` shows why")
    }

    /// Sends a request to the leading Marathon, and returns its answer.
    pub async fn request_marathon(&self, method: Method, path: &str) -> Result<Value> {
        let (_forward, request) = self.marathon(method, path)?;
        request_json(request).await
    }

    /// A request to the leading Marathon, and the socket that it needs.
    pub fn marathon(&self, method: Method, path: &str) -> Result<(Forward, RequestBuilder)> {
        let status = self.object.status.as_ref();
        let leader = status.and_then(|status| status.leaders.marathon.clone());
        let leader = leader.context("there is no leading Marathon: `kubectl mesos status` shows why")?;
        let (destination, scheme) = if self.object.spec.external.is_some() {
            // A Marathon outside the cluster has no pod.
            let proxy = Destination::Selected(self.selector(Component::MarathonProxy));
            (proxy, self.proxy_scheme())
        } else {
            (Destination::Pod(leader.name), "http")
        };
        let forward = Forward::open(self.api(), destination, MARATHON_PORT)?;
        // The certificate is for the name under which users know the proxy.
        let client = forward.client().danger_accept_invalid_certs(true).build()?;
        let request = client.request(method, format!("{scheme}://marathon{path}"));
        Ok((forward, request))
    }

    /// The scheme of the URLs of Mesos' and Marathon's proxies.
    pub fn proxy_scheme(&self) -> &'static str {
        if self.object.spec.proxies.certificate.is_some() {
            "https"
        } else {
            "http"
        }
    }

    /// The objects of a kind in the cloud's namespace.
    pub fn api<K>(&self) -> Api<K>
    where
        K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>,
    {
        Api::namespaced(self.client.clone(), &self.object.namespace().unwrap_or_default())
    }

    /// Runs a program in a container, and returns its output.
    pub async fn run_in(&self, pod: &str, container: &str, program: &[&str]) -> Result<String> {
        let mut output = Vec::new();
        self.copy_output(pod, container, program, &mut output).await?;
        Ok(String::from_utf8(output)?)
    }

    /// Runs a program in a container, and copies its output while it runs.
    pub async fn copy_output(
        &self,
        pod: &str,
        container: &str,
        program: &[&str],
        to: &mut (impl AsyncWrite + Unpin),
    ) -> Result<()> {
        // Nothing is written to the input, but it closes with the connection, so the program can notice that.
        let params = AttachParams::default()
            .container(container)
            .stdin(true)
            .stderr(false);
        let mut process = self.api::<Pod>().exec(pod, program.to_vec(), &params).await?;
        let mut output = process.stdout().context("the connection has no output stream")?;
        let status = process
            .take_status()
            .context("the connection has no exit status")?;
        let (mut copied, mut status) = (pin!(copy(&mut output, to)), pin!(status));
        // When the connection is lost, only the status tells.
        let status = tokio::select! {
            copied = &mut copied => {
                copied?;
                status.await
            }
            status = &mut status => {
                if status.is_some() {
                    copied.await?;
                } else {
                    // What has arrived is still printed. Its end would never come.
                    let _ = timeout(LAST_WORDS, copied).await;
                }
                status
            }
        };
        let status = status.with_context(|| format!("the connection to {pod} was lost"))?;
        ensure!(
            status.status.as_deref() != Some("Failure"),
            "{}",
            status.message.unwrap_or_default()
        );
        Ok(())
    }

    /// Label selector for the pods of one component of this cloud.
    pub fn selector(&self, component: Component) -> String {
        let name = self.object.name_any();
        format!("{INSTANCE_LABEL}={name},{COMPONENT_LABEL}={component}")
    }
}

/// Sends a request, and returns the answer as JSON. The message of an error does not quote the URL, because it may contain a password.
pub async fn request_json(request: RequestBuilder) -> Result<Value> {
    let (status, body) = answer(request).await?;
    read_json(status, &body)
}

/// Like [`request_json`], but returns nothing if the path does not exist or access is denied.
pub async fn request_json_if_there(request: RequestBuilder) -> Result<Option<Value>> {
    let (status, body) = answer(request).await?;
    match status {
        StatusCode::NOT_FOUND | StatusCode::FORBIDDEN | StatusCode::METHOD_NOT_ALLOWED => Ok(None),
        status => read_json(status, &body).map(Some),
    }
}

async fn answer(request: RequestBuilder) -> Result<(StatusCode, String)> {
    let answered = async {
        let answer = request.timeout(TIMEOUT).send().await?;
        Ok((answer.status(), answer.text().await?))
    };
    Ok(answered.await.map_err(reqwest::Error::without_url)?)
}

fn read_json(status: StatusCode, body: &str) -> Result<Value> {
    let body = serde_json::from_str::<Value>(body);
    if status.is_success() {
        return body.context("the server is not a Marathon: its response is not JSON");
    }
    let message = body.map(|body| body["message"].as_str().unwrap_or_default().to_owned());
    bail!("{status}: {}", message.unwrap_or_default())
}

fn only(mut clouds: Vec<MesosCloud>, namespace: &str) -> Result<MesosCloud> {
    let names: Vec<_> = clouds.iter().map(ResourceExt::name_any).collect();
    match (clouds.pop(), clouds.is_empty()) {
        (Some(cloud), true) => Ok(cloud),
        (None, _) => {
            bail!("namespace {namespace} has no MesosCloud: choose another namespace with --namespace")
        }
        _ => bail!(
            "namespace {namespace} has several clouds: choose one with --cloud ({})",
            names.join(", ")
        ),
    }
}
