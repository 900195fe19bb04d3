//! MarathonApps on the cluster.

use kube::Api;
use kube::api::DeleteParams;
use mesoscloud_crds::{MarathonApp, MarathonAppStatus};
use mesoscloud_support::http::request;
use mesoscloud_support::objects::{create_object, patch_object};
use serde_json::{Value, json};

use crate::cloud::CONDITION_TIMEOUT;
use crate::cluster::ignore_not_found;
use crate::marathon::{SAMPLE_MARATHON, web_app};
use crate::wait::wait_for_object;
use crate::{Context as _, Fixture, MARATHON, Result, SAMPLE_NAME, SAMPLE_NAMESPACE, command, docker};

/// Waits until the condition is true for this reason and so many instances run; returns the status.
pub async fn wait_for(
    apps: &Api<MarathonApp>,
    name: &str,
    type_: &str,
    reason: &str,
    instances: i32,
) -> Result<MarathonAppStatus> {
    let what = format!("has {instances} instances and the condition {type_} ({reason})");
    wait_for_object(apps.clone(), name, &what, CONDITION_TIMEOUT, |app| {
        let app = app?;
        let status = app.status.clone()?;
        let is_current =
            status.observed_generation == app.metadata.generation && status.instances == instances;
        let mut conditions = status.conditions.iter();
        let holds = conditions.any(|c| c.type_ == type_ && c.status == "True" && c.reason == reason);
        (is_current && holds).then_some(status)
    })
    .await
}

/// A web app of the sample cloud with two tasks and a Service.
pub struct ServedApp {
    /// The name of the MarathonApp and of its Service.
    pub name: &'static str,
    /// Its id in Marathon.
    pub id: String,
    /// The MarathonApps of its namespace.
    pub api: Api<MarathonApp>,
}

impl ServedApp {
    /// Creates it, without waiting. It is deleted after the test.
    pub async fn create(fixture: &Fixture, name: &'static str) -> Result<Self> {
        let (id, api) = (format!("/{name}"), fixture.cluster.api(SAMPLE_NAMESPACE));
        let doomed: Api<MarathonApp> = api.clone();
        fixture.defer(async move { ignore_not_found(doomed.delete(name, &DeleteParams::default()).await) });
        let mut app = web_app(&id);
        (app["instances"], app["cpus"]) = (json!(2), json!(0.1));
        let object = json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": name},
            "spec": {"cloudRef": {"name": SAMPLE_NAME}, "service": {}, "app": app},
        });
        create_object(&api, object).await?;
        Ok(Self { name, id, api })
    }

    /// Waits until this many tasks serve behind its Service.
    pub async fn wait_until_served(&self, instances: i32) -> Result<MarathonAppStatus> {
        wait_for(&self.api, self.name, "Ready", "AppReady", instances).await?;
        wait_for(&self.api, self.name, "AddressReady", "Routed", instances).await
    }

    /// Merges this into its spec.
    pub async fn patch_spec(&self, spec: Value) -> Result {
        patch_object(&self.api, self.name, json!({"spec": spec})).await?;
        Ok(())
    }

    /// Restarts it, and waits until its former tasks have stopped.
    pub async fn restart(&self) -> Result {
        let former = SAMPLE_MARATHON.tasks(&self.id).await?;
        let path = format!("/v2/apps{}/restart?force=true", self.id);
        request("POST", MARATHON, &path, Some(&json!({})))
            .await?
            .expect(&[200])?;
        for task in &former {
            docker::wait_until_task_is_stopped(&task.id).await?;
        }
        Ok(())
    }
}

/// Kills the container of a task, without Marathon's knowledge.
pub async fn kill_task(id: &str) -> Result {
    let container = docker::task_containers(id).await?.pop().context("a container")?;
    let name = container.name.trim_start_matches('/');
    command::run("docker", &["kill", name], "").await.map(drop)
}
