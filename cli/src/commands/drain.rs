//! Removes the slaves of a node, one after another, so that the node can be shut down.
//!
//! Mesos' own maintenance mode does not help, because Marathon 1.1 does not support it: all tasks of the machine would end at once, and
//! its slaves would restart and be refused again and again. Instead, the slaves' pods are deleted. Each slave unregisters from the master,
//! Marathon starts its tasks elsewhere, and a taint keeps new slaves away.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use clap::Args;
use k8s_openapi::api::core::v1::{Node, Pod, Taint};
use kube::api::{DeleteParams, ListParams, PostParams};
use kube::runtime::wait::{await_condition, conditions::is_deleted};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{COMPONENT_LABEL, INSTANCE_LABEL, SELECTOR};
use mesoscloud_crds::MesosCloud;
use tokio::time::{Instant, sleep, timeout};

use crate::cluster::cloud::Cloud;
use crate::marathon::apps::{apps_of, pods_of};
use crate::output::text::{described, escaped};

/// Taint that keeps slaves away from a node.
const TAINT: &str = "mesoscloud.io/drained";
/// Longest wait until a slave has ended.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(120);
/// Longest wait until its tasks run elsewhere: their images may have to be pulled.
const START_TIMEOUT: Duration = Duration::from_secs(300);
/// Interval at which the apps are checked.
const INTERVAL: Duration = Duration::from_secs(1);

/// Options of `drain`.
#[derive(Debug, Args)]
pub struct Drain {
    /// Name of the node.
    node: String,
    /// Drains the node even if its tasks cannot run elsewhere, if apps are already missing instances, or if a Marathon does not respond.
    #[arg(long)]
    force: bool,
    /// Allows slaves on the node again.
    #[arg(long, conflicts_with = "force")]
    undo: bool,
}

/// Namespace and name.
type CloudName = (String, String);
/// For each app and pod of Marathon, by id: how many instances serve, and how many should.
type Serving = BTreeMap<String, (i64, i64)>;

/// The slaves of one cloud on the node.
#[derive(Debug, Default, PartialEq)]
struct Leaving {
    /// The name and UID of each.
    slaves: Vec<(String, String)>,
    /// Whether the cloud has other slaves, which can run their tasks.
    has_others: bool,
}

/// What a drain begins with: the slaves that leave, and what served before.
type Survey = (BTreeMap<CloudName, Leaving>, BTreeMap<CloudName, Serving>);

impl Drain {
    /// Drains the node. If tasks cannot run elsewhere, the remaining slaves keep running.
    pub async fn run(&self, client: &Client) -> Result<()> {
        let Self { node, force, undo } = self;
        if *undo {
            set_taint(client, node, false).await?;
            println!("{node} can run slaves again");
            return Ok(());
        }
        let (leaving, before) = self.survey(client).await?;
        set_taint(client, node, true).await?;
        // However this command ends, the taint stays.
        println!("{node} gets no new slaves until you run `kubectl mesos drain {node} --undo`");
        for (cloud, leaving) in &leaving {
            let pods = Api::<Pod>::namespaced(client.clone(), &cloud.0);
            for (name, uid) in &leaving.slaves {
                pods.delete(name, &DeleteParams::default()).await?;
                let gone = await_condition(pods.clone(), name, is_deleted(uid));
                timeout(LEAVE_TIMEOUT, gone).await.with_context(|| {
                    format!(
                        "{name} has not terminated. If {node} is dead, run `kubectl delete pod {name} -n {} --force`, then drain it again",
                        cloud.0
                    )
                })??;
                println!("{name} has terminated");
                let Some(before) = before.get(cloud) else {
                    continue;
                };
                match wait_until_served(client, cloud, before).await {
                    Err(error) if *force => eprintln!("{}", escaped(&described(&error))),
                    served => served?,
                }
            }
        }
        println!("{node} no longer runs any Mesos tasks");
        Ok(())
    }

    /// Waits until no app lacks an instance, because the next slave could have the last one: only Marathon knows what an earlier drain has
    /// ended.
    async fn survey(&self, client: &Client) -> Result<Survey> {
        let end = Instant::now() + START_TIMEOUT;
        let slaves = Api::<Pod>::all(client.clone());
        let mut has_told = false;
        loop {
            let selector = format!("{SELECTOR},{COMPONENT_LABEL}={}", Component::Slave);
            let slaves = slaves.list(&ListParams::default().labels(&selector)).await?.items;
            let leaving = leaving(&slaves, &self.node)?;
            let mut before = BTreeMap::new();
            for (cloud, Leaving { has_others, .. }) in &leaving {
                let (namespace, name) = cloud;
                if *has_others {
                    match serving(client, cloud).await {
                        Ok(serving) => drop(before.insert(cloud.clone(), serving)),
                        Err(error) if self.force => eprintln!("{}", escaped(&described(&error))),
                        Err(error) => {
                            return Err(error.context(
                                "nothing was drained (use --force to drain without knowing the apps)",
                            ));
                        }
                    }
                } else if !self.force {
                    bail!(
                        "cloud {name} in {namespace} has no other slave that is ready, so its tasks cannot run elsewhere. Use --force to \
                         stop them anyway"
                    );
                }
            }
            let lacking: Vec<_> = before.values().flat_map(lacking).collect();
            if self.force || lacking.is_empty() {
                return Ok((leaving, before));
            }
            let lacking = escaped(&lacking.join(", "));
            if Instant::now() > end {
                bail!(
                    "nothing was drained, because these apps are missing instances: {lacking}. Use --force to stop the tasks anyway"
                );
            }
            if !has_told {
                eprintln!("waiting for the missing instances of {lacking}; --force does not wait");
                has_told = true;
            }
            sleep(INTERVAL).await;
        }
    }
}

/// The slaves on a node, by cloud. A slave that tolerates the taint would be recreated at once, so it is an error.
fn leaving(slaves: &[Pod], node: &str) -> Result<BTreeMap<CloudName, Leaving>> {
    let cloud_of = |slave: &Pod| {
        let name = slave.labels().get(INSTANCE_LABEL).cloned();
        (slave.namespace().unwrap_or_default(), name.unwrap_or_default())
    };
    let is_here = |slave: &&Pod| slave.spec.as_ref().and_then(|spec| spec.node_name.as_deref()) == Some(node);
    let (here, elsewhere): (Vec<_>, Vec<_>) = slaves.iter().partition(is_here);
    let elsewhere = elsewhere.into_iter().filter(|slave| is_ready(slave));
    let with_others: BTreeSet<_> = elsewhere.map(cloud_of).collect();
    let mut leaving = BTreeMap::<_, Leaving>::new();
    for slave in here {
        let (cloud, name) = (cloud_of(slave), slave.name_any());
        ensure!(
            !tolerates_taint(slave),
            "{name} would be recreated at once: spec.slaves.tolerations of cloud {} tolerates every taint. List only the taints that the \
             slaves should tolerate",
            cloud.1
        );
        let has_others = with_others.contains(&cloud);
        let of_cloud = leaving.entry(cloud).or_default();
        of_cloud.has_others = has_others;
        of_cloud.slaves.push((name, slave.uid().unwrap_or_default()));
    }
    Ok(leaving)
}

fn is_ready(pod: &Pod) -> bool {
    let conditions = pod.status.as_ref().and_then(|status| status.conditions.as_ref());
    let mut conditions = conditions.into_iter().flatten();
    pod.metadata.deletion_timestamp.is_none()
        && conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True")
}

fn tolerates_taint(pod: &Pod) -> bool {
    let tolerations = pod.spec.as_ref().and_then(|spec| spec.tolerations.as_ref());
    tolerations.into_iter().flatten().any(|toleration| {
        let (key, effect) = (toleration.key.as_deref(), toleration.effect.as_deref());
        key.is_none_or(|key| key == TAINT) && effect.is_none_or(|effect| effect == "NoSchedule")
    })
}

/// Adds the taint to a node, or removes it.
async fn set_taint(client: &Client, node: &str, is_drained: bool) -> Result<()> {
    let nodes = Api::<Node>::all(client.clone());
    let mut changed = nodes.get(node).await?;
    let spec = changed.spec.get_or_insert_default();
    let taints = spec.taints.get_or_insert_default();
    taints.retain(|taint| taint.key != TAINT);
    if is_drained {
        taints.push(Taint {
            key: TAINT.to_owned(),
            effect: "NoSchedule".to_owned(),
            ..Taint::default()
        });
    }
    nodes.replace(node, &PostParams::default(), &changed).await?;
    Ok(())
}

/// The apps and pods of a cloud, from the Marathon that leads now.
async fn serving(client: &Client, cloud: &CloudName) -> Result<Serving> {
    let (namespace, name) = cloud;
    let serving = ask_marathon(client, cloud).await;
    serving.with_context(|| format!("cannot list the apps of cloud {name} in {namespace}"))
}

async fn ask_marathon(client: &Client, (namespace, name): &CloudName) -> Result<Serving> {
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), namespace);
    let cloud = Cloud {
        client: client.clone(),
        object: clouds.get(name).await?,
    };
    let (apps, pods) = (apps_of(&cloud).await?, pods_of(&cloud).await?);
    let apps = apps.iter().map(|app| Ok((app.id().to_owned(), app.counts()?)));
    let pods = pods.iter().map(|pod| Ok((pod.id.clone(), pod.counts())));
    apps.chain(pods).collect()
}

/// Waits until as many instances of each app and pod serve as `before`.
async fn wait_until_served(client: &Client, cloud: &CloudName, before: &Serving) -> Result<()> {
    let end = Instant::now() + START_TIMEOUT;
    loop {
        // Marathon's leader may have been on the node too.
        let missing = serving(client, cloud).await.map(|now| missing(before, &now));
        match missing {
            Ok(missing) if missing.is_empty() => return Ok(()),
            Ok(missing) if Instant::now() > end => {
                bail!("no other slave has room for {}", missing.join(", "))
            }
            Err(error) if Instant::now() > end => return Err(error),
            _ => sleep(INTERVAL).await,
        }
    }
}

/// Apps and pods with fewer serving instances than before, except those that were deleted or scaled down meanwhile.
fn missing(before: &Serving, now: &Serving) -> Vec<String> {
    let is_missing = |(id, (serving, wanted)): &(&String, &(i64, i64))| {
        let (before, _) = before.get(*id).copied().unwrap_or_default();
        *serving < before.min(*wanted)
    };
    now.iter().filter(is_missing).map(|(id, _)| id.clone()).collect()
}

/// Apps and pods with fewer serving instances than they should have. Those without any have none to lose.
fn lacking(serving: &Serving) -> Vec<String> {
    let is_lacking = |(_, (serving, wanted)): &(&String, &(i64, i64))| (1..*wanted).contains(serving);
    let lacking = serving.iter().filter(is_lacking);
    lacking
        .map(|(id, (serving, wanted))| format!("{id} ({serving}/{wanted})"))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn slave(name: &str, cloud: &str, node: &str, is_ready: bool, tolerations: Value) -> Pod {
        serde_json::from_value(json!({
            "metadata": {
                "name": name, "uid": name, "namespace": "estate", "labels": {INSTANCE_LABEL: cloud},
            },
            "spec": {"nodeName": node, "containers": [], "tolerations": tolerations},
            "status": {"conditions": [{"type": "Ready", "status": if is_ready { "True" } else { "False" }}]},
        }))
        .unwrap()
    }

    #[test]
    fn tasks_can_run_where_their_cloud_has_a_ready_slave() {
        let gpu = json!([{"key": "gpu", "operator": "Exists"}]);
        let slaves = [
            slave("a", "blue", "old", true, json!([])),
            slave("b", "blue", "old", false, gpu),
            slave("c", "blue", "new", true, json!([])),
            slave("d", "green", "old", true, json!([])),
            slave("e", "green", "new", false, json!([])),
        ];
        let of = |cloud: &str| ("estate".to_owned(), cloud.to_owned());
        let leaving_slaves = |names: &[&str], has_others| Leaving {
            slaves: names
                .iter()
                .map(|name| (name.to_string(), name.to_string()))
                .collect(),
            has_others,
        };
        let expected = [
            (of("blue"), leaving_slaves(&["a", "b"], true)),
            (of("green"), leaving_slaves(&["d"], false)),
        ];
        assert_eq!(leaving(&slaves, "old").unwrap(), expected.into());
    }

    #[test]
    fn a_slave_that_tolerates_every_taint_is_an_error() {
        for (toleration, is_error) in [
            (json!({"operator": "Exists"}), true),
            (json!({"operator": "Exists", "effect": "NoSchedule"}), true),
            (json!({"operator": "Exists", "effect": "NoExecute"}), false),
            (json!({"key": "gpu", "operator": "Exists"}), false),
        ] {
            let slaves = [slave("a", "blue", "old", true, json!([toleration]))];
            assert_eq!(leaving(&slaves, "old").is_err(), is_error, "{toleration}");
        }
    }

    #[test]
    fn an_app_lacks_instances_while_it_has_some_to_lose() {
        let apps = [
            ("/whole", (2, 2)),
            ("/partly", (1, 2)),
            ("/broken", (0, 2)),
            ("/stopped", (0, 0)),
        ];
        let serving = apps.map(|(id, numbers)| (id.to_owned(), numbers)).into();
        assert_eq!(lacking(&serving), ["/partly (1/2)"]);
    }

    #[test]
    fn an_app_is_missing_until_as_many_instances_serve_as_before() {
        let serving = |apps: &[(&str, (i64, i64))]| -> Serving {
            apps.iter()
                .map(|(id, numbers)| (id.to_string(), *numbers))
                .collect()
        };
        let (deleted, new) = (("/deleted", (1, 1)), ("/new", (0, 1)));
        let before = serving(&[
            ("/whole", (2, 2)),
            ("/partly", (1, 5)),
            ("/scaled", (3, 3)),
            deleted,
        ]);
        let now = serving(&[("/whole", (1, 2)), ("/partly", (1, 5)), ("/scaled", (1, 1)), new]);
        assert_eq!(missing(&before, &now), ["/whole"]);
        let now = serving(&[("/whole", (2, 2)), ("/partly", (0, 5))]);
        assert_eq!(missing(&before, &now), ["/partly"]);
    }
}
