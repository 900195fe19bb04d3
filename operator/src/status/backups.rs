//! The results of scheduled backups. Their pods show them for a while, and the status keeps them after that.

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;
use mesoscloud_common::cloud::backup::CONDITION;
use mesoscloud_common::cloud::ownership::is_of_backup;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::status::{BackupResult, Backups};

use super::conditions::{Draft, draft};
use crate::state::world::World;

/// A backup that has not started after this time has failed.
const START_TIMEOUT: SignedDuration = SignedDuration::from_mins(5);

/// The latest results; `None` for a cloud without scheduled backups.
pub fn results(cloud: &MesosCloud, world: &World) -> Option<Backups> {
    cloud.spec.backup.as_ref()?;
    let mut results = cloud
        .status
        .as_ref()
        .and_then(|status| status.backup.clone())
        .unwrap_or_default();
    let pods: Vec<&Pod> = world
        .objects
        .pods
        .iter()
        .map(AsRef::as_ref)
        .filter(|pod: &&Pod| is_of_backup(*pod))
        .collect();
    for result in pods.iter().filter_map(|pod| result_of(pod, world.now)) {
        match result {
            Ok(success) => keep_later(&mut results.last_success, Some(success)),
            Err(failure) => keep_later(&mut results.last_failure, Some(failure)),
        }
    }
    let missed = missed(world, &pods, &results);
    keep_later(&mut results.last_failure, missed);
    Some(results)
}

/// Keeps the later of two results.
pub fn keep_later(known: &mut Option<BackupResult>, other: Option<BackupResult>) {
    let time = |result: &Option<BackupResult>| result.as_ref().map(|result| result.time.0);
    if other.is_some() && time(&other) >= time(known) {
        *known = other;
    }
}

/// The condition that tells them. It is no part of `Ready`: the cloud works without backups.
pub fn condition(results: &Backups) -> Draft {
    match (results.current_failure(), &results.last_success) {
        (Some(failure), _) => draft(CONDITION, false, reason::BACKUP_FAILED, &failure.message),
        (None, Some(success)) => draft(CONDITION, true, reason::BACKUP_SUCCEEDED, &success.message),
        (None, None) => draft(
            CONDITION,
            true,
            reason::BACKUP_SCHEDULED,
            "no backup has been made yet",
        ),
    }
}

/// How the backup of this pod has ended, or why it does not begin.
fn result_of(pod: &Pod, now: Timestamp) -> Option<Result<BackupResult, BackupResult>> {
    let (name, created, status) = (pod.name_any(), pod.creation_timestamp()?, pod.status.as_ref()?);
    let result = |time: Time, message: String| BackupResult { time, message };
    let container = status.container_statuses.iter().flatten().next();
    let state = container
        .and_then(|container| container.state.clone())
        .unwrap_or_default();
    if let Some(ended) = state.terminated {
        let message = ended
            .message
            .map(|message| message.trim().to_owned())
            .filter(|message| !message.is_empty());
        let message = message.unwrap_or_else(|| {
            let reason = ended.reason.unwrap_or_default();
            format!(
                "the pod {name} terminated with {reason} (exit code {})",
                ended.exit_code
            )
        });
        let result = result(ended.finished_at.unwrap_or(created), message);
        return Some(if ended.exit_code == 0 {
            Ok(result)
        } else {
            Err(result)
        });
    }
    let is_late = now.duration_since(created.0) >= START_TIMEOUT;
    let why = match (status.phase.as_deref()?, state.waiting) {
        ("Failed", _) => status.message.clone(),
        ("Pending", Some(waiting)) if waiting.message.is_some() => waiting.message,
        ("Pending", _) if is_late => {
            let mut unmet = status
                .conditions
                .iter()
                .flatten()
                .filter(|condition| condition.type_ == "PodScheduled");
            unmet.find_map(|condition| condition.message.clone())
        }
        _ => return None,
    };
    let why = why.unwrap_or_else(|| "`kubectl describe pod` shows why".to_owned());
    let message =
        format!("the pod {name} cannot run, so check the Secret or the claim that spec.backup names: {why}");
    Some(Err(result(created, message)))
}

/// The failure of a backup that was due, and has left neither a pod nor a result.
fn missed(world: &World, pods: &[&Pod], results: &Backups) -> Option<BackupResult> {
    let status = world.objects.cron_jobs.first()?.status.as_ref()?;
    let due = status.last_schedule_time.clone()?;
    let known = [&results.last_success, &results.last_failure]
        .into_iter()
        .flatten();
    let traces = known.map(|result| result.time.clone());
    let traces = traces.chain(pods.iter().filter_map(|pod| pod.creation_timestamp()));
    let has_run = traces
        .chain(status.last_successful_time.clone())
        .any(|time| time >= due);
    (!has_run && world.now.duration_since(due.0) >= START_TIMEOUT).then(|| BackupResult {
        time: due,
        message: "a backup was due, but Kubernetes has created no pod for it: `kubectl describe jobs` shows whether a quota or a policy \
                  forbids that"
            .to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::state::fixtures::{live, reported_cloud};
    use crate::state::world::Objects;

    fn at(minute: u32) -> String {
        format!("2026-01-01T03:{minute:02}:00Z")
    }

    fn ended(minute: u32, code: i32, message: &str) -> Value {
        let ended =
            json!({"exitCode": code, "finishedAt": at(minute), "message": message, "reason": "OOMKilled"});
        in_state("Succeeded", json!({"terminated": ended}))
    }

    fn in_state(phase: &str, state: Value) -> Value {
        let container = json!({"name": "backup", "image": "", "imageID": "", "ready": false, "restartCount": 0, "state": state});
        json!({"phase": phase, "containerStatuses": [container]})
    }

    #[test]
    fn the_condition_tells_how_the_last_backup_went() {
        let no_secret = json!({"waiting": {"reason": "CreateContainerConfigError", "message": "secret \"s3\" not found"}});
        let no_claim = json!({"phase": "Pending", "conditions": [{"type": "PodScheduled", "status": "False", "message": "no claim"}]});
        let running = in_state("Running", json!({"running": {}}));
        // A backup is due at minute 10.
        for (pods, now, reason, words) in [
            (vec![], 12, "BackupSucceeded", "yesterday"),
            (vec![], 15, "BackupFailed", "no pod"),
            (vec![running], 40, "BackupSucceeded", "yesterday"),
            (vec![ended(11, 0, "today")], 40, "BackupSucceeded", "today"),
            (vec![ended(11, 1, "no bucket\n")], 12, "BackupFailed", "no bucket"),
            (vec![ended(11, 137, "")], 12, "BackupFailed", "OOMKilled"),
            (
                vec![ended(12, 0, "today"), ended(11, 1, "away")],
                13,
                "BackupSucceeded",
                "today",
            ),
            (
                vec![in_state("Pending", no_secret)],
                11,
                "BackupFailed",
                "secret \"s3\" not found",
            ),
            (vec![no_claim.clone()], 11, "BackupSucceeded", "yesterday"),
            (vec![no_claim], 15, "BackupFailed", "no claim"),
            (
                vec![json!({"phase": "Failed", "message": "evicted"})],
                11,
                "BackupFailed",
                "evicted",
            ),
        ] {
            let before = json!({"backup": {"lastSuccess": {"time": at(0), "message": "yesterday"}}});
            let mut cloud = reported_cloud(json!({"backup": {"claim": "archives"}}), before);
            let mut world = World {
                now: at(now).parse().unwrap(),
                ..World::default()
            };
            let metadata = json!({"name": "p", "creationTimestamp": at(10), "labels": {"app.kubernetes.io/component": "backup"}});
            world.objects.pods.extend(
                pods.into_iter()
                    .map(|status| live(json!({"metadata": metadata, "status": status}))),
            );
            let spec = json!({"schedule": "10 3 * * *", "jobTemplate": {}});
            world.objects.cron_jobs.push(live(
                json!({"spec": spec, "status": {"lastScheduleTime": at(10)}}),
            ));
            let found = results(&cloud, &world).unwrap();
            let told = condition(&found);
            assert!(
                told.reason == reason && told.message.contains(words),
                "{told:?} instead of {words}"
            );

            // The result outlives its pod.
            cloud.status.as_mut().unwrap().backup = Some(found.clone());
            world.objects = Objects::default();
            assert_eq!(results(&cloud, &world), Some(found));
        }
    }
}
