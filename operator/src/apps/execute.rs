//! Executes the plan for the apps of one cloud, and reports the results in the status of the MarathonApps.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::PostParams;
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::api_server::is_of_ending_namespace;
use mesoscloud_crds::MesosCloud;

use super::error::Error;
use super::marathon::{Error as MarathonError, Marathon};
use super::obstacle::obstacle;
use super::plan::{
    Decision, Observed, Outcome, Plan, Refusal, circumstances, note_accepted, note_unchanged, sent_definition,
};
use super::reason;
use super::record::Record;
use super::report::Reporter;

/// Longest time in which a pass deletes apps, and in which it changes others. The rest follows in the next pass, because a pass does not
/// see new changes, nor that apps have become ready. It begins with the first success, so that apps that always fail do not keep others
/// from their turn.
const LONGEST: Duration = Duration::from_secs(10);

/// Executes a plan. Adds Marathon's answers to the record, and its refusals to those that are known. Returns whether there was time for all
/// changes.
pub async fn execute(
    cloud: &MesosCloud,
    marathon: &Marathon,
    observed: &Observed,
    plan: &Plan,
    record: &mut Record,
    refusals: &mut BTreeMap<String, Refusal>,
    reporter: &Reporter,
) -> Result<bool, Error> {
    // A failure with one app does not affect the others.
    let (mut failure, mut is_complete) = (None::<Error>, true);
    let mut first_success = None;
    for (id, forced) in &plan.deletions {
        if is_over(first_success) {
            is_complete = false;
            break;
        }
        tracing::info!(app = id, "MarathonApp deleted, deleting the app");
        match marathon.delete(id, *forced).await {
            Ok(()) => {
                first_success.get_or_insert_with(Instant::now);
            }
            // When the deployment ends, an event starts the next pass.
            Err(MarathonError::Busy(_)) => {}
            Err(error) => failure = Some(error.into()),
        }
    }
    let mut first_success = None;
    for app in &observed.declared {
        let id = app.app_id();
        let running = observed.running.get(&id);
        let (outcome, running) = match &plan.decisions[&app.name_any()] {
            Decision::Keep(outcome) => (outcome.clone(), running),
            // The running app belongs to the other MarathonApp.
            Decision::Claimed(outcome) => (outcome.clone(), None),
            // Marathon no longer answers, or there is no time left, so this app was not sent.
            Decision::Apply { .. }
                if is_over(first_success)
                    || matches!(failure, Some(Error::Marathon(MarathonError::Unreachable(_)))) =>
            {
                note_unchanged(record, observed, &id);
                is_complete = false;
                continue;
            }
            Decision::Apply { forced } => {
                let answer = marathon.put(&id, &sent_definition(app, observed), *forced).await;
                tracing::info!(app = id, ?answer, "app sent to Marathon");
                let outcome = match answer {
                    Ok(version) => {
                        first_success.get_or_insert_with(Instant::now);
                        note_accepted(record, observed, app, version);
                        Outcome::Sent
                    }
                    Err(MarathonError::Refused(message)) => {
                        note_unchanged(record, observed, &id);
                        let refusal = Refusal {
                            circumstances: circumstances(app, observed),
                            message: message.clone(),
                            at: Instant::now(),
                        };
                        refusals.insert(id, refusal);
                        Outcome::Refused(reason::REFUSED, message)
                    }
                    Err(error @ (MarathonError::Busy(_) | MarathonError::NotFound)) => {
                        note_unchanged(record, observed, &id);
                        Outcome::Waiting(reason::DEPLOYING, error.to_string())
                    }
                    // Marathon may have the app.
                    Err(error @ (MarathonError::Failed(_) | MarathonError::Unreachable(_))) => {
                        let message = error.to_string();
                        failure = Some(error.into());
                        Outcome::Waiting(reason::NO_MARATHON, message)
                    }
                };
                (outcome, running)
            }
        };
        // The failures of the former definition say nothing about one that was just sent.
        let obstacle = obstacle(app, cloud, running.filter(|_| !matches!(outcome, Outcome::Sent)));
        if let Err(error) = reporter.report(app, outcome, running, obstacle).await {
            failure.get_or_insert(error.into());
        }
    }
    failure.map_or(Ok(is_complete), Err)
}

/// Whether a pass has had its time since the first success.
fn is_over(first_success: Option<Instant>) -> bool {
    first_success.is_some_and(|first| first.elapsed() > LONGEST)
}

/// Whether apps without a MarathonApp may be deleted: neither the cloud nor its namespace is gone or being deleted. The objects of a deleted
/// namespace disappear in any order, and the apps of an external estate must survive that.
pub async fn may_delete(client: &Client, cloud: &MesosCloud) -> kube::Result<bool> {
    let namespace = cloud.namespace().unwrap_or_default();
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), &namespace);
    let found = clouds.get_metadata_opt(&cloud.name_any()).await?;
    let exists =
        found.is_some_and(|found| found.uid() == cloud.uid() && found.metadata.deletion_timestamp.is_none());
    Ok(exists && !is_ending(client, &namespace).await?)
}

/// Whether a namespace is being deleted: then the API server refuses new objects. This one is a dry run, so nothing is created, and needs no
/// permission to read namespaces. An operator that has lost its Lease could still delete apps in Marathon, but fails here, because it cannot
/// write.
async fn is_ending(client: &Client, namespace: &str) -> kube::Result<bool> {
    let maps = Api::<ConfigMap>::namespaced(client.clone(), namespace);
    let dry_run = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    let mut map = ConfigMap::default();
    map.metadata.generate_name = Some("mesoscloud-".to_owned());
    match maps.create(&dry_run, &map).await {
        Ok(_) => Ok(false),
        Err(kube::Error::Api(status)) if status.code < 500 => Ok(is_of_ending_namespace(&status)),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use axum::extract::Request;
    use axum::http::{Method, StatusCode};
    use axum::{Json, Router};
    use serde_json::{Value, json};

    use super::*;

    #[tokio::test]
    async fn apps_are_only_deleted_while_their_cloud_and_namespace_stay() {
        let cloud = |uid: &str| json!({"name": "blue", "namespace": "estate", "uid": uid});
        let mut deleted = cloud("1");
        deleted["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
        let refusal = |code: u16, details: Value| {
            let reason = if code == 404 { "NotFound" } else { "Forbidden" };
            let status = json!({
                "kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code, "reason": reason, "details": details,
            });
            (StatusCode::from_u16(code).unwrap(), Json(status))
        };
        let missing = refusal(404, Value::Null);
        let found = |metadata: Value| {
            let found = json!({"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadata", "metadata": metadata});
            (StatusCode::OK, Json(found))
        };
        let created = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "mesoscloud-x"}});
        let created = (StatusCode::OK, Json(created));
        let ending = refusal(
            403,
            json!({"causes": [{"reason": "NamespaceTerminating", "field": "metadata.namespace"}]}),
        );
        let full = refusal(403, json!({}));
        let failed = refusal(500, Value::Null);
        for (found, map, expected) in [
            (found(cloud("1")), &created, Some(true)),
            (found(cloud("1")), &full, Some(true)),
            (found(cloud("1")), &ending, Some(false)),
            (found(cloud("2")), &created, Some(false)),
            (found(deleted), &created, Some(false)),
            (missing, &created, Some(false)),
            // An operator that cannot write may have lost its Lease.
            (found(cloud("1")), &failed, None),
        ] {
            let answers = (found.clone(), map.clone());
            let api_server = Router::new().fallback(async move |request: Request| {
                let (found, map) = answers.clone();
                if request.method() == Method::GET {
                    return found;
                }
                assert!(request.uri().to_string().contains("dryRun=All"), "{request:?}");
                map
            });
            let client = Client::new(api_server, "estate");
            let object = json!({
                "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud", "metadata": cloud("1"), "spec": {},
            });
            let object = serde_json::from_value(object).unwrap();
            let may = may_delete(&client, &object).await;
            assert_eq!(may.ok(), expected, "{found:?} {map:?}");
        }
    }
}
