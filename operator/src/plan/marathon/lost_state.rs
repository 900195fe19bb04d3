//! Whether Marathon has lost its state. Then it is no longer the framework that it was, while that framework's tasks run on: its apps
//! would run twice.

use std::net::SocketAddr;

use k8s_openapi::jiff::SignedDuration;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::election::elected::Known;
use mesoscloud_crds::MesosCloud;

use crate::state::world::{Framework, Question, World};
use crate::status::Report;
use crate::status::conditions::STALLED;

/// How long the slaves may take to tell a new master of their tasks, if it does not know that they exist.
const REREGISTRATION: SignedDuration = SignedDuration::from_secs(20);

/// What follows from Marathon's framework.
#[derive(Debug, Default, PartialEq)]
pub struct Verdict {
    /// The id that the status has from now on. Until then, Marathon is sent no app.
    pub accepted: Option<String>,
    pub lost: Option<Finding>,
}

impl Verdict {
    /// The report with this verdict.
    pub fn added_to(self, report: Report) -> Report {
        report.with_framework(self.accepted, self.lost)
    }
}

/// Compares the framework of the Marathon at this address with that in the status. While something is not known, the last verdict stays.
pub fn judge(
    cloud: &MesosCloud,
    world: &World,
    master: Option<SocketAddr>,
    marathon: Option<SocketAddr>,
) -> Result<Verdict, Question> {
    let status = cloud.status.clone().unwrap_or_default();
    let mut conditions = status.conditions.iter();
    let before = conditions.find(|c| c.type_ == STALLED && c.reason == reason::STATE_LOST);
    let unchanged = Verdict {
        accepted: None,
        lost: before.map(|before| Finding::new(reason::STATE_LOST, before.message.clone())),
    };
    let Some(marathon) = marathon else {
        return Ok(unchanged);
    };
    let Framework { id, former_has_tasks } = match world.answers.framework.clone() {
        None => {
            let former = status.framework_id;
            return Err(Question::Framework {
                marathon,
                master,
                former,
            });
        }
        Some(Known::Unknown) => return Ok(unchanged),
        Some(Known::Known(framework)) => framework,
    };
    let Some(former) = status.framework_id.filter(|former| id.as_ref() != Some(former)) else {
        return Ok(Verdict {
            accepted: id,
            lost: None,
        });
    };
    let elected = status.leaders.mesos.and_then(|leader| leader.since);
    let has_heard = elected.is_some_and(|since| world.now.duration_since(since.0) >= REREGISTRATION);
    Ok(match former_has_tasks {
        Known::Known(false) if has_heard => Verdict {
            accepted: id,
            lost: None,
        },
        Known::Known(false) | Known::Unknown => unchanged,
        Known::Known(true) => Verdict {
            accepted: None,
            lost: Some(lost(cloud, &former)),
        },
    })
}

fn lost(cloud: &MesosCloud, former: &str) -> Finding {
    let of_cloud = format!(
        "-n {} -c {}",
        cloud.namespace().unwrap_or_default(),
        cloud.name_any()
    );
    let archive = if cloud.spec.backup.is_some() {
        "--latest"
    } else {
        "ARCHIVE"
    };
    let teardown = match cloud.spec.external {
        Some(_) => format!("POST /master/teardown with frameworkId={former}"),
        None => format!("`kubectl mesos teardown {of_cloud} {former}`"),
    };
    let message = format!(
        "Marathon has lost its state, while the tasks of its former framework {former} still run. The operator sends it \
         no apps, because they would run twice. Restore a backup with `kubectl mesos restore {of_cloud} {archive}`, or \
         stop those tasks with {teardown}"
    );
    Finding::new(reason::STATE_LOST, message)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::jiff::Timestamp;
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::{condition, reported_cloud};

    #[test]
    fn another_framework_is_only_accepted_when_the_former_is_known_to_have_no_tasks() {
        let (none, some, unknown) = (Known::Known(false), Known::Known(true), Known::Unknown);
        // The id in the status, Marathon's, the former's tasks, for how long the master has led, and whether the state was lost before.
        for (former, id, former_has_tasks, led, was_lost, expected) in [
            (None, Some(Some("a")), unknown, 0, false, (Some("a"), false)),
            (None, Some(None), unknown, 0, false, (None, false)),
            (Some("a"), Some(Some("a")), unknown, 0, true, (Some("a"), false)),
            (Some("a"), Some(Some("b")), some, 0, false, (None, true)),
            (Some("a"), Some(None), some, 60, false, (None, true)),
            (Some("a"), Some(Some("b")), none, 60, true, (Some("b"), false)),
            (Some("a"), Some(None), none, 60, true, (None, false)),
            (Some("a"), Some(Some("b")), none, 5, false, (None, false)),
            (Some("a"), Some(Some("b")), none, 5, true, (None, true)),
            (Some("a"), Some(Some("b")), unknown, 60, true, (None, true)),
            (Some("a"), Some(Some("b")), unknown, 60, false, (None, false)),
            (Some("a"), None, unknown, 60, true, (None, true)),
        ] {
            let since = "2026-01-01T00:00:00Z";
            let stalled = condition("Stalled", "True", "StateLost", "restore teardown");
            let status = json!({
                "frameworkId": former, "conditions": Vec::from_iter(was_lost.then_some(stalled)),
                "leaders": {"mesos": {"name": "m", "address": "", "since": since}},
            });
            let cloud = reported_cloud(json!({}), status);
            let mut world = World {
                now: since.parse::<Timestamp>().unwrap() + SignedDuration::from_secs(led),
                ..World::default()
            };
            let address = "10.0.0.1:8080".parse().ok();
            assert!(judge(&cloud, &world, address, address).is_err());
            let framework = |id: Option<&str>| Framework {
                id: id.map(str::to_owned),
                former_has_tasks,
            };
            world.answers.framework = Some(id.map(framework).map_or(Known::Unknown, Known::Known));
            let Verdict { accepted, lost } = judge(&cloud, &world, address, address).unwrap();
            assert_eq!(
                (accepted.as_deref(), lost.is_some()),
                expected,
                "{former:?} {id:?} {former_has_tasks:?} {led}"
            );
            assert!(
                lost.is_none_or(|lost| lost.message.contains("estore") && lost.message.contains("teardown"))
            );
        }
    }
}
