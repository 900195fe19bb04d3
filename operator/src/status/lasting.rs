//! Which pods' troubles have lasted so long that they are not expected to pass.

use std::collections::BTreeMap;

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;

use crate::state::world::Troubled;

/// Within this time the kubelet tries several times to start a container or pull an image.
const TIME_TO_PASS: SignedDuration = SignedDuration::from_mins(1);
/// The same for a missing node: autoscalers add one within minutes.
const TIME_FOR_A_NODE: SignedDuration = SignedDuration::from_mins(5);

/// Makes pods' troubles need a person only after they have lasted. `before`: which pods were in trouble in the last pass. Returns the same for
/// the next one.
pub fn wait_until_lasting(
    findings: &mut [Finding],
    before: &Troubled,
    generation: Option<i64>,
    now: Timestamp,
) -> Troubled {
    let mut troubled = Troubled {
        generation,
        since: BTreeMap::new(),
    };
    for finding in findings.iter_mut().filter(|finding| finding.needs_person) {
        let Some(pod) = &finding.pod else { continue };
        let since = before.since.get(pod).filter(|_| before.generation == generation);
        let since = since.copied().unwrap_or(now);
        let time_to_pass = match finding.reason {
            reason::UNSCHEDULABLE => TIME_FOR_A_NODE,
            reason::WRONG_ARCHITECTURE => SignedDuration::ZERO,
            _ => TIME_TO_PASS,
        };
        finding.needs_person = now.duration_since(since) >= time_to_pass;
        troubled.since.insert(pod.clone(), since);
    }
    troubled
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trouble(pod: &str, reason: &'static str, needs_person: bool) -> Finding {
        Finding {
            pod: Some(pod.to_owned()),
            needs_person,
            ..Finding::new(reason, String::new())
        }
    }

    #[test]
    fn each_trouble_has_its_time() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let before = Troubled {
            generation: None,
            since: BTreeMap::from([("old".to_owned(), at(0))]),
        };
        // Pod, reason, whether it can need a person, the time in seconds, and whether it does by then.
        let table = [
            ("old", reason::IMAGE_PULL_FAILED, true, 59, false),
            ("old", reason::IMAGE_PULL_FAILED, true, 60, true),
            ("old", reason::UNSCHEDULABLE, true, 299, false),
            ("old", reason::UNSCHEDULABLE, true, 300, true),
            ("old", reason::CRASH_LOOP, false, 300, false),
            ("new", reason::IMAGE_PULL_FAILED, true, 300, false),
        ];
        for (pod, reason, ever, second, expected) in table {
            let mut troubles = [trouble(pod, reason, ever)];
            let since = wait_until_lasting(&mut troubles, &before, None, at(second)).since;
            assert_eq!(troubles[0].needs_person, expected, "{pod} {reason} {second}");
            let remembered = ever.then(|| at(if pod == "old" { 0 } else { second }));
            assert_eq!(since.get(pod).copied(), remembered, "{pod} {reason}");
            assert!(since.len() <= 1, "what has passed is forgotten");
        }
    }
}
