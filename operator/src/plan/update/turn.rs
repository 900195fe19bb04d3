//! Whose turn it is to be updated automatically. A few clouds are updated at a time, so that a faulty version affects few of them.
//!
//! Only a cloud that is ready gets a turn. Its status says so before anything changes, so an operator that starts later goes on with the
//! same clouds. The turn ends when all members and proxies are new and serve, whatever else is wrong; and if the update cannot go on for a
//! reason that has nothing to do with the new version, so that others need not wait for it.

use kube::ResourceExt as _;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::spec::UpdatePolicy;
use mesoscloud_crds::{MesosCloud, MesosCloudStatus};

use super::window::is_open;
use crate::objects::update::is_offered;
use crate::objects::update::is_spec_new;
use crate::state::world::{Question, Turn, World};
use crate::status::conditions::UPDATE_AVAILABLE;

/// Whether the cloud has its turn, according to its status.
pub fn has_turn(cloud: &MesosCloud) -> bool {
    cloud.status.as_ref().is_some_and(shows_turn)
}

/// The same for this status.
pub fn shows_turn(status: &MesosCloudStatus) -> bool {
    let mut conditions = status.conditions.iter();
    conditions.any(|c| c.type_ == UPDATE_AVAILABLE && c.reason == reason::UPDATING)
}

/// Whose turn it is, if the cloud is updated automatically and something is left to update.
pub fn of<'a>(cloud: &MesosCloud, world: &'a World, is_paused: bool) -> Result<Option<&'a Turn>, Question> {
    let settings = &cloud.spec.updates;
    // Trouble after a change of the spec may come from that, and others need not wait for it.
    if settings.policy != UpdatePolicy::Automatic || is_paused || is_spec_new(cloud) {
        return Ok(None);
    }
    if has_turn(cloud) {
        return Ok(Some(&Turn::Own));
    }
    let sets = world.objects.stateful_sets.iter().map(|set| set.annotations());
    let proxies = world.objects.deployments.iter().map(|proxy| proxy.annotations());
    let is_ready = cloud.status.as_ref().is_some_and(MesosCloudStatus::is_ready);
    if !is_ready || !is_open(&settings.windows, world.now) || !sets.chain(proxies).any(is_offered) {
        return Ok(None);
    }
    world
        .answers
        .turn
        .as_ref()
        .map(Some)
        .ok_or(Question::TurnToUpdate)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::{condition, live, reported_cloud};

    #[test]
    fn only_a_ready_cloud_asks_for_its_turn_and_one_that_has_it_keeps_it() {
        let status = |ready: &str, reason: &str| {
            let conditions = [
                condition("Ready", ready, "x", ""),
                condition(UPDATE_AVAILABLE, "True", reason, ""),
            ];
            json!({"observedGeneration": 1, "conditions": conditions})
        };
        let mut world = World::default();
        let set = json!({
            "metadata": {"annotations": {"mesoscloud.io/offered-template-hash": "2", "mesoscloud.io/offered-sidecar-image": "2"}},
            "spec": {"selector": {}, "template": {}},
        });
        world.objects.stateful_sets.push(live(set));
        let (closed, asks, own) = (
            json!([{"from": "10:00", "hours": 1}]),
            Err(Question::TurnToUpdate),
            Ok(Some(&Turn::Own)),
        );
        let table = [
            ("Automatic", json!([]), "True", reason::MADE_BY_ANOTHER, asks),
            ("Automatic", json!([]), "False", reason::MADE_BY_ANOTHER, Ok(None)),
            (
                "Automatic",
                closed.clone(),
                "True",
                reason::MADE_BY_ANOTHER,
                Ok(None),
            ),
            ("Automatic", closed, "False", reason::UPDATING, own),
            ("OnDemand", json!([]), "True", reason::UPDATING, Ok(None)),
        ];
        for (policy, windows, ready, reason, expected) in table {
            let spec = json!({"updates": {"policy": policy, "windows": windows}});
            let cloud = reported_cloud(spec, status(ready, reason));
            assert_eq!(of(&cloud, &world, false), expected, "{policy} {ready} {reason}");
        }
    }
}
