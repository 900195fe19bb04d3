//! Kubernetes events about a cloud.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mesoscloud_crds::status::Leader;
use mesoscloud_crds::{MesosCloud, MesosCloudStatus};

use crate::runtime::events::Publisher;
use crate::status::conditions::{READY, STALLED};

/// Publishes an event for each relevant change between two statuses of a cloud.
pub async fn publish_changes(
    events: &Publisher,
    cloud: &MesosCloud,
    before: &MesosCloudStatus,
    after: &MesosCloudStatus,
) {
    for (reason, warns, note) in changes(before, after) {
        events.publish(cloud, reason, warns, note).await;
    }
}

/// The events for the changes between two statuses: reason, whether it is a warning, note.
fn changes(before: &MesosCloudStatus, after: &MesosCloudStatus) -> Vec<(&'static str, bool, String)> {
    let mut events = Vec::new();
    for (what, old, new) in [
        ("Mesos", &before.leaders.mesos, &after.leaders.mesos),
        ("Marathon", &before.leaders.marathon, &after.leaders.marathon),
        ("ZooKeeper", &before.leaders.zookeeper, &after.leaders.zookeeper),
    ] {
        let name = |leader: &Option<Leader>| leader.as_ref().map(|l| l.name.clone());
        events.extend(match (name(old), name(new)) {
            (Some(old), Some(new)) if old != new => {
                let note = format!("{what} leader changed from {old} to {new}");
                Some(("LeaderChanged", false, note))
            }
            (None, Some(new)) => Some(("LeaderElected", false, format!("{new} leads {what}"))),
            (Some(old), None) => {
                let note = format!("{old} no longer leads {what}, and there is no other leader");
                Some(("LeaderLost", true, note))
            }
            _ => None,
        });
    }
    for (what, old, new) in [
        ("ZooKeeper", &before.zookeeper, &after.zookeeper),
        ("masters", &before.masters, &after.masters),
        ("Marathon", &before.marathon, &after.marathon),
        ("slaves", &before.slaves, &after.slaves),
        ("proxies", &before.proxies, &after.proxies),
    ] {
        // Members that do not serve yet are replaced at once, which is not a rollout.
        if old.ready > 0 && old.outdated == 0 && new.outdated > 0 {
            let note = format!("{what}: replacing {} that run an older spec", new.outdated);
            events.push(("RolloutStarted", false, note));
        }
    }
    match (true_condition(before, STALLED), true_condition(after, STALLED)) {
        (old, Some(new)) if old.is_none_or(|old| old.reason != new.reason) => {
            events.push(("Stalled", true, format!("{}: {}", new.reason, new.message)));
        }
        (Some(old), None) => events.push(("Resumed", false, format!("no longer stalled by {}", old.reason))),
        _ => {}
    }
    if let Some((old, new)) = before
        .framework_id
        .as_ref()
        .zip(after.framework_id.as_ref())
        .filter(|(old, new)| old != new)
    {
        let note = format!(
            "Marathon is now the framework {new}, and {old} has no tasks. If apps are missing, restore a backup"
        );
        events.push(("FrameworkChanged", true, note));
    }
    let failure = |status: &MesosCloudStatus| status.backup.as_ref()?.current_failure().cloned();
    if let Some(new) = failure(after).filter(|new| failure(before).is_none_or(|old| old.time != new.time)) {
        events.push(("BackupFailed", true, new.message));
    }
    match (true_condition(before, READY), true_condition(after, READY)) {
        (None, Some(_)) => events.push(("Ready", false, "all components are ready".to_owned())),
        (Some(_), None) => {
            let ready = after.conditions.iter().find(|c| c.type_ == READY);
            let why = ready.map(|ready| ready.message.clone());
            events.push(("NotReady", true, why.unwrap_or_default()));
        }
        _ => {}
    }
    events
}

fn true_condition<'a>(status: &'a MesosCloudStatus, type_: &str) -> Option<&'a Condition> {
    let mut conditions = status.conditions.iter();
    conditions.find(|c| c.type_ == type_ && c.status == "True")
}

#[cfg(test)]
mod tests {
    use mesoscloud_crds::status::Members;

    use super::*;

    fn led_by(name: Option<&str>) -> MesosCloudStatus {
        let mut status = MesosCloudStatus::default();
        status.leaders.mesos = name.map(|name| Leader {
            name: name.to_owned(),
            ..Leader::default()
        });
        status
    }

    #[test]
    fn a_change_of_leader_is_reported_once() {
        let lost = "a no longer leads Mesos, and there is no other leader";
        let table = [
            (Some("a"), Some("b"), Some("Mesos leader changed from a to b")),
            (None, Some("b"), Some("b leads Mesos")),
            (Some("a"), None, Some(lost)),
            (Some("a"), Some("a"), None),
        ];
        for (old, new, expected) in table {
            let events = changes(&led_by(old), &led_by(new));
            assert_eq!(events.first().map(|(_, _, note)| note.as_str()), expected);
        }
    }

    #[test]
    fn a_rollout_is_reported_once_and_a_dead_member_is_none() {
        let masters = |(updated, outdated)| MesosCloudStatus {
            masters: Members {
                ready: updated + outdated,
                updated,
                outdated,
                ..Members::default()
            },
            ..MesosCloudStatus::default()
        };
        for (before, after, expected) in [
            ((3, 0), (0, 3), Some("RolloutStarted")),
            ((0, 3), (0, 2), None),
            ((1, 2), (2, 0), None),
            ((3, 0), (2, 0), None),
            ((0, 0), (0, 2), None),
        ] {
            let events = changes(&masters(before), &masters(after));
            assert_eq!(events.first().map(|(reason, _, _)| *reason), expected);
        }
    }
}
