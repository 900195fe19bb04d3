//! The Jobs of a takeover, and the mark in ZooKeeper that their commands change.

use std::collections::VecDeque;
use std::sync::Arc;

use k8s_openapi::api::core::v1::Pod;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_marathon_api::takeover::{Obstacle, Outcome, Phase, Report};
use serde_json::{Value, json};

use super::Cluster;

/// What can go wrong with a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mishap {
    None,
    /// It finds an obstacle, or a change, and writes nothing.
    Refuses,
    /// It is killed before it has written.
    KilledBefore,
    /// It is killed after it has written.
    KilledAfter,
    /// Its pod is deleted after it has written.
    PodLost,
}

#[derive(Clone, Debug, Default)]
pub struct Takeover {
    /// The mark in ZooKeeper.
    pub mark: Option<Phase>,
    /// What happens to the next commands.
    pub mishaps: VecDeque<Mishap>,
    /// The pods of the Jobs that have ended.
    pub pods: Vec<Arc<Pod>>,
}

impl Cluster {
    /// Runs each Job that has not ended. A command that needs the Marathons stopped waits for that.
    pub(super) fn run_jobs(&mut self) {
        let jobs = self.stored.iter().filter(|((kind, _), _)| kind == "Job");
        let jobs: Vec<_> = jobs.map(|(key, job)| (key.clone(), job.clone())).collect();
        self.takeover.pods.retain(|pod| {
            let owner = &pod.metadata.owner_references.as_ref().unwrap()[0];
            jobs.iter().any(|(_, job)| job["metadata"]["uid"] == owner.uid)
        });
        for (key, mut job) in jobs {
            let args = job["spec"]["template"]["spec"]["containers"][0]["args"].to_string();
            let only_reads = args.contains("--dry_run");
            let is_awaited = self.marathons().next().is_some() && !only_reads && !args.contains("prepare");
            if job["status"].is_object() || is_awaited {
                continue;
            }
            let mishap = self.takeover.mishaps.pop_front().unwrap_or(Mishap::None);
            let (mark, report) = command(&args, self.takeover.mark, mishap == Mishap::Refuses);
            if mishap != Mishap::KilledBefore && !only_reads {
                self.takeover.mark = mark;
            }
            let is_reported = matches!(mishap, Mishap::None | Mishap::Refuses);
            let end = if is_reported && report.outcome.is_success() {
                "Complete"
            } else {
                "Failed"
            };
            job["status"] = json!({"conditions": [{"type": end, "status": "True"}]});
            if mishap != Mishap::PodLost {
                let message = is_reported.then(|| report.to_short_json());
                self.takeover.pods.push(pod(&job, message.as_deref()));
            }
            self.store(key, job);
        }
    }

    /// For each pod of Marathon, whether it is MesosCloud's own.
    pub fn marathons(&self) -> impl Iterator<Item = bool> {
        let members = self.members.iter().filter(|m| m.component == Component::Marathon);
        members.map(|member| member.template["spec"]["containers"][0]["command"].is_array())
    }
}

/// The mark after a command, and its report.
fn command(args: &str, mark: Option<Phase>, refuses: bool) -> (Option<Phase>, Report) {
    let is_committed = mark == Some(Phase::Committed);
    let ends = |mark, outcome| (mark, Report::new(outcome, "it has ended"));
    let blocked = (
        mark,
        Report::blocked(vec![Obstacle::transient("it is not possible yet")]),
    );
    if args.contains("revert") {
        match (is_committed, refuses) {
            (true, true) => blocked,
            (true, false) if !args.contains("--discard_changes") => ends(mark, Outcome::Unconfirmed),
            _ => ends(None, Outcome::Reverted),
        }
    } else if is_committed {
        ends(mark, Outcome::TakenOver)
    } else if args.contains("prepare") {
        if refuses {
            blocked
        } else {
            ends(Some(Phase::Prepared), Outcome::Prepared)
        }
    } else if refuses || mark != Some(Phase::Prepared) {
        ends(Some(Phase::Void), Outcome::Changed)
    } else {
        ends(Some(Phase::Committed), Outcome::TakenOver)
    }
}

fn pod(job: &Value, message: Option<&str>) -> Arc<Pod> {
    let (name, uid) = (&job["metadata"]["name"], &job["metadata"]["uid"]);
    let status = json!({
        "name": "marathon", "image": "", "imageID": "", "ready": false, "restartCount": 0,
        "state": {"terminated": {"exitCode": 137, "message": message}},
    });
    let pod = json!({
        "metadata": {
            "name": name, "labels": job["spec"]["template"]["metadata"]["labels"],
            "ownerReferences": [{"apiVersion": "batch/v1", "kind": "Job", "name": name, "uid": uid}],
        },
        "status": {"containerStatuses": [status]},
    });
    Arc::new(serde_json::from_value(pod).unwrap())
}
