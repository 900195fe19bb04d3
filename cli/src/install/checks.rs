//! What stands in the way of installing or uninstalling the operator, found before anything is changed.

use anyhow::{Context as _, Result, bail, ensure};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::apimachinery::pkg::version::Info;
use kube::api::{DynamicObject, ListParams, Patch, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::cloud::names::OPERATOR_SELECTOR;

use super::error::api_error;
use super::manifests::{FIELD_MANAGER, NAMESPACE, api, kind};

/// The oldest minor version of Kubernetes 1 that can protect clouds by a ValidatingAdmissionPolicy.
pub const OLDEST: u32 = 30;

/// Makes sure that the cluster is new enough.
pub async fn version(client: &Client) -> Result<()> {
    let version = client
        .apiserver_version()
        .await
        .context("the cluster does not respond")?;
    ensure!(
        is_supported(&version),
        "this cluster runs Kubernetes {}.{}, but the operator needs 1.{OLDEST} or newer: upgrade the cluster first",
        version.major,
        version.minor
    );
    Ok(())
}

/// Whether the operator supports this version of Kubernetes.
pub fn is_supported(version: &Info) -> bool {
    // Some providers have `30+`.
    let minor = version.minor.trim_end_matches('+').parse::<u32>();
    version.major != "1" || minor.is_ok_and(|minor| minor >= OLDEST)
}

/// Makes sure that no other tool has installed the operator, and would undo what is changed here.
pub async fn no_other_installer(client: &Client) -> Result<()> {
    let deployments = Api::<Deployment>::all(client.clone());
    let selected = ListParams::default().labels(OPERATOR_SELECTOR);
    for deployment in deployments.list(&selected).await.map_err(api_error)? {
        if let Some(other) = installer(&deployment) {
            bail!("{other}");
        }
    }
    Ok(())
}

/// The tool that has installed an operator, if that was neither `kubectl mesos` nor kubectl, with advice.
fn installer(deployment: &Deployment) -> Option<String> {
    let namespace = deployment.namespace().unwrap_or_default();
    let label = |name: &str| deployment.labels().get(name);
    let annotation = |name: &str| deployment.annotations().get(name);
    let (tool, name) = if let Some(release) = label("helm.toolkit.fluxcd.io/name") {
        ("Flux's HelmRelease", release.as_str())
    } else if let Some(name) = label("kustomize.toolkit.fluxcd.io/name") {
        ("Flux's Kustomization", name.as_str())
    } else if let Some(application) = annotation("argocd.argoproj.io/tracking-id") {
        (
            "Argo CD's Application",
            application.split(':').next().unwrap_or_default(),
        )
    } else if let Some(release) = annotation("meta.helm.sh/release-name") {
        return Some(format!(
            "the operator was installed with Helm: use `helm upgrade {release}` or `helm uninstall {release}`, with `-n {namespace}`"
        ));
    } else {
        return (namespace != NAMESPACE)
            .then(|| format!("an operator is already running in namespace {namespace}: uninstall it first; its clouds keep running"));
    };
    Some(format!(
        "the operator is managed by {tool} {name}: change it in that repository"
    ))
}

/// Makes sure that the watched namespace can be watched.
pub async fn watched_namespace(client: &Client, name: &str) -> Result<()> {
    ensure!(
        name != NAMESPACE,
        "the operator cannot manage clouds in its own namespace: users there could use its permissions"
    );
    let namespaces = Api::<Namespace>::all(client.clone());
    ensure!(
        namespaces.get_opt(name).await.map_err(api_error)?.is_some(),
        "namespace {name} does not exist: run `kubectl create namespace {name}`, then install the operator"
    );
    Ok(())
}

/// Makes sure that this account can install what is not in a namespace. Bindings need their roles first.
pub async fn permissions(client: &Client, objects: &[DynamicObject]) -> Result<()> {
    let params = PatchParams {
        dry_run: true,
        ..PatchParams::apply(FIELD_MANAGER).force()
    };
    let is_tried =
        |object: &&DynamicObject| object.namespace().is_none() && kind(object) != "ClusterRoleBinding";
    for object in objects.iter().filter(is_tried) {
        let objects = api(client, object)?;
        let patch = Patch::Apply(object);
        if let Err(error) = objects.patch(&object.name_any(), &params, &patch).await {
            let reason = api_error(error).to_string();
            // Further lines list every permission that the account lacks.
            let reason = reason.lines().next().unwrap_or_default().trim_end_matches(':');
            bail!(
                "nothing was installed, because this account lacks some of the permissions; ask a cluster administrator to install the \
                 operator: {reason}"
            );
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn another_installer_is_named() {
        let none = json!({});
        let kustomization = json!({"kustomize.toolkit.fluxcd.io/name": "base"});
        let flux_release = json!({"helm.toolkit.fluxcd.io/name": "base"});
        let release = json!({"meta.helm.sh/release-name": "mesos"});
        let application = json!({"argocd.argoproj.io/tracking-id": "estate:apps/Deployment:x/y"});
        for (namespace, labels, annotations, expected) in [
            (NAMESPACE, &none, &none, None),
            ("tools", &none, &none, Some("namespace tools")),
            (NAMESPACE, &none, &release, Some("`helm uninstall mesos`")),
            (NAMESPACE, &kustomization, &none, Some("Kustomization base:")),
            (NAMESPACE, &flux_release, &release, Some("HelmRelease base:")),
            (NAMESPACE, &none, &application, Some("Application estate:")),
        ] {
            let metadata = json!({"namespace": namespace, "labels": labels, "annotations": annotations});
            let deployment = serde_json::from_value(json!({"metadata": metadata})).unwrap();
            let installer = installer(&deployment);
            match expected {
                Some(expected) => assert!(installer.as_ref().unwrap().contains(expected), "{installer:?}"),
                None => assert_eq!(installer, None),
            }
        }
    }
}
