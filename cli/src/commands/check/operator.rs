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
            "no operator is installed: no clouds are created, and no members of running clouds are replaced"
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
                &format!("whether the {kind} CRD matches this release"),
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
            format!("the operator in namespace {own} is not running"),
            format!("`kubectl describe deployments,pods -n {own}` shows why"),
        );
    }
    match installed.watched() {
        Some(watched) if watched != namespace => Finding::Bad(
            format!("the operator only manages the clouds in namespace {watched}, not {namespace}"),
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
            format!("the cluster has no {kind} CRD"),
            "install the operator again: it includes the CRDs".to_owned(),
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
            format!("the {kind} CRD is older than this program: it lacks {}", named(&missing)),
            "install this release of the operator, or just its CRDs if they were skipped: until then, the API server drops these fields"
                .to_owned(),
        );
    }
    if !newer.is_empty() {
        return Finding::Doubt(
            format!(
                "the {kind} CRD is newer than this program: it also has {}",
                named(&newer)
            ),
            "use the `kubectl mesos` from the same release as the operator".to_owned(),
        );
    }
    Finding::Good(format!("the {kind} CRD matches this release"))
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
                "✗ the operator only manages the clouds in namespace other",
            ),
            (0, "", "✗ the operator in namespace system is not running"),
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
            (&ours, Some(&ours), "✓ the MesosCloud CRD matches"),
            (&ours, None, "✗ the cluster has no MesosCloud CRD"),
            (
                &ours,
                Some(&older),
                "! the MesosCloud CRD is older than this program: it lacks spec.updates.",
            ),
            (
                &older,
                Some(&ours),
                "! the MesosCloud CRD is newer than this program: it also has spec.updates.",
            ),
        ] {
            let found = definition(ours, installed).to_string();
            assert!(found.starts_with(expected), "{found}");
        }
    }
}
