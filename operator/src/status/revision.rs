//! Which version of the operator has created a cloud's pods, and which of them the running one would recreate.

use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use kube::ResourceExt as _;
use mesoscloud_common::cloud::names::BY_HAND;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::spec::UpdatePolicy;

use super::conditions::{Draft, UPDATE_AVAILABLE, draft};
use crate::objects::inputs::Resources;
use crate::objects::update::{Origin, UPDATE_ANNOTATION, UPDATE_SLAVES_ANNOTATION, Updates, is_offered};
use crate::state::action::Desired;
use crate::state::world::Turn;

/// Which version of the operator has created a cloud's pods.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Revision {
    /// Image of that operator. If an update waits, it is that of the pods to update.
    pub made_by: Option<String>,
    /// Whose turn it is to be updated automatically.
    pub turn: Option<Turn>,
    /// Image of the running operator.
    image: String,
    /// What is held back until an update is approved, and how to approve it: members and proxies, and slaves.
    held_back: [Option<String>; 2],
}

impl Revision {
    /// The condition that reports the update that takes place, or waits. `is_ready`: whether the cloud is ready.
    pub fn update_available(&self, is_ready: bool) -> Draft {
        let is_updating = match self.turn {
            Some(Turn::Own) => true,
            // The status from before this pass called it ready.
            Some(Turn::Next) => is_ready,
            _ => false,
        };
        let [members, slaves] = self.held_back.clone();
        let updating = is_updating.then(|| {
            let image = &self.image;
            format!("members and proxies are updated to {image}, one after another")
        });
        let parts: Vec<_> = updating.or(members).into_iter().chain(slaves).collect();
        let reason = match &parts[..] {
            [] => reason::UP_TO_DATE,
            _ if is_updating => reason::UPDATING,
            _ => reason::MADE_BY_ANOTHER,
        };
        draft(UPDATE_AVAILABLE, !parts.is_empty(), reason, parts.join("; "))
    }
}

/// Reads it from the built workloads.
pub fn revision(cloud: &MesosCloud, built: &Resources, updates: Updates<'_>) -> Revision {
    let image = updates.image;
    // The operator that created each workload, and whether an update waits for it.
    let maker = |workload: &Desired| {
        let annotations = workload.annotations();
        Some((Origin::of(&annotations)?.image, is_offered(&annotations)))
    };
    let members = built.of::<StatefulSet>().chain(built.of::<Deployment>());
    let of_members: Vec<_> = members.filter_map(maker).collect();
    let of_slaves: Vec<_> = built.of::<DaemonSet>().filter_map(maker).collect();
    let outdated = |makers: &[(String, bool)]| {
        let outdated = makers.iter().find(|(_, is_offered)| *is_offered);
        outdated.map(|(image, _)| image.clone())
    };
    let (members, slaves) = (outdated(&of_members), outdated(&of_slaves));
    let command = |annotation: &str| {
        let (namespace, name) = (cloud.namespace().unwrap_or_default(), cloud.name_any());
        format!(
            "kubectl annotate mesoscloud -n {namespace} {name} --overwrite {BY_HAND} {annotation}={image}"
        )
    };
    let when = match (cloud.spec.updates.policy, updates.turn) {
        (UpdatePolicy::OnDemand, _) => "To update them one after another".to_owned(),
        (UpdatePolicy::Automatic, Some(Turn::Later(why))) => {
            format!("They are updated automatically, but {why}; to update them at once")
        }
        (UpdatePolicy::Automatic, _) => {
            "They are updated automatically when the cloud is ready, according to spec.updates; to update them at once"
                .to_owned()
        }
    };
    let about_members = members.as_ref().map(|by| {
        format!(
            "members and proxies were created by {by}, but the operator is now {image}. {when}: {}",
            command(UPDATE_ANNOTATION)
        )
    });
    let about_slaves = slaves.as_ref().map(|by| {
        format!(
            "slaves were created by {by}, but the operator is now {image}. To update them, which stops their tasks: {}",
            command(UPDATE_SLAVES_ANNOTATION)
        )
    });
    Revision {
        made_by: members.or(slaves).or_else(|| {
            let mut all = of_members.into_iter().chain(of_slaves);
            all.next().map(|(image, _)| image)
        }),
        turn: updates.turn.cloned(),
        image: image.to_owned(),
        held_back: [about_members, about_slaves],
    }
}

#[cfg(test)]
mod tests {
    use mesoscloud_support::objects::typed;
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::{assert_says, cloud};

    /// Flux reverts changes of field managers whose name begins with `kubectl`, which would revert the approval.
    #[test]
    fn an_update_is_approved_by_a_field_manager_of_its_own() {
        let workload = |component: &str| {
            json!({"metadata": {
                "labels": {"app.kubernetes.io/component": component},
                "annotations": {
                    "mesoscloud.io/template-hash": "1", "mesoscloud.io/sidecar-image": "operator:1",
                    "mesoscloud.io/offered-template-hash": "2", "mesoscloud.io/offered-sidecar-image": "operator:2",
                },
            }})
        };
        let mut built = Resources::default();
        built.add::<StatefulSet>(&typed(workload("master")));
        built.add::<DaemonSet>(&typed(workload("slave")));
        let cloud = cloud(json!({}));
        let updates = Updates::new(&cloud, "operator:2", None);
        let waiting = revision(&cloud, &built, updates).update_available(false);
        for annotation in ["mesoscloud.io/update", "mesoscloud.io/update-slaves"] {
            let command = format!(
                "kubectl annotate mesoscloud -n estate blue --overwrite --field-manager=manual {annotation}=operator:2"
            );
            assert_says(Some(&waiting.message), Some(&command));
        }
    }
}
