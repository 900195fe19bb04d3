//! What every single action of the operator must respect.

use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::LEFT_OVER_ANNOTATION;
use mesoscloud_operator::plan::is_paused;
use mesoscloud_operator::plan::update::turn::has_turn;
use mesoscloud_operator::state::action::Action;
use serde_json::Value;

use crate::cluster::copies::COPY;
use crate::cluster::{MEMBER_COMPONENTS, MIRROR};
use crate::operator::Simulation;

/// This part of an object without what a webhook has changed.
fn unaltered(object: &Value) -> Value {
    serde_json::from_str(&object.to_string().replace(MIRROR, "")).unwrap()
}

impl Simulation {
    /// Nobody else's object may change, nothing but the fate of disks in a paused cloud, and no pod only because the operator has changed.
    pub fn assert_is_asked_for(&self, action: &Action) {
        assert!(
            !action.to_string().contains(COPY),
            "{action} concerns a copy: {self:#?}"
        );
        let (desired, is_about_disk) = match action {
            Action::Apply(desired) => (Some(desired), desired.resource.kind == "PersistentVolumeClaim"),
            Action::Annotate(_, name, _) => (None, *name == LEFT_OVER_ANNOTATION),
            _ => (None, false),
        };
        assert!(
            is_about_disk || !is_paused(&self.cloud),
            "{action} in a paused cloud: {self:#?}"
        );
        let Some(desired) = desired else { return };
        let Some(live) = self.cluster.stored(&desired.resource.kind, &desired.name) else {
            return;
        };
        let template = |object: &Value| unaltered(&object["spec"]["template"]["spec"]);
        let note = |object: &Value, name: &str| {
            object["metadata"]["annotations"][format!("mesoscloud.io/{name}")].clone()
        };
        let has_moved = template(live)["hostAliases"] != template(&desired.content)["hostAliases"];
        let is_reverted = note(live, "former-template-hash") == note(&desired.content, "template-hash");
        let is_approved = ["update", "update-slaves"].iter().any(|name| {
            let approved = self.cloud.annotations().get(&format!("mesoscloud.io/{name}"));
            approved.is_some_and(|image| image == self.operator_image)
        });
        assert!(
            // The lease keeps an operator from that after another one has worked.
            self.is_overtaken
                || template(live) == template(&desired.content)
                || note(live, "cause-hash") != note(&desired.content, "cause-hash")
                || has_moved
                || live["spec"]["replicas"] == 0
                || is_reverted
                || is_approved
                || has_turn(&self.cloud),
            "{action} restarts pods unasked: {self:#?}"
        );
    }

    /// Tasks end with their slave's pod, so the status must have announced it before the pods are changed or deleted.
    pub fn assert_task_loss_is_announced(&self, action: &Action) {
        let (name, template) = match action {
            Action::Apply(desired) => (&desired.name, Some(&desired.content["spec"]["template"])),
            Action::Delete(deleted) => (&deleted.name, None),
            _ => return,
        };
        let mut sets = self.cluster.objects.daemon_sets.iter();
        let Some(live) = sets.find(|set| set.metadata.name.as_ref() == Some(name)) else {
            return;
        };
        let processed = live.status.as_ref().and_then(|status| status.observed_generation);
        if processed != live.metadata.generation {
            // Kubernetes has not processed the last change yet: it runs no tasks, or those whose end that change announced.
            return;
        }
        let running = serde_json::to_value(&live.spec.as_ref().unwrap().template).unwrap();
        let status = self.cloud.status.as_ref();
        let mut conditions = status.iter().flat_map(|status| &status.conditions);
        assert!(
            template.is_some_and(|template| unaltered(template) == unaltered(&running))
                || conditions.any(|c| c.type_ == "SlavesReady" && c.reason == "TasksEnd"),
            "{action} ends tasks, and the status did not announce it: {status:#?}"
        );
    }

    /// No member that serves is replaced while another one is absent: what is left of a quorum may be lost at the next failure.
    pub fn assert_one_is_replaced_at_a_time(&self, action: &Action) {
        let (Action::Replace(pod) | Action::Evict(pod)) = action else {
            return;
        };
        let mut members = self.cluster.members.iter();
        let serving = members.find(|m| Some(&m.uid) == pod.uid.as_ref() && self.cluster.serves(m));
        // The plan of an operator that is overtaken is outdated.
        let Some(replaced) = serving.filter(|_| !self.is_overtaken) else {
            return;
        };
        // One that is about to be removed is not waited for.
        let needed = 0..self.cluster.needed_members(replaced.component);
        let absent = needed.into_iter().find(|ordinal| {
            let member = self.cluster.member(replaced.component, *ordinal);
            !member.is_some_and(|member| self.cluster.serves(member))
        });
        assert_eq!(absent, None, "{action} while another member is absent: {self:#?}");
    }

    /// A component that had a quorum before the operator's action must have one after it.
    pub fn assert_quorums_are_kept(&self, had_quorum: [bool; 3], action: &Action) {
        for (component, had_quorum) in MEMBER_COMPONENTS.into_iter().zip(had_quorum) {
            let members = self.cluster.members.iter().filter(|m| m.component == component);
            // When three masters become five, or five become three, three of them run with the quorum of five for a
            // time, and one must be restarted all the same. While they grow nobody leads until it is back, and while
            // they shrink the leader goes on (docs/developers/originals.md, "Scaling").
            let present = i32::try_from(members.clone().count()).unwrap();
            let is_scaling = component == Component::Master && members.clone().any(|m| m.sized_for > present);
            let is_restarted = is_scaling && matches!(action, Action::Replace(_) | Action::Evict(_));
            // Marathon needs no quorum: even the only one that serves may be replaced.
            let is_exempt = component == Component::Marathon || is_restarted;
            assert!(
                !had_quorum || is_exempt || self.cluster.has_quorum(component),
                "{action} takes the quorum of {component} away: {self:#?}"
            );
        }
    }
}
