//! Notices that the masters' log is lost. No pod shows that, because a leader still answers.

use std::net::SocketAddr;

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::GUARD_PORT;
use mesoscloud_common::cloud::quorum::{number_of, quorum};
use mesoscloud_common::cloud::reason;

use crate::state::member::{address, is_ready, program, unready_since};
use crate::state::size::size_of;
use crate::state::validate::ValidatedCloud;
use crate::state::world::{Question, World};

/// In a new log all replicas vote within 3.4 s, and a replica that catches up tries every 10 s (docs/developers/originals.md). If one does not vote
/// after this time, it has no quorum to catch up from.
const TIME_TO_LEARN: SignedDuration = SignedDuration::from_secs(30);

/// Reports a lost log, which only a person can repair. The replicas are only asked while too few masters are ready.
pub fn explain_loss(cloud: &ValidatedCloud, world: &World) -> Result<Option<Finding>, Question> {
    // Not the number in the spec: while masters are added, the present ones must have a log.
    let Some(size) = world.objects.stateful_set(Component::Master).and_then(size_of) else {
        return Ok(None);
    };
    let masters: Vec<_> = world.objects.pods_of(Component::Master).collect();
    let members = number_of(masters.iter());
    let needed = quorum(size.sized_for);
    let ready = number_of(masters.iter().filter(|pod| is_ready(pod)));
    if !cloud.spec.masters.guard || members < size.members || ready >= needed {
        return Ok(None);
    }
    let guards = masters.iter().map(|pod| settled_guard(pod, world.now));
    let Some(guards) = guards.collect::<Option<Vec<_>>>() else {
        return Ok(None);
    };
    let Some(votes) = &world.answers.replicas_vote else {
        return Err(Question::ReplicasVote(guards));
    };
    let explain = || {
        let message = format!(
            "{} of {members} copies of the masters' log are empty, and {needed} must be complete: nothing can be \
             written, although a master may lead. Their volumes were lost. To start a new log, delete the PVCs and pods \
             of all masters (kubectl delete pvc,pod -n {} -l \
             app.kubernetes.io/instance={},app.kubernetes.io/component=master --wait=false); slaves and frameworks \
             register again, and tasks keep running.",
            votes.iter().filter(|votes| **votes == Some(false)).count(),
            cloud.id.namespace,
            cloud.id.name,
        );
        Finding::new(reason::LOG_LOST, message)
    };
    Ok(is_log_lost(votes, needed).then(explain))
}

/// The address of a master's guard, if the master has had [`TIME_TO_LEARN`].
fn settled_guard(pod: &Pod, now: Timestamp) -> Option<SocketAddr> {
    let started = program(pod).find_map(|c| c.state.as_ref()?.running.as_ref()?.started_at.as_ref());
    let started = started?.0;
    // The master may have started again in its container.
    let since = unready_since(pod).map_or(started, |since| since.max(started));
    address(pod, GUARD_PORT).filter(|_| now.duration_since(since) >= TIME_TO_LEARN)
}

/// Whether the masters' log cannot be written any more until a person repairs it. `votes`: whether each replica votes, `None` if it
/// does not answer.
///
/// A replica that lost its disk catches up from a quorum that votes, and a new log only begins if all replicas are empty (Mesos 0.28.1,
/// src/log/recover.cpp:211-290). In between, the log stays unwritable, although a leader may answer as usual (docs/developers/originals.md).
fn is_log_lost(votes: &[Option<bool>], quorum: i32) -> bool {
    let voting = number_of(votes.iter().filter(|votes| **votes == Some(true)));
    votes.iter().all(Option::is_some) && voting > 0 && voting < quorum
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_is_lost_between_a_minority_and_none() {
        // A letter per replica: votes, is empty, does not answer (s).
        let table = [
            ("vvv", false),
            ("vve", false),
            ("vee", true),
            ("ves", false),
            ("eee", false),
            ("e", false),
            ("v", false),
        ];
        for (text, expected) in table {
            let votes: Vec<_> = text.chars().map(|c| (c != 's').then_some(c == 'v')).collect();
            let needed = quorum(number_of(votes.iter()));
            assert_eq!(is_log_lost(&votes, needed), expected, "{text}");
        }
    }
}
