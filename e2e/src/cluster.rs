//! The kind cluster that the tests run on.

use std::time::Duration;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::{Namespace, Node, Pod};
use kube::api::{DeleteParams, ListParams, PostParams};
use kube::config::{Config, KubeConfigOptions, Kubeconfig};
use kube::{Api, Client, Resource, ResourceExt};
use serde_json::json;

use crate::wait::wait_for_object;
use crate::{CONTEXT, Context as _, Result, node};

/// Label of the namespaces that tests create.
const TEST_LABEL: &str = "mesoscloud.io/e2e";
/// Time for a namespace to be deleted, even on a busy machine.
const NAMESPACE_TIMEOUT: Duration = Duration::from_secs(180);

/// The kind cluster.
#[derive(Clone)]
pub struct Cluster {
    /// Client with administrator permissions.
    pub client: Client,
}

impl Cluster {
    /// Connects to it.
    pub async fn connect() -> Result<Self> {
        let options = KubeConfigOptions {
            context: Some(CONTEXT.to_owned()),
            ..KubeConfigOptions::default()
        };
        let config = Config::from_kubeconfig(&options)
            .await
            .context("is the cluster up? `make up` raises it")?;
        Self::with_config(config)
    }

    /// Connects to another cluster of the testbed, whose kubeconfig is this file.
    pub async fn connect_to(kubeconfig: &str) -> Result<Self> {
        let kubeconfig = Kubeconfig::read_from(kubeconfig)?;
        Self::with_config(Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await?)
    }

    fn with_config(mut config: Config) -> Result<Self> {
        // Its API server is on this machine, which no proxy reaches.
        config.proxy_url = None;
        Ok(Self {
            client: Client::try_from(config)?,
        })
    }

    /// The objects of a kind in a namespace.
    pub fn api<K>(&self, namespace: &str) -> Api<K>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        Api::namespaced(self.client.clone(), namespace)
    }

    /// Creates a namespace for a test. It enforces this Pod Security Standard.
    pub async fn create_namespace(&self, name: &str, standard: &str) -> Result {
        let namespace = serde_json::from_value(json!({
            "apiVersion": "v1", "kind": "Namespace",
            "metadata": {"name": name, "labels": {
                TEST_LABEL: "true", "pod-security.kubernetes.io/enforce": standard
            }}
        }))?;
        Api::<Namespace>::all(self.client.clone())
            .create(&PostParams::default(), &namespace)
            .await?;
        Ok(())
    }

    /// Deletes a namespace and waits until it is gone with everything in it.
    pub async fn delete_namespace(&self, name: &str) -> Result {
        let namespaces = Api::<Namespace>::all(self.client.clone());
        ignore_not_found(namespaces.delete(name, &DeleteParams::default()).await)?;
        // With pods in it, a namespace stays as long as the slowest of them might take to end, though all have ended.
        let (pods, at_once) = (self.api::<Pod>(name), DeleteParams::default().grace_period(0));
        pods.delete_collection(&at_once, &ListParams::default()).await?;
        wait_for_object(namespaces, name, "is gone", NAMESPACE_TIMEOUT, |namespace| {
            namespace.is_none().then_some(())
        })
        .await
    }

    /// Names of the namespaces that tests created and that still exist.
    pub async fn test_namespaces(&self) -> Result<Vec<String>> {
        let list = Api::<Namespace>::all(self.client.clone())
            .list(&ListParams::default().labels(TEST_LABEL))
            .await?;
        Ok(list.iter().map(ResourceExt::name_any).collect())
    }

    /// The only node.
    pub async fn node(&self) -> Result<Node> {
        Ok(Api::all(self.client.clone()).get(node::NAME).await?)
    }

    /// Address of the only node, which the machine reaches through Docker's network.
    pub async fn node_address(&self) -> Result<String> {
        self.address_of_node(node::NAME).await
    }

    /// Address of the node with this name.
    pub async fn address_of_node(&self, name: &str) -> Result<String> {
        let node = Api::<Node>::all(self.client.clone()).get(name).await?;
        let addresses = node.status.and_then(|s| s.addresses).unwrap_or_default();
        let internal = addresses.into_iter().find(|a| a.type_ == "InternalIP");
        Ok(internal.context("the node has no address")?.address)
    }

    /// Allows or forbids that new pods are scheduled. While it is forbidden, a deleted member stays down.
    pub async fn set_schedulable(&self, schedulable: bool) -> Result {
        let nodes = Api::<Node>::all(self.client.clone());
        if schedulable {
            nodes.uncordon(node::NAME).await?;
        } else {
            nodes.cordon(node::NAME).await?;
        }
        Ok(())
    }
}

/// Turns the error that an object does not exist into a success, for deletions.
pub fn ignore_not_found<T>(result: Result<T, kube::Error>) -> Result {
    match result {
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
        Err(error) => Err(error.into()),
        Ok(_) => Ok(()),
    }
}
