//! Runs a test with a [`Fixture`], keeps diagnostics if it fails, and always cleans up.

use std::cell::RefCell;
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::time::{Duration, Instant};

use futures::FutureExt as _;
use futures::future::LocalBoxFuture;
use kube::ResourceExt as _;
use kube::api::ListParams;
use mesoscloud_crds::MesosCloud;
use serde_json::Value;

use crate::cloud::small_spec;
use crate::wait::eventually;
use crate::{CONTEXT, Cloud, Cluster, Error, Result, SAMPLE_NAME, SAMPLE_NAMESPACE};
use crate::{command, diagnostics, operator};

/// A test that takes longer fails.
pub const TEST_TIMEOUT: Duration = Duration::from_secs(1500);

/// The environment of a test.
pub struct Fixture {
    /// Name of the test. Its namespaces and its folder of diagnostics are named after it.
    pub name: String,
    /// The kind cluster.
    pub cluster: Cluster,
    deferred: RefCell<Vec<LocalBoxFuture<'static, Result>>>,
}

/// Runs the steps of a test.
pub fn test(name: &str, steps: impl AsyncFnOnce(&Fixture) -> Result) -> Result {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?;
    runtime.block_on(async {
        let fixture = Fixture {
            name: name.to_owned(),
            cluster: Cluster::connect().await?,
            deferred: RefCell::default(),
        };
        fixture.remove_leftovers().await?;
        let started = Instant::now();
        let steps = tokio::time::timeout(TEST_TIMEOUT, steps(&fixture));
        // The deferred actions must also run after a failed assertion.
        let outcome = AssertUnwindSafe(steps).catch_unwind().await;
        diagnostics::record_duration(name, started.elapsed());
        if !matches!(outcome, Ok(Ok(Ok(())))) {
            diagnostics::collect(&fixture).await;
        }
        let cleaned_up = fixture.run_deferred().await;
        match outcome {
            Ok(Ok(result)) => result.and(cleaned_up),
            Ok(Err(_)) => Err(Error::new(format!("it did not end within {TEST_TIMEOUT:?}"))),
            Err(panic) => std::panic::resume_unwind(panic),
        }
    })
}

impl Fixture {
    /// Runs `action` after the test, also when the test has failed. The last deferred action runs first.
    pub fn defer(&self, action: impl Future<Output = Result> + 'static) {
        self.deferred.borrow_mut().push(action.boxed_local());
    }

    /// Patches the cloud's spec after the test, and waits until the cloud has settled. The patch reverts what the test changes.
    pub fn defer_patch(&self, cloud: &Cloud, patch: Value) {
        let cloud = cloud.clone();
        self.defer(async move {
            cloud.patch_spec(&patch).await?;
            cloud.wait_until_settled().await.map(drop)
        });
    }

    /// Waits until the sample cloud has settled, and returns it. Creates it if there is none.
    pub async fn sample_cloud(&self) -> Result<Cloud> {
        let cloud = Cloud::new(&self.cluster, SAMPLE_NAMESPACE, SAMPLE_NAME);
        if cloud.api().get_opt(SAMPLE_NAME).await?.is_none() {
            let sample = Path::new(env!("CARGO_MANIFEST_DIR")).join("../manifests/kind.yaml");
            let apply = ["--context", CONTEXT, "apply", "-f", &sample.to_string_lossy()];
            command::run("kubectl", &apply, "").await?;
        }
        cloud.wait_until_settled().await?;
        Ok(cloud)
    }

    /// Creates a namespace for this test, in which slaves may run. It is deleted after the test.
    pub async fn create_namespace(&self) -> Result<String> {
        self.create_namespace_enforcing("privileged").await
    }

    /// Creates a cloud with a [`small_spec`] in a namespace for this test, without waiting for it.
    pub async fn create_small_cloud(&self, name: &str, changes: Value) -> Result<Cloud> {
        let cloud = Cloud::new(&self.cluster, &self.create_namespace().await?, name);
        cloud.create(&small_spec(changes)).await?;
        Ok(cloud)
    }

    /// Like [`Self::create_small_cloud`], but also waits until the cloud has settled.
    pub async fn run_small_cloud(&self, name: &str, changes: Value) -> Result<Cloud> {
        let cloud = self.create_small_cloud(name, changes).await?;
        cloud.wait_until_settled().await?;
        Ok(cloud)
    }

    /// Creates a namespace for this test that enforces this Pod Security Standard. It is deleted after the test.
    pub async fn create_namespace_enforcing(&self, standard: &str) -> Result<String> {
        let name = format!("e2e-{}", self.name.replace('_', "-"));
        self.cluster.create_namespace(&name, standard).await?;
        let (cluster, doomed) = (self.cluster.clone(), name.clone());
        self.defer(async move { delete_with_clouds(&cluster, &doomed).await });
        Ok(name)
    }

    /// Cleans up after an earlier test that was interrupted before it could do so itself.
    async fn remove_leftovers(&self) -> Result {
        self.cluster.set_schedulable(true).await?;
        operator::scale(&self.cluster, operator::REPLICAS).await?;
        for namespace in self.cluster.test_namespaces().await? {
            delete_with_clouds(&self.cluster, &namespace).await?;
        }
        Ok(())
    }

    async fn run_deferred(&self) -> Result {
        let mut outcome = Ok(());
        loop {
            let next = self.deferred.borrow_mut().pop();
            let Some(action) = next else { return outcome };
            if let Err(error) = action.await {
                println!("{}: clean-up failed: {error:?}", self.name);
                outcome = Err(error);
            }
        }
    }
}

/// Deletes a namespace after its clouds, whose slaves need time to remove their tasks.
async fn delete_with_clouds(cluster: &Cluster, namespace: &str) -> Result {
    // Some tests have clouds that the Rust types cannot read, so only their names are asked for.
    let clouds = cluster.api::<MesosCloud>(namespace);
    for cloud in clouds.list_metadata(&ListParams::default()).await? {
        let cloud = Cloud::new(cluster, namespace, &cloud.name_any());
        cloud.delete_object().await?;
        eventually("its slaves have ended", async || {
            let left = cloud.pods(Some("slave")).await?.len();
            Ok((left == 0).then_some(()).ok_or(format!("{left} are left")))
        })
        .await?;
    }
    cluster.delete_namespace(namespace).await
}
