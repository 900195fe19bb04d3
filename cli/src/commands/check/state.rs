//! How a cloud is: what its status says, and which of its apps do not run.

use anyhow::Result;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::cloud::backup;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::condition::{DISK_SPACE_AVAILABLE, UPDATE_AVAILABLE};
use mesoscloud_crds::spec::MesosCloudSpec;
use mesoscloud_crds::status::{BackupResult, MesosCloudStatus};
use mesoscloud_crds::{MarathonApp, MesosCloud};
use tokio::join;

use super::{compatibility, takeover};
use crate::backup::mark::Mark;
use crate::cluster::cloud::Cloud;
use crate::cluster::conditions::is_problem;
use crate::inspect::answer::{Answer, answer};
use crate::inspect::finding::Finding;
use crate::marathon::apps::{App, apps_of, pods_of};

/// Most apps that are listed.
const LISTED: usize = 10;

/// The conditions, the leaders, and the apps. `spec` is the one that the cloud has, or is about to get.
pub async fn check(client: &Client, object: MesosCloud, spec: &MesosCloudSpec) -> Vec<Finding> {
    let status = object.status.clone().unwrap_or_default();
    let unfinished = Mark::of(&object).map(|mark| Finding::Bad(mark.problem(), Mark::REMEDY.to_owned()));
    let mut findings = Vec::from_iter(unfinished);
    findings.extend(components(&status));
    findings.extend(whole(&status));
    findings.push(leaders(&status, object.spec.external.is_none()));
    findings.push(backups(&object));

    let (name, namespace) = (object.name_any(), object.namespace().unwrap_or_default());
    let declared = Api::<MarathonApp>::namespaced(client.clone(), &namespace);
    let cloud = Cloud {
        client: client.clone(),
        object,
    };
    let everything = ListParams::default();
    let (declared, in_marathon) = join!(answer(declared.list(&everything)), answer(apps_of(&cloud)));
    let others = match &in_marathon {
        Ok(apps) => answer(undeclared(&cloud, apps)).await,
        Err(why) => Err(why.clone()),
    };
    let declared = declared.map(|mut declared| {
        declared.items.retain(|app| app.spec.cloud_ref.name == name);
        declared.items
    });
    findings.extend(compatibility::check(
        spec,
        declared.as_deref().unwrap_or_default(),
        &in_marathon.unwrap_or_default(),
    ));
    findings.extend(apps(declared, others));
    findings.extend(Box::pin(takeover::check(&cloud)).await);
    findings
}

/// Each component: how many of its members serve, and why the others do not.
fn components(status: &MesosCloudStatus) -> Vec<Finding> {
    let (mut findings, mut ready) = (Vec::new(), Vec::new());
    for (name, condition, members) in [
        ("ZooKeeper", Component::ZooKeeper.condition(), &status.zookeeper),
        ("masters", Component::Master.condition(), &status.masters),
        ("Marathon", Component::Marathon.condition(), &status.marathon),
        ("slaves", Component::Slave.condition(), &status.slaves),
        ("proxies", Component::MesosProxy.condition(), &status.proxies),
    ] {
        let mut conditions = status.conditions.iter();
        let Some(condition) = conditions.find(|found| found.type_ == condition) else {
            continue;
        };
        if !is_problem(condition) {
            ready.push(format!("{name} {}", members.summary));
            continue;
        }
        let what = format!(
            "{name}: {} members are ready ({})",
            members.summary, condition.reason
        );
        findings.push(if members.ready == 0 {
            Finding::Bad(what, condition.message.clone())
        } else {
            Finding::Doubt(what, condition.message.clone())
        });
    }
    if !ready.is_empty() {
        findings.insert(0, Finding::Good(format!("{} are ready", ready.join(", "))));
    }
    findings
}

/// What concerns the whole cloud, each message once.
fn whole(status: &MesosCloudStatus) -> Vec<Finding> {
    let conditions = &status.conditions;
    if conditions.is_empty() {
        return vec![Finding::Bad(
            "no operator has reconciled the cloud yet".to_owned(),
            "install the operator, or see its problems above".to_owned(),
        )];
    }
    let what = |condition: &Condition| {
        Some(match condition.type_.as_str() {
            "Stalled" => "the operator cannot continue until you act",
            "Ready" => "the cloud is not ready",
            "Reconciling" => "the operator is changing the cloud",
            UPDATE_AVAILABLE => "an update is available for the cloud's pods",
            DISK_SPACE_AVAILABLE => "a slave is running out of disk space",
            _ => return None,
        })
    };
    let mut findings: Vec<Finding> = Vec::new();
    let mut said: Vec<&str> = Vec::new();
    // Its message is also that of `Ready`, but a person has to act.
    let stalled = |condition: &&Condition| condition.type_ == "Stalled";
    let ordered = conditions.iter().filter(stalled).chain(conditions);
    for condition in ordered.filter(|condition| is_problem(condition)) {
        let Some(what) = what(condition) else { continue };
        let message = condition.message.as_str();
        if said.contains(&message) {
            continue;
        }
        said.push(message);
        let (what, message) = (format!("{what} ({})", condition.reason), message.to_owned());
        findings.push(if condition.type_ == "Stalled" {
            Finding::Bad(what, message)
        } else {
            Finding::Doubt(what, message)
        });
    }
    findings
}

/// Whether each election has a winner. That of an existing estate's ZooKeeper is its own affair.
fn leaders(status: &MesosCloudStatus, has_members: bool) -> Finding {
    let leaders = &status.leaders;
    let (mut leading, mut missing) = (Vec::new(), Vec::new());
    for (what, leader, is_expected) in [
        ("ZooKeeper member", &leaders.zookeeper, has_members),
        ("Mesos master", &leaders.mesos, true),
        ("Marathon", &leaders.marathon, true),
    ] {
        match leader {
            Some(leader) => leading.push(leader.name.as_str()),
            None if is_expected => missing.push(what),
            None => {}
        }
    }
    if missing.is_empty() {
        return Finding::Good(format!("the leaders are {}", leading.join(", ")));
    }
    Finding::Bad(
        format!("there is no leading {}", missing.join(", and no leading ")),
        "wait a few seconds for the election. If there is still no leader, `kubectl mesos status --watch` shows what is missing"
            .to_owned(),
    )
}

/// Whether the cloud has scheduled backups, and how the last one went.
fn backups(cloud: &MesosCloud) -> Finding {
    let Some(setting) = &cloud.spec.backup else {
        return Finding::Doubt(
            "no backups are scheduled".to_owned(),
            "set spec.backup, unless something else runs `kubectl mesos backup`".to_owned(),
        );
    };
    let results = cloud.status.as_ref().and_then(|status| status.backup.clone());
    let results = results.unwrap_or_default();
    let time = |result: &BackupResult| result.time.0.strftime("%F %T UTC").to_string();
    match (results.current_failure(), &results.last_success) {
        (Some(failure), _) => Finding::Bad(
            format!("the backup at {} failed", time(failure)),
            failure.message.clone(),
        ),
        (None, Some(success)) => Finding::Good(format!("the last backup was made at {}", time(success))),
        (None, None) => Finding::Doubt(
            format!(
                "no backup has been made yet; the schedule is {}",
                setting.schedule
            ),
            format!(
                "`kubectl create job -n {} --from=cronjob/{} first` makes one now",
                cloud.namespace().unwrap_or_default(),
                backup::name(&cloud.name_any())
            ),
        ),
    }
}

/// An app or pod of Marathon's: its id, how many instances serve, and how many there should be.
type Running = (String, i64, i64);

/// Those without a MarathonApp.
async fn undeclared(cloud: &Cloud, apps: &[App]) -> Result<Vec<Running>> {
    let apps = apps.iter().filter(|app| app.declared.is_none());
    let (pods, running) = (pods_of(cloud).await?, |id: &str, (serving, all)| {
        (id.to_owned(), serving, all)
    });
    let apps = apps.map(|app| Ok(running(app.id(), app.counts()?)));
    apps.chain(pods.iter().map(|pod| Ok(running(&pod.id, pod.counts()))))
        .collect()
}

/// Those that do not run.
fn apps(declared: Answer<Vec<MarathonApp>>, others: Answer<Vec<Running>>) -> Vec<Finding> {
    let (mut troubled, mut unknown, mut count) = (Vec::new(), Vec::new(), 0);
    match declared {
        Ok(declared) => {
            count += declared.len();
            troubled.extend(declared.iter().filter_map(declared_trouble));
        }
        Err(why) => unknown.push(Finding::unknown("whether the MarathonApps are running", &why)),
    }
    match others {
        Ok(others) => {
            count += others.len();
            let lacking = others
                .into_iter()
                .filter(|(_, serving, instances)| serving < instances);
            troubled.extend(lacking.map(|(id, serving, instances)| {
                Finding::Doubt(
                    format!("{id} has {serving} of {instances} instances"),
                    "`kubectl mesos ui` links to Marathon's web UI, which shows why".to_owned(),
                )
            }));
        }
        Err(why) => unknown.push(Finding::unknown(
            "whether the apps without a MarathonApp are running",
            &why,
        )),
    }
    if troubled.is_empty() && unknown.is_empty() {
        return vec![Finding::Good(match count {
            0 => "there are no apps yet".to_owned(),
            count => format!("all apps are running: {count}"),
        })];
    }
    let more = troubled.len().saturating_sub(LISTED);
    troubled.truncate(LISTED);
    if more > 0 {
        troubled.push(Finding::Doubt(
            format!("{more} more apps are not ready"),
            "`kubectl mesos apps` lists them all".to_owned(),
        ));
    }
    troubled.extend(unknown);
    troubled
}

fn declared_trouble(app: &MarathonApp) -> Option<Finding> {
    let status = app.status.as_ref();
    let mut conditions = status.iter().flat_map(|status| &status.conditions);
    let name = app.name_any();
    let Some(ready) = conditions.find(|condition| condition.type_ == "Ready") else {
        return Some(Finding::Doubt(
            format!("no operator has reconciled the MarathonApp {name} yet"),
            "wait a few seconds, or see above whether the operator is running".to_owned(),
        ));
    };
    is_problem(ready).then(|| {
        let what = format!("the MarathonApp {name} is not ready ({})", ready.reason);
        Finding::Doubt(what, ready.message.clone())
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn condition(type_: &str, status: &str, reason: &str, message: &str) -> Value {
        let at = "2026-01-01T00:00:00Z";
        json!({"type": type_, "status": status, "reason": reason, "message": message, "lastTransitionTime": at})
    }

    fn lines(findings: Vec<Finding>) -> Vec<String> {
        findings.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn problems_are_told_once_and_by_their_weight() {
        let members =
            |ready| json!({"desired": 3, "ready": ready, "updated": 3, "summary": format!("{ready}/3")});
        let full = "cloud-zk-0 found its disk full. Enlarge storage.size, or free the disk.";
        let status: MesosCloudStatus = serde_json::from_value(json!({
            "conditions": [
                condition("Ready", "False", "DiskFull", full),
                condition("Reconciling", "False", "DiskFull", "see Stalled"),
                condition("Stalled", "True", "DiskFull", full),
                condition("ZooKeeperReady", "False", "DiskFull", "2 of 3 ready"),
                condition("MastersReady", "True", "ComponentReady", "3 of 3 ready"),
                condition("SlavesReady", "False", "NoDockerSocket", "no Docker answers"),
                condition("UpdateAvailable", "True", "MadeByAnotherOperator", "approve it"),
            ],
            "zookeeper": members(2), "masters": members(3), "slaves": members(0),
        }))
        .unwrap();
        assert_eq!(
            lines(components(&status)),
            [
                "✓ masters 3/3 are ready",
                "! ZooKeeper: 2/3 members are ready (DiskFull)\n  2 of 3 ready",
                "✗ slaves: 0/3 members are ready (NoDockerSocket)\n  no Docker answers",
            ]
        );
        assert_eq!(
            lines(whole(&status)),
            [
                format!("✗ the operator cannot continue until you act (DiskFull)\n  {full}"),
                "! an update is available for the cloud's pods (MadeByAnotherOperator)\n  approve it"
                    .to_owned(),
            ]
        );
        assert!(matches!(
            whole(&MesosCloudStatus::default())[..],
            [Finding::Bad(..)]
        ));
    }

    #[test]
    fn every_election_needs_a_winner() {
        let leader = |name: &str| json!({"name": name, "address": "10.0.0.1:1"});
        let two = json!({"mesos": leader("master-0"), "marathon": leader("marathon-1")});
        for (found, has_members, expected) in [
            (&two, false, "✓ the leaders are master-0, marathon-1"),
            (&two, true, "✗ there is no leading ZooKeeper member"),
            (
                &json!({}),
                false,
                "✗ there is no leading Mesos master, and no leading Marathon",
            ),
        ] {
            let status = serde_json::from_value(json!({"leaders": found})).unwrap();
            let found = leaders(&status, has_members).to_string();
            assert!(found.starts_with(expected), "{found}");
        }
    }

    #[test]
    fn apps_that_do_not_run_are_listed() {
        let app = |ready: &str| -> MarathonApp {
            let conditions = [condition("Ready", ready, "TaskFailed", "its image is missing")];
            serde_json::from_value(json!({
                "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": "web"},
                "spec": {"cloudRef": {"name": "cloud"}, "app": {"id": "/web"}}, "status": {"conditions": conditions},
            }))
            .unwrap()
        };
        let other = |serving| ("/shop/db".to_owned(), serving, 2);
        let forbidden = || Err("forbidden".to_owned());
        for (declared, others, expected) in [
            (Ok(vec![]), Ok(vec![]), &["✓ there are no apps yet"][..]),
            (
                Ok(vec![app("True")]),
                Ok(vec![other(2)]),
                &["✓ all apps are running: 2"],
            ),
            (
                Ok(vec![app("False")]),
                Ok(vec![other(1)]),
                &[
                    "! the MarathonApp web is not ready (TaskFailed)",
                    "! /shop/db has 1 of 2",
                ],
            ),
            (Ok(vec![]), forbidden(), &["! not known: whether the apps"]),
            (Ok(vec![]), Ok(vec![other(0); 12]), &["! /shop/db"; 10]),
        ] {
            let found = lines(apps(declared, others));
            assert!(found.len() >= expected.len(), "{found:?}");
            for (found, expected) in found.iter().zip(expected) {
                assert!(found.starts_with(expected), "{found}");
            }
        }
        let found = lines(apps(Ok(vec![]), Ok(vec![other(0); 12])));
        assert_eq!(found.len(), 11);
        assert!(found[10].starts_with("! 2 more apps"), "{found:?}");
    }
}
