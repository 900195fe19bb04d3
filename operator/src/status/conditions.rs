//! The conditions in a cloud's status.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
pub use mesoscloud_common::cloud::condition::{READY, RECONCILING, STALLED, UPDATE_AVAILABLE};
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::TROUBLESHOOTING;
use mesoscloud_crds::status::Leaders;

use super::count::Count;

/// A condition without its times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Draft {
    pub type_: &'static str,
    pub holds: bool,
    /// One of [`reason`]'s constants.
    pub reason: &'static str,
    pub message: String,
}

/// A condition without its times.
pub fn draft(type_: &'static str, holds: bool, reason: &'static str, message: impl Into<String>) -> Draft {
    Draft {
        type_,
        holds,
        reason,
        message: message.into(),
    }
}

/// What `Reconciling` says while only a person can resolve what is wrong.
pub fn manual_action_required() -> String {
    format!("manual action is required: see the condition Stalled, and {TROUBLESHOOTING}")
}

/// The conditions of a cloud and its components. `was_ready`: whether the cloud has ever been ready.
pub fn assess(counts: &[Count], findings: &[Finding], leaders: &Leaders, was_ready: bool) -> Vec<Draft> {
    let mut drafts: Vec<Draft> = Vec::new();
    for count in counts {
        let draft = component_ready(count, findings);
        // The proxies share a condition, which is that of the worst.
        match drafts.iter_mut().find(|d| d.type_ == draft.type_) {
            Some(shared) if shared.holds => *shared = draft,
            Some(_) => {}
            None => drafts.push(draft),
        }
    }
    let no_leader = match leaders {
        Leaders { mesos: None, .. } => Some("no Mesos master leads yet"),
        Leaders { marathon: None, .. } => Some("no Marathon leads yet"),
        _ => None,
    };
    let obstacles = findings.iter().filter(|finding| finding.needs_person);
    // The trouble of a pod may be a consequence of another.
    let obstacle = obstacles.min_by_key(|finding| finding.pod.is_some());
    let ready = if let Some(obstacle) = obstacle {
        draft(READY, false, obstacle.reason, &obstacle.message)
    } else if let Some(component) = drafts.iter().find(|d| !d.holds) {
        draft(READY, false, reason::COMPONENTS_NOT_READY, &component.message)
    } else if let Some(message) = no_leader {
        draft(READY, false, reason::NO_LEADER, message)
    } else if counts.iter().all(|count| count.is_done(findings)) {
        draft(READY, true, reason::CLOUD_READY, "all components are ready")
    } else {
        draft(
            READY,
            false,
            reason::PROGRESSING,
            change_under_way(counts, findings),
        )
    };
    let reconciling = if ready.holds {
        draft(RECONCILING, false, reason::SETTLED, "")
    } else {
        // kstatus evaluates this condition first, so it must be false while only a person can help.
        let (holds, message) = match obstacle {
            Some(_) => (false, manual_action_required()),
            None => (true, ready.message.clone()),
        };
        // This reason shows later that the cloud has never been ready.
        let reason = if was_ready {
            reason::PROGRESSING
        } else {
            reason::CREATING
        };
        draft(RECONCILING, holds, reason, message)
    };
    let stalled = match obstacle {
        Some(obstacle) => draft(STALLED, true, obstacle.reason, &obstacle.message),
        None => draft(STALLED, false, reason::NOT_STALLED, ""),
    };
    [ready, reconciling, stalled].into_iter().chain(drafts).collect()
}

/// The condition of a component.
fn component_ready(count: &Count, findings: &[Finding]) -> Draft {
    let Count {
        component,
        desired,
        ready,
        ..
    } = *count;
    let type_ = component.condition();
    let mut own = count.own(findings);
    if let Some(refusal) = own.find(|finding| finding.needs_person && finding.pod.is_none()) {
        return draft(type_, false, refusal.reason, &refusal.message);
    }
    let change = count.under_way(findings);
    let ends_tasks = change.is_some_and(|change| change.reason == reason::TASKS_END);
    let unless_tasks_end = |reason| if ends_tasks { reason::TASKS_END } else { reason };
    let change = change.map(|change| &change.message);
    if count.serves() {
        let state = format!("{ready} of {} ready", desired.unwrap_or_default());
        let message = match change {
            Some(what) => format!("{state}; {what}"),
            None if count.is_updated() => state,
            None => format!("{state}, not all updated yet"),
        };
        return draft(type_, true, unless_tasks_end(reason::COMPONENT_READY), message);
    }
    let troubles = count.own(findings).filter(|finding| finding.pod.is_some());
    if let Some(trouble) = troubles.max_by_key(|trouble| trouble.needs_person) {
        // A change cannot continue until this is resolved.
        let held_up = change.filter(|_| ends_tasks || count.updated < desired.unwrap_or_default());
        let message = match held_up {
            None => trouble.message.clone(),
            Some(what) => format!("{} Meanwhile: {what}", trouble.message),
        };
        let reason = match trouble.reason {
            // The slaves of the other nodes serve, so they only change after this was reported.
            reason::NODE_NOT_READY => unless_tasks_end(reason::NODE_NOT_READY),
            reason => reason,
        };
        return draft(type_, false, reason, message);
    }
    let state = match desired {
        None => "not created yet".to_owned(),
        Some(0) => "no node matches its nodeSelector and tolerations".to_owned(),
        Some(desired) => format!("{ready} of {desired} ready"),
    };
    let message = match (desired, change) {
        (None, Some(what)) => format!("{component}: {what}"),
        (Some(_), Some(what)) => format!("{component}: {state}; {what}"),
        (_, None) => format!("{component}: {state}"),
    };
    draft(
        type_,
        false,
        unless_tasks_end(reason::COMPONENTS_NOT_READY),
        message,
    )
}

/// The present change of a cloud that serves.
fn change_under_way(counts: &[Count], findings: &[Finding]) -> String {
    let what = "ready; a change is being rolled out";
    let mut changing = counts.iter().filter(|count| !count.is_done(findings));
    let trouble = |count: &Count| count.own(findings).find(|finding| finding.pod.is_some());
    if let Some(trouble) = changing.find_map(trouble) {
        return format!("{what}: {}", trouble.message);
    }
    let mut changes = counts
        .iter()
        .filter_map(|count| Some((count.component, count.under_way(findings)?)));
    match changes.next() {
        Some((component, change)) => format!("{what} ({component}): {}", change.message),
        None => what.to_owned(),
    }
}

/// Adds the generation and the times. A condition keeps its transition time as long as its status stays, so that nothing is written while
/// nothing changes.
pub fn stamp(
    drafts: Vec<Draft>,
    previous: &[Condition],
    generation: Option<i64>,
    now: &Time,
) -> Vec<Condition> {
    let stamped = drafts.into_iter().map(|draft| {
        let status = if draft.holds { "True" } else { "False" };
        let unchanged = previous
            .iter()
            .find(|c| c.type_ == draft.type_ && c.status == status);
        let since = unchanged.map_or(now, |c| &c.last_transition_time);
        Condition {
            type_: draft.type_.to_owned(),
            status: status.to_owned(),
            reason: draft.reason.to_owned(),
            message: draft.message,
            observed_generation: generation,
            last_transition_time: since.clone(),
        }
    });
    stamped.collect()
}

#[cfg(test)]
mod tests {
    use k8s_openapi::jiff::Timestamp;
    use mesoscloud_common::cloud::component::Component;
    use mesoscloud_crds::status::Leader;

    use super::*;
    use crate::state::fixtures::assert_says;

    fn count(component: Component, ready: i32, updated: i32) -> Count {
        Count {
            component,
            desired: Some(3),
            ready,
            updated,
            outdated: 3 - updated,
        }
    }

    fn all(ready: i32, updated: i32) -> [Count; 8] {
        Component::ALL.map(|component| count(component, ready, updated))
    }

    fn led() -> Leaders {
        Leaders {
            mesos: Some(Leader::default()),
            marathon: Some(Leader::default()),
            zookeeper: None,
        }
    }

    fn trouble(component: Component, reason: &'static str, needs_person: bool) -> Finding {
        Finding {
            pod: Some("x".into()),
            needs_person,
            ..Finding::new(reason, "x".into()).of(component)
        }
    }

    /// Which of the three conditions of kstatus holds, and the reason of `Ready`.
    fn holding(counts: &[Count], findings: &[Finding], leaders: &Leaders) -> (String, &'static str) {
        let drafts = assess(counts, findings, leaders, true);
        let holding = drafts[..3].iter().filter(|draft| draft.holds);
        (holding.map(|draft| draft.type_).collect(), drafts[0].reason)
    }

    #[test]
    fn one_of_the_conditions_of_kstatus_holds() {
        let mut unready = all(3, 3);
        unready[1].ready = 0;
        let crashes = trouble(Component::Master, reason::CRASH_LOOP, false);
        let lacks_image = trouble(Component::Master, reason::IMAGE_PULL_FAILED, true);
        let refusal = Finding::new(reason::HOST_PORT_CONFLICT, String::new()).of(Component::Slave);
        let mut surging = all(3, 3);
        surging[4].outdated = 1;
        for (counts, findings, type_, reason) in [
            (all(3, 3), vec![], READY, reason::CLOUD_READY),
            (all(2, 3), vec![], RECONCILING, reason::COMPONENTS_NOT_READY),
            (all(3, 2), vec![], RECONCILING, reason::PROGRESSING),
            // Newer pods of the proxies do not serve yet.
            (surging, vec![], RECONCILING, reason::PROGRESSING),
            (unready, vec![crashes], RECONCILING, reason::COMPONENTS_NOT_READY),
            (
                unready,
                vec![lacks_image.clone()],
                STALLED,
                reason::IMAGE_PULL_FAILED,
            ),
            (
                all(3, 3),
                vec![refusal.clone()],
                STALLED,
                reason::HOST_PORT_CONFLICT,
            ),
            // What pods need may be a consequence.
            (
                unready,
                vec![lacks_image, refusal],
                STALLED,
                reason::HOST_PORT_CONFLICT,
            ),
        ] {
            assert_eq!(
                holding(&counts, &findings, &led()),
                (type_.to_owned(), reason),
                "{findings:?}"
            );
        }
        let stalled = assess(
            &all(3, 3),
            &[trouble(Component::Master, reason::CRASH_LOOP, true)],
            &led(),
            true,
        );
        assert!(stalled[1].message.ends_with("/docs/troubleshooting.md"));
        let leaderless = holding(&all(3, 3), &[], &Leaders::default());
        assert_eq!(leaderless, (RECONCILING.to_owned(), reason::NO_LEADER));
    }

    /// Slaves are only replaced after this was reported, so nothing may hide it forever.
    #[test]
    fn that_tasks_end_is_reported_in_every_state_of_the_slaves() {
        let change = Finding {
            reason: reason::TASKS_END,
            ..Finding::under_way(Component::Slave, "slaves are replaced".to_owned())
        };
        let cut_off = trouble(Component::Slave, reason::NODE_NOT_READY, false);
        for (desired, ready, trouble) in [
            (Some(3), 3, None),
            (Some(3), 2, None),
            (Some(3), 2, Some(cut_off)),
            (Some(0), 0, None),
            (None, 1, None),
        ] {
            let slaves = Count {
                desired,
                ..count(Component::Slave, ready, 0)
            };
            let findings: Vec<_> = trouble.into_iter().chain([change.clone()]).collect();
            let condition = component_ready(&slaves, &findings);
            assert_eq!(condition.reason, reason::TASKS_END, "{ready} of {desired:?}");
            assert_says(Some(&condition.message), Some("slaves are replaced"));
        }
    }

    /// The reason of `Reconciling` shows that a cloud has never been ready.
    #[test]
    fn a_cloud_that_stalls_while_it_is_created_is_still_being_created() {
        for (needs_person, was_ready, expected) in [
            (true, false, reason::CREATING),
            (false, false, reason::CREATING),
            (true, true, reason::PROGRESSING),
        ] {
            let mut state = all(3, 3);
            state[0].ready = 0;
            let trouble = trouble(Component::ZooKeeper, reason::CRASH_LOOP, needs_person);
            let drafts = assess(&state, &[trouble], &led(), was_ready);
            let reconciling = drafts.iter().find(|d| d.type_ == RECONCILING).unwrap();
            assert_eq!((reconciling.holds, reconciling.reason), (!needs_person, expected));
        }
    }

    #[test]
    fn the_proxies_share_the_worst_condition() {
        let mut state = all(3, 3);
        state[4].ready = 1;
        let drafts = assess(&state, &[], &led(), true);
        let proxies: Vec<_> = drafts.iter().filter(|d| d.type_ == "ProxiesReady").collect();
        assert_eq!(proxies.len(), 1);
        assert!(!proxies[0].holds && proxies[0].message.contains("marathon-proxy"));
    }

    #[test]
    fn an_unchanged_state_keeps_its_times() {
        let [then, now] = [1, 2].map(|second| Time(Timestamp::from_second(second).unwrap()));
        let drafts = |ready| assess(&all(ready, 3), &[], &led(), true);
        let first = stamp(drafts(3), &[], Some(1), &then);
        assert_eq!(stamp(drafts(3), &first, Some(1), &now), first);
        let changed = stamp(drafts(2), &first, Some(1), &now);
        assert_eq!(changed[0].last_transition_time, now);
        let stalled = changed.iter().find(|c| c.type_ == STALLED).unwrap();
        assert_eq!(stalled.last_transition_time, then);
    }
}
