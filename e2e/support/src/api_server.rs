//! A real Kubernetes API server without kubelets. `MESOSCLOUD_KUBERNETES` chooses its version, such as 1.30.

use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Weak};

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{ApiResource, DynamicObject, Patch, PatchParams};
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::runtime::wait::{Condition as _, conditions};
use kube::{Api, Client, Config, ResourceExt as _};
use tempfile::TempDir;
use tokio::sync::Mutex;

use crate::manifests::documents;
use crate::port::free_port;
use crate::testbed;
use crate::wait::{seconds, wait_for_object};

/// An API server with its etcd. Both end when this is dropped.
pub struct ApiServer {
    process: Child,
    directory: TempDir,
}

impl ApiServer {
    /// Starts one that has only Kubernetes' own objects.
    pub fn start_empty() -> Self {
        let directory = TempDir::new().unwrap();
        let mut process = Command::new(testbed::script("apiserver"))
            .args(["run".as_ref(), directory.path()])
            .args([(); 3].map(|()| free_port().to_string()))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let ready = BufReader::new(process.stdout.take().unwrap()).lines().next();
        assert_eq!(ready.expect("the API server starts").unwrap(), "READY");
        Self { process, directory }
    }

    /// Starts one that has this project's CRDs.
    pub async fn start() -> Self {
        let server = Self::start_empty();
        let client = server.client().await;
        for definition in [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()] {
            install(&client, &definition).await;
        }
        server
    }

    /// The API server of all tests in this process, and an administrator's client. It starts with the first test and ends with the
    /// last, so each test keeps to its own namespaces.
    pub async fn shared() -> (Arc<Self>, Client) {
        static SHARED: Mutex<Weak<ApiServer>> = Mutex::const_new(Weak::new());
        let mut shared = SHARED.lock().await;
        let server = match shared.upgrade() {
            Some(server) => server,
            None => Arc::new(Self::start().await),
        };
        *shared = Arc::downgrade(&server);
        let client = server.client().await;
        (server, client)
    }

    /// One of the files that `e2e/testbed/apiserver` writes.
    pub fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// An administrator's kubeconfig.
    pub fn kubeconfig(&self) -> PathBuf {
        self.file("kubeconfig")
    }

    /// The configuration of an administrator's client.
    pub async fn config(&self) -> Config {
        let kubeconfig = Kubeconfig::read_from(self.kubeconfig()).unwrap();
        Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default())
            .await
            .unwrap()
    }

    /// An administrator's client.
    pub async fn client(&self) -> Client {
        Client::try_from(self.config().await).unwrap()
    }
}

impl Drop for ApiServer {
    fn drop(&mut self) {
        // When its input closes, the script ends the servers that it started.
        drop(self.process.stdin.take());
        let _ = self.process.wait();
    }
}

/// Installs or replaces a CRD, and waits until it is established.
pub async fn install(client: &Client, definition: &CustomResourceDefinition) {
    let definitions = Api::<CustomResourceDefinition>::all(client.clone());
    let (name, params) = (definition.name_any(), PatchParams::apply("test"));
    let applied = definitions.patch(&name, &params, &Patch::Apply(definition)).await;
    applied.unwrap_or_else(|error| panic!("the API server refuses {name}: {error}"));
    let established = wait_for_object(definitions, &name, "is established", seconds(120), |state| {
        let is_established = conditions::is_crd_established().matches_object(state);
        is_established.then_some(())
    });
    established.await.unwrap();
}

/// The objects of a YAML manifest.
pub fn manifest_objects(manifest: &str) -> impl Iterator<Item = DynamicObject> {
    documents(manifest).into_iter()
}

/// The API for objects of the same kind and namespace as this one.
pub fn api(client: &Client, object: &DynamicObject) -> Api<DynamicObject> {
    let kind = object.types.as_ref().unwrap().try_into().unwrap();
    let resource = ApiResource::from_gvk(&kind);
    match object.namespace() {
        Some(namespace) => Api::namespaced_with(client.clone(), &namespace, &resource),
        None => Api::all_with(client.clone(), &resource),
    }
}
