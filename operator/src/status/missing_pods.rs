//! Why a workload has no pods: a policy of the namespace, or a quota. No object's status shows that, only events.

use k8s_openapi::api::events::v1::Event;
use kube::{Resource, ResourceExt as _};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::{BY_HAND, component_of};
use mesoscloud_common::cloud::reason;
use mesoscloud_common::cloud::sentence::sentence;

use crate::state::validate::ValidatedCloud;
use crate::state::world::{Question, World};

/// Why no pods were created, for each StatefulSet and DaemonSet of a component without a single pod.
pub fn explain(cloud: &ValidatedCloud, world: &World) -> Result<Vec<Finding>, Question> {
    let sets = world.objects.stateful_sets.iter();
    let sets = sets.map(|set| identity(set.as_ref()));
    let workloads = sets.chain(world.objects.daemon_sets.iter().map(|set| identity(set.as_ref())));
    let mut findings = Vec::new();
    for (component, uid) in workloads.flatten() {
        if world.objects.pods_of(component).next().is_some() {
            continue;
        }
        let Some(refused) = world.answers.pods_refused.get(&uid) else {
            return Err(Question::PodsRefused(uid));
        };
        let forbidden = |why: &String| forbidden(component, &cloud.id.namespace, why);
        findings.extend(refused.as_ref().map(forbidden));
    }
    Ok(findings)
}

fn identity(workload: &impl Resource<DynamicType = ()>) -> Option<(Component, String)> {
    Some((component_of(workload)?, workload.uid()?))
}

/// Why the last pod could not be created, unless one was created since.
pub fn last_refusal(events: &[Event]) -> Option<&str> {
    let is_about_pod = |reason| matches!(reason, Some("FailedCreate" | "SuccessfulCreate"));
    let of_pods = events
        .iter()
        .filter(|event| is_about_pod(event.reason.as_deref()));
    let latest = of_pods.max_by_key(|event| {
        let last = event.deprecated_last_timestamp.as_ref().map(|time| time.0);
        last.or(event.creation_timestamp().map(|time| time.0))
    })?;
    (latest.reason.as_deref() == Some("FailedCreate")).then(|| latest.note.as_deref().unwrap_or_default())
}

/// Kubernetes' message, with a remedy.
fn forbidden(component: Component, namespace: &str, why: &str) -> Finding {
    let remedy = if why.contains("violates PodSecurity") {
        format!(
            "Allow privileged pods in the namespace, because slaves need them: kubectl label namespace {namespace} \
             pod-security.kubernetes.io/enforce=privileged --overwrite {BY_HAND}"
        )
    } else {
        "Change the spec, or the policy or quota that forbids the pods.".to_owned()
    };
    let message = format!("{component}: no pod can be created: {} {remedy}", sentence(why));
    Finding::new(reason::PODS_FORBIDDEN, message).of(component)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_forbidden_slave_names_the_label() {
        let why = "Error creating: pods \"c-slave-0-x\" is forbidden: violates PodSecurity \"restricted:latest\": \
            privileged (container \"slave\" must not set securityContext.privileged=true)";
        let finding = forbidden(Component::Slave, "estate", why);
        let label = "kubectl label namespace estate pod-security.kubernetes.io/enforce=privileged --overwrite --field-manager=";
        assert!(finding.message.contains(label), "{}", finding.message);
    }

    #[test]
    fn a_refusal_is_over_when_a_pod_was_created() {
        let event = |reason: &str, minute: i32| -> Event {
            serde_json::from_value(json!({
                "metadata": {}, "eventTime": null, "reason": reason, "note": "why",
                "deprecatedLastTimestamp": format!("2026-12-17T10:{minute}:00Z"),
            }))
            .unwrap()
        };
        let (failed, created) = (|at| event("FailedCreate", at), |at| event("SuccessfulCreate", at));
        assert_eq!(last_refusal(&[created(10), failed(11)]), Some("why"));
        assert_eq!(last_refusal(&[failed(10), created(11), event("Other", 12)]), None);
        assert_eq!(last_refusal(&[]), None);
    }
}
