//! Whether an operator looks after the clouds of a namespace, and whether it finds them.

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt};
use mesoscloud_common::cloud::names::OPERATOR_SELECTOR;
use serde_json::json;
use tokio::join;

use crate::inspect::answer::answer;
use crate::inspect::finding::Finding;
use crate::install::installed::{Installed, lost_fields};

/// Most fields that a line names.
const NAMED: usize = 5;

/// The operator and the definitions of its objects.
pub async fn check(client: &Client, namespace: &str) -> Vec<Finding> {
    let deployments = Api::<Deployment>::all(client.clone());
    let definitions = Api::<CustomResourceDefinition>::all(client.clone());
    let selected = ListParams::default().labels(OPERATOR_SELECTOR);
    let ours = [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()];
    let [cloud, app] = ours.each_ref().map(ResourceExt::name_any);
    let (deployments, cloud, app) = join!(
        answer(deployments.list(&selected)),
        answer(definitions.get_opt(&cloud)),
        answer(definitions.get_opt(&app)),
    );
    let mut findings = match &deployments {
        Ok(found) if found.items.is_empty() => vec![Finding::Doubt(
            "no operator is installed: nobody creates clouds, or replaces members of those that run"
                .to_owned(),
            "`kubectl mesos install` installs it".to_owned(),
        )],
        Ok(found) => found
            .iter()
            .map(|deployment| operator(deployment, namespace))
            .collect(),
        Err(why) => vec![Finding::unknown("whether an operator is installed", why)],
    };
    let is_installed = deployments.is_ok_and(|found| !found.items.is_empty());
    for (ours, installed) in ours.iter().zip([cloud, app]) {
        let kind = &ours.spec.names.kind;
        match installed {
            // It comes with the operator.
            Ok(None) if !is_installed => {}
            Ok(installed) => findings.push(definition(ours, installed.as_ref())),
            Err(why) => findings.push(Finding::unknown(
                &format!("whether the definition of {kind} is that of this release"),
                &why,
            )),
        }
    }
    findings
}

fn operator(deployment: &Deployment, namespace: &str) -> Finding {
    let (installed, own) = (
        Installed::from(deployment),
        deployment.namespace().unwrap_or_default(),
    );
    let status = deployment.status.as_ref();
    let available = status.and_then(|status| status.available_replicas);
    if available.unwrap_or_default() == 0 {
        return Finding::Bad(
            format!("the operator in namespace {own} does not run"),
            format!("`kubectl describe deployments,pods -n {own}` shows why"),
        );
    }
    match installed.watched() {
        Some(watched) if watched != namespace => Finding::Bad(
            format!("the operator only looks after the clouds of namespace {watched}, not {namespace}"),
            format!("create the cloud in {watched}, or install the operator again with --watch-namespace ''"),
        ),
        _ => Finding::Good(format!(
            "the operator runs in namespace {own}, with the image {}",
            installed.image()
        )),
    }
}

/// Compares the fields of an installed definition with those that this release has.
fn definition(ours: &CustomResourceDefinition, installed: Option<&CustomResourceDefinition>) -> Finding {
    let kind = &ours.spec.names.kind;
    let Some(installed) = installed else {
        return Finding::Bad(
            format!("the cluster has no definition of {kind}"),
            "install the operator again: its definitions come with it".to_owned(),
        );
    };
    let (ours, installed) = (json!(ours), json!(installed));
    let (missing, newer) = (lost_fields(&ours, &installed), lost_fields(&installed, &ours));
    let named = |fields: &[String]| {
        let more = if fields.len() > NAMED { " …" } else { "" };
        fields[..fields.len().min(NAMED)].join(", ") + more
    };
    if !missing.is_empty() {
        return Finding::Doubt(
            format!("the definition of {kind} is older than this program: it lacks {}", named(&missing)),
            "install this release of the operator, or its definitions if only they were left out: the API server drops these fields"
                .to_owned(),
        );
    }
    if !newer.is_empty() {
        return Finding::Doubt(
            format!(
                "the definition of {kind} is newer than this program: it also has {}",
                named(&newer)
            ),
            "use the `kubectl mesos` of the operator's release".to_owned(),
        );
    }
    Finding::Good(format!("the definition of {kind} is that of this release"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operator_has_to_run_and_to_look_after_the_namespace() {
        for (available, watched, expected) in [
            (
                2,
                "",
                "✓ the operator runs in namespace system, with the image operator:1",
            ),
            (1, "estate", "✓ the operator runs"),
            (
                1,
                "other",
                "✗ the operator only looks after the clouds of namespace other",
            ),
            (0, "", "✗ the operator in namespace system does not run"),
        ] {
            let variable = json!({"name": "MESOSCLOUD_WATCH_NAMESPACE", "value": watched});
            let container = json!({"name": "operator", "image": "operator:1", "env": [variable]});
            let deployment = json!({
                "metadata": {"namespace": "system"}, "status": {"availableReplicas": available},
                "spec": {"selector": {}, "template": {"spec": {"containers": [container]}}},
            });
            let found = operator(&serde_json::from_value(deployment).unwrap(), "estate").to_string();
            assert!(found.starts_with(expected), "{found}");
        }
    }

    #[test]
    fn a_definition_of_another_release_is_told() {
        let ours = mesoscloud_crds::definition();
        let mut older = json!(ours);
        let spec = &mut older["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
        spec["properties"]["updates"]["properties"] = json!({});
        let older = serde_json::from_value(older).unwrap();
        for (ours, installed, expected) in [
            (&ours, Some(&ours), "✓ the definition of MesosCloud is"),
            (&ours, None, "✗ the cluster has no definition of MesosCloud"),
            (
                &ours,
                Some(&older),
                "! the definition of MesosCloud is older than this program: it lacks spec.updates.",
            ),
            (
                &older,
                Some(&ours),
                "! the definition of MesosCloud is newer than this program: it also has spec.updates.",
            ),
        ] {
            let found = definition(ours, installed).to_string();
            assert!(found.starts_with(expected), "{found}");
        }
    }
}
