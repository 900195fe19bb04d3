//! Installs the operator.

use std::io::{Write as _, stdout};
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use clap::Args;
use futures::StreamExt as _;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use kube::runtime::wait::{await_condition, conditions};
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::cloud::names::OPERATOR_SELECTOR;
use tokio::time::timeout;

use crate::install::checks;
use crate::install::error::{api_error, ignore_missing};
use crate::install::installed::{Installed, no_newer_definition, remove_empty_setting};
use crate::install::manifests::{self, FIELD_MANAGER, NAME, NAMESPACE, api};
use crate::install::removal::{END_TIMEOUT, remove_others, wait_for_end};
use crate::output::yaml;

/// The image that this release was published with, if it was.
const IMAGE: Option<&str> = option_env!("MESOSCLOUD_IMAGE");
/// Longest wait until the operator runs. On a slow line its image takes a minute.
const START_TIMEOUT: Duration = Duration::from_secs(300);

/// What is installed.
#[derive(Debug, Args)]
pub struct Install {
    /// The operator's image, such as registry.example/mesoscloud-operator:0.2.0.
    #[arg(long, value_parser = image)]
    image: Option<String>,
    /// Restricts the operator to the clouds in this namespace, with no permissions in others. An upgrade keeps this setting; '' means all
    /// namespaces.
    #[arg(long)]
    watch_namespace: Option<String>,
    /// Prints the manifests, for example to commit them to Git, and installs nothing.
    #[arg(long)]
    print: bool,
}

/// An image's address, which no YAML takes for anything else.
fn image(text: &str) -> Result<String> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-/:@".contains(c);
    ensure!(
        text.starts_with(|c: char| c.is_ascii_alphanumeric()) && text.chars().all(is_allowed),
        "expected an image such as registry.example/mesoscloud-operator:0.2.0"
    );
    Ok(text.to_owned())
}

impl Install {
    /// Installs the operator, or another release in its place, and waits until it runs. Changes nothing if the cluster, the account or an
    /// existing operator does not allow it.
    pub async fn run(&self, client: impl Future<Output = Result<Client>>) -> Result<()> {
        let image = self.image.as_deref().or(IMAGE).context(
            "this binary was built from source, so no registry has a matching operator image: build and push the image, and pass it with \
             --image",
        )?;
        let watched = self.watch_namespace.as_deref().filter(|name| !name.is_empty());
        let mut objects = manifests::objects(image, watched)?;
        if self.print {
            let yaml = objects.iter();
            let yaml = yaml.map(|object| Ok(yaml::document(&serde_json::to_value(object)?)));
            stdout().write_all(yaml.collect::<Result<String>>()?.as_bytes())?;
            return Ok(());
        }
        let client = client.await?;
        checks::version(&client).await?;
        checks::permissions(&client, &objects).await?;
        checks::no_other_installer(&client).await?;
        no_newer_definition(&client).await?;
        wait_for_end(&client).await?;
        let installed = Installed::find(&client).await?;
        let kept = installed.as_ref().and_then(Installed::watched);
        let watched = match self.watch_namespace {
            Some(_) => watched,
            None => kept,
        };
        if let Some(watched) = watched {
            checks::watched_namespace(&client, watched).await?;
            objects = manifests::objects(image, Some(watched))?;
        }
        if let Some(installed) = &installed {
            if let Some(watched) = watched {
                installed.keeps_clouds(&client, watched).await?;
            }
            installed.keep_settings(&mut objects);
        }

        let params = PatchParams::apply(FIELD_MANAGER).force();
        for object in &objects {
            let (name, objects) = (object.name_any(), api(&client, object)?);
            let applied = objects.patch(&name, &params, &Patch::Apply(object)).await;
            let applied = applied.map_err(api_error);
            applied.with_context(|| format!("{name} cannot be installed"))?;
        }
        remove_empty_setting(&client).await?;
        remove_others(&client, &objects).await?;
        wait_until_established(&client).await?;
        retry_stuck(&client, image).await?;
        wait_until_running(&client, image).await?;
        let whose = watched.map(|name| format!(" for the clouds in namespace {name}"));
        println!(
            "the operator is running{}. To create a cloud, `kubectl apply -f` a MesosCloud, then run `kubectl mesos status --watch`",
            whose.unwrap_or_default()
        );
        Ok(())
    }
}

/// Waits until clouds can be created.
async fn wait_until_established(client: &Client) -> Result<()> {
    for definition in [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()] {
        let definitions = Api::<CustomResourceDefinition>::all(client.clone());
        let name = definition.name_any();
        let established = await_condition(definitions, &name, conditions::is_crd_established());
        let established = timeout(END_TIMEOUT, established).await;
        established
            .with_context(|| format!("timed out waiting for the API server to accept CRD {name}"))??;
    }
    Ok(())
}

/// Deletes pods that cannot start with this image, because Kubernetes waits for minutes before it tries again, and the image may just have been
/// pushed.
async fn retry_stuck(client: &Client, image: &str) -> Result<()> {
    let pods = Api::<Pod>::namespaced(client.clone(), NAMESPACE);
    for pod in pods.list(&ListParams::default()).await.map_err(api_error)? {
        if problem(&pod, image).is_some() {
            ignore_missing(pods.delete(&pod.name_any(), &DeleteParams::default()).await)?;
        }
    }
    Ok(())
}

async fn wait_until_running(client: &Client, image: &str) -> Result<()> {
    let deployments = Api::<Deployment>::namespaced(client.clone(), NAMESPACE);
    let running = timeout(START_TIMEOUT, await_condition(deployments, NAME, is_rolled_out));
    tokio::select! {
        running = running => {
            let advice = || format!("the operator is installed, but is not running: `kubectl describe pods -n {NAMESPACE}` shows why");
            running.with_context(advice)??;
            Ok(())
        }
        problem = pod_problem(client, image) => bail!("the operator is installed, but its image does not start: {problem}"),
    }
}

fn is_rolled_out(deployment: Option<&Deployment>) -> bool {
    let Some((deployment, status)) = deployment.and_then(|found| Some((found, found.status.as_ref()?)))
    else {
        return false;
    };
    let desired = deployment.spec.as_ref().and_then(|spec| spec.replicas);
    let desired = desired.unwrap_or(1);
    status.observed_generation == deployment.metadata.generation
        && status.updated_replicas.unwrap_or_default() >= desired
        && status.available_replicas.unwrap_or_default() >= desired
}

/// Completes when a pod with this image cannot start, and says why.
async fn pod_problem(client: &Client, image: &str) -> String {
    let pods = Api::<Pod>::namespaced(client.clone(), NAMESPACE);
    let selected = watcher::Config::default().labels(OPERATOR_SELECTOR);
    let mut pods = pin!(watcher(pods, selected).default_backoff().applied_objects());
    while let Some(pod) = pods.next().await {
        if let Some(problem) = pod.ok().and_then(|pod| problem(&pod, image)) {
            return problem;
        }
    }
    std::future::pending().await
}

/// The lasting reason why a pod cannot start, if there is one. Pods of an earlier release may have had another image.
fn problem(pod: &Pod, image: &str) -> Option<String> {
    let mut containers = pod.spec.as_ref()?.containers.iter();
    let is_ours = containers.any(|container| container.image.as_deref() == Some(image));
    let container = pod.status.as_ref()?.container_statuses.as_ref()?.first()?;
    let waiting = container.state.as_ref()?.waiting.as_ref()?;
    let reason = waiting.reason.as_deref()?;
    let is_lasting = ["ImagePullBackOff", "InvalidImageName", "CrashLoopBackOff"].contains(&reason);
    let message = waiting.message.as_deref().unwrap_or_default();
    (is_ours && is_lasting).then(|| format!("{reason}: {message}"))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn the_operator_is_rolled_out_when_all_pods_have_this_release() {
        let deployment = |status: Value| {
            let deployment = json!({
                "metadata": {"generation": 2}, "spec": {"replicas": 2, "selector": {}, "template": {}}, "status": status,
            });
            serde_json::from_value::<Deployment>(deployment).unwrap()
        };
        let status = |generation, updated, available| json!({"observedGeneration": generation, "updatedReplicas": updated, "availableReplicas": available});
        for (status, expected) in [
            (status(2, 2, 2), true),
            (status(1, 2, 2), false),
            (status(2, 1, 2), false),
            (status(2, 2, 1), false),
            (json!({}), false),
        ] {
            let deployment = deployment(status.clone());
            assert_eq!(is_rolled_out(Some(&deployment)), expected, "{status}");
        }
        assert!(!is_rolled_out(None));
    }

    #[test]
    fn a_missing_image_is_reported() {
        let pod = |reason: &str, image: &str| {
            let waiting = json!({"reason": reason, "message": "not found"});
            let container = json!({
                "name": "operator", "image": "", "imageID": "", "ready": false, "restartCount": 0, "state": {"waiting": waiting},
            });
            let spec = json!({"containers": [{"name": "operator", "image": image}]});
            serde_json::from_value::<Pod>(json!({"spec": spec, "status": {"containerStatuses": [container]}}))
                .unwrap()
        };
        let missing = "ImagePullBackOff: not found";
        for (reason, image, expected) in [
            ("ImagePullBackOff", "operator:2", Some(missing)),
            ("ContainerCreating", "operator:2", None),
            ("ImagePullBackOff", "operator:1", None),
        ] {
            assert_eq!(problem(&pod(reason, image), "operator:2").as_deref(), expected);
        }
    }
}
