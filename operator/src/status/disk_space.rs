//! The condition `DiskSpaceAvailable`, which warns before Kubernetes evicts a slave with `engine: Pod`. The cloud stays `Ready`.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::condition::DISK_SPACE_AVAILABLE;
use mesoscloud_common::cloud::disk_usage::DiskUsage;
use mesoscloud_common::cloud::names::{GUARD_PORT, POD_ENGINE_CONTAINER};
use mesoscloud_common::cloud::reason::{ENOUGH_DISK_SPACE, SLAVE_DISK_ALMOST_FULL};
use mesoscloud_crds::MesosCloud;

use super::conditions::{Draft, draft};
use crate::state::member::address;
use crate::state::world::{Question, World};

const WARNING_PERCENT: u64 = 85;

/// The condition, if the cloud has slaves with their own engine, and a guard has reported on its disk. Those of earlier releases never do.
pub fn condition(object: &MesosCloud, world: &World) -> Result<Option<Draft>, Question> {
    let slaves = world
        .objects
        .pods_of(Component::Slave)
        .filter(|pod| has_running_engine(pod));
    let guards: BTreeMap<_, _> = slaves
        .filter_map(|pod| Some((pod.name_any(), address(pod, GUARD_PORT)?)))
        .collect();
    if guards.is_empty() {
        return Ok(None);
    }
    let Some(usage) = &world.answers.disk_usage else {
        return Err(Question::DiskUsage(guards));
    };
    let mut conditions = object.status.iter().flat_map(|status| &status.conditions);
    let before = conditions.find(|condition| condition.type_ == DISK_SPACE_AVAILABLE);
    let slaves: Vec<_> = guards
        .keys()
        .map(|pod| (pod.as_str(), usage.get(pod).copied()))
        .collect();
    Ok(judge(&slaves, before.map(|condition| condition.message.as_str())))
}

fn has_running_engine(pod: &Pod) -> bool {
    let status = pod
        .status
        .iter()
        .filter(|status| status.phase.as_deref() == Some("Running"));
    let mut sidecars = status.flat_map(|status| status.init_container_statuses.iter().flatten());
    sidecars.any(|sidecar| sidecar.name == POD_ENGINE_CONTAINER)
}

/// `before` is the condition's last message. It has no changing numbers, so that the status is rarely written.
fn judge(slaves: &[(&str, Option<DiskUsage>)], before: Option<&str>) -> Option<Draft> {
    let warning = |(pod, usage): &(&str, Option<DiskUsage>)| {
        let start = format!("slave pod {pod} ");
        let problem = match usage {
            // A warning stays while its slave does not respond.
            None => {
                return before
                    .filter(|message| message.starts_with(&start))
                    .map(str::to_owned);
            }
            Some(usage) if usage.percent_of_limit >= WARNING_PERCENT => format!(
                "uses {WARNING_PERCENT} % or more of its ephemeral storage, and will be evicted with all its tasks at the limit: restart \
                 the tasks that write to their sandboxes or containers, or raise ephemeral-storage in slaves.resources.limits"
            ),
            Some(usage) if usage.percent_of_file_system >= WARNING_PERCENT => format!(
                "has a disk that is at least {WARNING_PERCENT} % full, and may be evicted with all its tasks: free some space on its \
                 node, or enlarge the disk"
            ),
            Some(_) => return None,
        };
        Some(start + &problem)
    };
    if let Some(warning) = slaves.iter().find_map(warning) {
        return Some(draft(
            DISK_SPACE_AVAILABLE,
            false,
            SLAVE_DISK_ALMOST_FULL,
            warning,
        ));
    }
    let is_known = before.is_some() || slaves.iter().any(|(_, usage)| usage.is_some());
    is_known.then(|| {
        draft(
            DISK_SPACE_AVAILABLE,
            true,
            ENOUGH_DISK_SPACE,
            "no slave reports that its disk is almost full",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::fixtures::assert_says;

    #[test]
    fn a_warning_lasts_until_its_slave_has_space_or_is_gone() {
        let usage = |percent_of_limit, percent_of_file_system| {
            Some(DiskUsage {
                percent_of_limit,
                percent_of_file_system,
            })
        };
        assert_eq!(judge(&[("a", None)], None), None);
        let mut before = None;
        for (second, warning) in [
            (("b", usage(84, 84)), None),
            (("b", usage(85, 0)), Some("pod b uses 85 % or more")),
            (("b", None), Some("pod b uses 85 % or more")),
            (("b", usage(10, 0)), None),
            (("b", usage(10, 90)), Some("on its node")),
            (("c", None), None),
        ] {
            let found = judge(&[("a", usage(0, 0)), second], before.as_deref()).unwrap();
            assert_says((!found.holds).then_some(&found.message), warning);
            before = Some(found.message);
        }
    }
}
