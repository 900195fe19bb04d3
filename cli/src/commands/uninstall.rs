//! Uninstalls the operator. Clouds keep running without it, unless they are deleted too.

use std::time::Duration;

use anyhow::{Result, bail};
use clap::Args;
use k8s_openapi::api::admissionregistration::v1::{
    ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
};
use k8s_openapi::api::core::v1::{Namespace, Pod};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{DeleteParams, ListParams};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::cloud::names::SELECTOR;
use mesoscloud_crds::{DEFINITION_POLICY, FORMER_DEFINITION_POLICY, MesosCloud};
use tokio::time::{Instant, sleep};

use crate::install::checks;
use crate::install::clouds::{clouds, count, names};
use crate::install::error::{api_error, ignore_missing};
use crate::install::manifests::NAMESPACE;
use crate::install::others::others;
use crate::install::removal::{END_TIMEOUT, remove_others, wait_for_end};
use crate::output::text::{described, escaped};

/// Interval at which the command checks whether something is gone.
const INTERVAL: Duration = Duration::from_secs(1);

/// What is uninstalled.
#[derive(Debug, Args)]
pub struct Uninstall {
    /// Also deletes every cloud in the cluster, and the MesosCloud and MarathonApp CRDs. Without COUNT, prints the number of clouds and
    /// changes nothing. To confirm, repeat the command with that number.
    #[arg(long, value_name = "COUNT", num_args = 0..=1, require_equals = true)]
    #[expect(
        clippy::option_option,
        reason = "clap's way to say that the value can be left out"
    )]
    delete_clouds: Option<Option<usize>>,
}

impl Uninstall {
    /// Uninstalls the operator, also if it is partly uninstalled already.
    pub async fn run(&self, client: &Client) -> Result<()> {
        checks::no_other_installer(client).await?;
        let clouds = clouds(client).await?;
        if let Some(agreed) = self.delete_clouds {
            if !clouds.is_empty() && agreed != Some(clouds.len()) {
                bail!(
                    "this would delete {}, including everything that runs there: {}. To confirm, repeat the command with --delete-clouds={}",
                    count(clouds.len()),
                    names(&clouds),
                    clouds.len()
                );
            }
            end_clouds(client, &clouds).await?;
        }
        let removed = remove_others(client, &[]).await?;
        let had_namespace = delete_namespace(client).await?;
        if self.delete_clouds.is_some() {
            delete_definitions(client).await?;
            println!(
                "the operator is uninstalled, and {} deleted. Their volumes are kept: `kubectl get pvc -A` lists them",
                count(clouds.len())
            );
            return Ok(());
        }
        let what = if removed > 0 || had_namespace {
            "the operator is uninstalled"
        } else {
            "no operator is installed"
        };
        if clouds.is_empty() {
            println!("{what}");
        } else {
            println!(
                "{what}. {} and the MesosCloud CRD remain: no members are replaced until you install the operator again",
                count(clouds.len())
            );
        }
        Ok(())
    }
}

/// Deletes the clouds while an operator still runs, which cleans up their nodes.
async fn end_clouds(client: &Client, clouds: &[MesosCloud]) -> Result<()> {
    for cloud in clouds {
        let namespace = cloud.namespace().unwrap_or_default();
        let clouds = Api::<MesosCloud>::namespaced(client.clone(), &namespace);
        ignore_missing(clouds.delete(&cloud.name_any(), &DeleteParams::default()).await)?;
    }
    let pods = Api::<Pod>::all(client.clone());
    let selected = ListParams::default().labels(SELECTOR);
    let end = Instant::now() + END_TIMEOUT;
    while let Some(pod) = pods.list(&selected).await.map_err(api_error)?.items.first() {
        if Instant::now() > end {
            bail!(
                "timed out waiting for pod {} in {} to terminate: `kubectl describe pod` shows why. Repeat this command afterwards",
                pod.name_any(),
                pod.namespace().unwrap_or_default()
            );
        }
        sleep(INTERVAL).await;
    }
    Ok(())
}

/// Deletes the operator's namespace, and waits until it is gone. Returns whether it was. It stays if anything else is in it.
async fn delete_namespace(client: &Client) -> Result<bool> {
    let namespaces = Api::<Namespace>::all(client.clone());
    if namespaces.get_opt(NAMESPACE).await.map_err(api_error)?.is_none() {
        return Ok(false);
    }
    let reason = match others(client).await {
        Ok(others) if others.is_empty() => None,
        Ok(others) => Some(format!("it contains other objects: {}", others.join(", "))),
        Err(error) => Some(format!(
            "its contents cannot be listed: {}",
            escaped(&described(&error))
        )),
    };
    if let Some(reason) = reason {
        println!("namespace {NAMESPACE} was not deleted, because {reason}");
        return Ok(false);
    }
    ignore_missing(namespaces.delete(NAMESPACE, &DeleteParams::default()).await)?;
    wait_for_end(client).await?;
    Ok(true)
}

/// Deletes the definitions, and first the policies that have the API server refuse that.
async fn delete_definitions(client: &Client) -> Result<()> {
    let params = DeleteParams::default();
    for name in [DEFINITION_POLICY, FORMER_DEFINITION_POLICY] {
        let bindings = Api::<ValidatingAdmissionPolicyBinding>::all(client.clone());
        ignore_missing(bindings.delete(name, &params).await)?;
        let policies = Api::<ValidatingAdmissionPolicy>::all(client.clone());
        ignore_missing(policies.delete(name, &params).await)?;
    }
    let definitions = Api::<CustomResourceDefinition>::all(client.clone());
    for definition in [mesoscloud_crds::app_definition(), mesoscloud_crds::definition()] {
        let name = definition.name_any();
        let end = Instant::now() + END_TIMEOUT;
        // The API server enforces a policy for some moments longer, and then deletes the objects first.
        while definitions.get_opt(&name).await.map_err(api_error)?.is_some() {
            let accepted = ignore_missing(definitions.delete(&name, &params).await);
            if Instant::now() > end {
                accepted?;
                bail!(
                    "timed out waiting for CRD {name} to be deleted: `kubectl describe crd {name}` shows why"
                );
            }
            sleep(INTERVAL).await;
        }
    }
    Ok(())
}
