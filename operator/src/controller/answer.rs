//! Answers the questions of a plan, by asking the API server, guards, masters and Marathons.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::future::{join, join_all, ready, try_join};
use futures::stream::iter;
use k8s_openapi::api::core::v1::PersistentVolume;
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::api::storage::v1::StorageClass;
use kube::api::ListParams;
use kube::{Api, Client};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::disk_usage::{DISK_PATH, DiskUsage};
use mesoscloud_common::cloud::message;
use mesoscloud_common::cloud::names::{COMPONENT_LABEL, CloudId, INSTANCE_LABEL, SELECTOR};
use mesoscloud_common::cloud::ownership::cloud_of;
use mesoscloud_common::cloud::version::Version;
use mesoscloud_common::cloud::votes::{REPLICA_PATH, VOTES_PATH, VOTING, Votes};
use mesoscloud_common::election::elected::Known;
use mesoscloud_common::http::get;
use mesoscloud_marathon_api::beginning::Beginning;
use mesoscloud_marathon_api::responses::app::AppState;
use mesoscloud_marathon_api::responses::envelopes::One;
use mesoscloud_marathon_api::responses::info::Info;
use mesoscloud_marathon_api::responses::queue::Queue;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use super::context::Pass;
use super::framework;
use crate::plan::versions::Versions;
use crate::runtime::pages::list;
use crate::runtime::store::Object;
use crate::runtime::written::Written;
use crate::state::world::{Question, WaitingApp, World};
use crate::status::missing_pods::last_refusal;

/// Time limit for a guard's answer.
const GUARD_TIMEOUT: Duration = Duration::from_secs(1);
/// Time limit for the answer of a master or a Marathon, which can be long. Passes do not wait for it.
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the slaves' disk usage is not requested again. A cloud can have many slaves, and many reconciliations in a row.
const DISK_USAGE_LIFETIME: Duration = Duration::from_secs(20);
/// How many guards of slaves are asked at once.
const CONCURRENT_GUARDS: usize = 16;
/// How many events about a workload are read. Kubernetes merges those that repeat.
const EVENTS: usize = 1000;
/// How many apps' last failure is requested. One is enough to know that no task can run.
const ASKED_APPS: usize = 5;

impl Pass<'_> {
    /// Finds the answer and notes it. If a program of the cloud does not answer, that is noted too. Fails only if the API server does not
    /// answer.
    pub async fn answer(&self, question: Question, world: &mut World) -> kube::Result<()> {
        let Self { ctx, object, id, .. } = self;
        let client = &ctx.client;
        let answers = &mut world.answers;
        match question {
            Question::Members => {
                let ours = format!("{SELECTOR},{INSTANCE_LABEL}={}", id.name);
                let components = Component::ALL.into_iter().filter(|c| c.has_members());
                let components: Vec<_> = components.map(Component::label).collect();
                let members = format!("{ours},{COMPONENT_LABEL} in ({})", components.join(","));
                let (members, disks) = try_join(self.list(&members), self.list(&ours)).await?;
                // Listed last, so that no StatefulSet is older than its claims: a new member's disk must not look like a removed one's.
                let (sets, slaves) = try_join(self.list(&ours), self.list(&ours)).await?;
                world.note_members(sets, members, disks, slaves);
            }
            Question::StorageClass(name) => {
                // A disk without a class was created manually, and cannot grow.
                let class = match name.as_str() {
                    "" => None,
                    name => Api::<StorageClass>::all(client.clone()).get_opt(name).await?,
                };
                let grows = class.map(|class| class.allow_volume_expansion == Some(true));
                answers.storage_classes.insert(name, grows);
            }
            Question::Volume(name) => {
                let volume = match Api::<PersistentVolume>::all(client.clone()).get_opt(&name).await {
                    // A role of an earlier release does not allow it. Then every node counts as one that reaches the volume.
                    Err(kube::Error::Api(refusal)) if refusal.code == 403 => {
                        tracing::warn!(
                            name,
                            "no permission to read volumes: update the operator's ClusterRole"
                        );
                        None
                    }
                    volume => volume?,
                };
                let affinity = volume.and_then(|volume| volume.spec?.node_affinity?.required);
                answers.volumes.insert(name, affinity);
            }
            Question::PodsRefused(uid) => {
                let refused = pods_refused(client, id, &uid).await;
                answers.pods_refused.insert(uid, refused);
            }
            Question::Votes(guards) => {
                let votes = votes(&guards).await;
                answers.votes.insert(guards, votes);
            }
            Question::ReplicasVote(guards) => {
                answers.replicas_vote = Some(join_all(guards.into_iter().map(replica_votes)).await);
            }
            Question::DiskUsage(guards) => {
                let inquiry = ctx.memories.of(object, |memory| memory.disk_usage.clone());
                let mut known = inquiry
                    .last()
                    .filter(|(at, _)| at.elapsed() < DISK_USAGE_LIFETIME);
                if known.is_none() {
                    known = inquiry
                        .answer_to(async { Some((Instant::now(), disk_usage(guards).await)) })
                        .await;
                }
                answers.disk_usage = Some(known.map(|(_, usage)| usage).unwrap_or_default());
            }
            Question::WaitingApps(marathon) => {
                let inquiry = ctx.memories.of(object, |memory| memory.waiting_apps.clone());
                let waiting = inquiry.answer_to(waiting_apps(marathon)).await;
                answers.waiting_apps = Some(waiting.map_or(Known::Unknown, Known::Known));
            }
            Question::Framework {
                marathon,
                master,
                former,
            } => {
                let inquiry = ctx.memories.of(object, |memory| memory.framework.clone());
                let (access, asked) = (ctx.estates.marathon(object), (marathon, former.clone()));
                let key = asked.clone();
                let is_reachable = access.is_some() || self.cloud.spec.external.is_none();
                let asking = async move {
                    is_reachable.then_some(())?;
                    Some((key, framework::ask(marathon, access, master, former).await?))
                };
                // An earlier leader may have had another state.
                let answer = inquiry.answer_to(asking).await.filter(|(of, _)| *of == asked);
                answers.framework =
                    Some(answer.map_or(Known::Unknown, |(_, framework)| Known::Known(framework)));
            }
            Question::TurnToUpdate => {
                let (clouds, limit) = (ctx.stores.clouds.state(), ctx.settings.concurrent_updates);
                answers.turn = Some(ctx.memories.take_turn_to_update(object, &clouds, limit));
            }
            Question::Versions { master, marathon } => {
                let inquiry = ctx.memories.of(object, |memory| memory.versions.clone());
                let asked = [master, marathon];
                let asking = async move { Some((asked, running_versions(master, marathon).await)) };
                // Answers of earlier leaders may be outdated.
                let answer = inquiry.answer_to(asking).await.filter(|(of, _)| *of == asked);
                answers.versions = Some(answer.map(|(_, versions)| versions).unwrap_or_default());
            }
            Question::RegisteredUser {
                master,
                marathon,
                pods,
            } => {
                let inquiry = ctx.memories.of(object, |memory| memory.registered_user.clone());
                let is_current = |known: &([String; 2], String)| known.0 == pods;
                let mut known = inquiry.last().filter(is_current);
                if known.is_none() {
                    let pods = pods.clone();
                    let asking = async move { Some((pods, registered_user(master, &marathon).await?)) };
                    known = inquiry.answer_to(asking).await;
                }
                answers.registered_user = Some(known.filter(is_current).map(|(_, user)| user));
            }
        }
        Ok(())
    }

    /// The objects with these labels, if they belong to the cloud.
    async fn list<K: Object>(&self, labels: &str) -> kube::Result<Vec<K>> {
        let objects = Api::<K>::namespaced(self.ctx.client.clone(), &self.id.namespace);
        let mut found = objects.list(&ListParams::default().labels(labels)).await?.items;
        found.retain(|object| cloud_of(object).is_some());
        Ok(found)
    }
}

async fn pods_refused(client: &Client, id: &CloudId, uid: &str) -> Option<String> {
    // Longer ones are not Kubernetes' own.
    let events = Api::<Written<Event, { 16 << 10 }>>::namespaced(client.clone(), &id.namespace);
    let about = ListParams::default().fields(&format!("regarding.uid={uid}"));
    match list(&events, about, EVENTS).await {
        Ok(events) => {
            let events: Vec<_> = events.iter().filter_map(|event| event.read().ok()).collect();
            last_refusal(&events).map(str::to_owned)
        }
        Err(error) => {
            tracing::warn!(%error, "failed to find out why no pods are created");
            None
        }
    }
}

/// Whether the replica beside a guard votes; `None` if the guard does not answer.
async fn replica_votes(guard: SocketAddr) -> Option<bool> {
    let word = timeout(GUARD_TIMEOUT, get(guard, REPLICA_PATH))
        .await
        .ok()?
        .ok()?;
    Some(*word == *VOTING.as_bytes())
}

async fn disk_usage(guards: BTreeMap<String, SocketAddr>) -> BTreeMap<String, DiskUsage> {
    let requests = iter(guards).map(|(pod, guard)| async move {
        let response = timeout(GUARD_TIMEOUT, get(guard, DISK_PATH)).await.ok()?.ok()?;
        Some((pod, message::read(&response).ok()?))
    });
    requests
        .buffer_unordered(CONCURRENT_GUARDS)
        .filter_map(ready)
        .collect()
        .await
}

/// How many replicas vote, according to the guard that knows most of them; 0 if they are not enough for a new leader.
async fn votes(guards: &[SocketAddr]) -> usize {
    let votes = async |guard| {
        let answer = timeout(GUARD_TIMEOUT, get(guard, VOTES_PATH)).await.ok()?.ok()?;
        message::read::<Votes>(&answer).ok()
    };
    let votes = join_all(guards.iter().copied().map(votes)).await;
    let enough = votes.into_iter().flatten().filter(|votes| votes.suffice());
    enough.map(|votes| votes.voting).max().unwrap_or_default()
}

/// Apps that wait at a Marathon. Those whose start is delayed come first, because they have failed; the others may only wait for resources.
async fn waiting_apps(marathon: SocketAddr) -> Option<Vec<WaitingApp>> {
    let Queue { queue } = get_json(marathon, Queue::PATH).await?;
    let mut queue: Vec<_> = queue.into_iter().collect();
    queue.sort_by_key(|waiting| !waiting.is_delayed());
    let mut apps = Vec::new();
    for waiting in queue.into_iter().take(ASKED_APPS) {
        let (is_delayed, app) = (waiting.is_delayed(), waiting.app);
        let details = get_json::<One<AppState<0>>>(marathon, &format!("/v2/apps{}", app.id)).await;
        let Some(details) = details else { continue };
        let failure = details.app.last_task_failure.unwrap_or_default();
        apps.push(WaitingApp {
            id: app.id,
            user: app.user,
            is_delayed,
            failed_at: failure.timestamp.parse().ok(),
            message: failure.message,
            host: Some(failure.host).filter(|host| !host.is_empty()),
        });
    }
    Some(apps)
}

/// The frameworks in a master's `/state`, whose other fields can be large.
#[derive(Deserialize)]
struct State {
    #[serde(default)]
    frameworks: Beginning<Framework, 1000>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Framework {
    hostname: String,
    active: bool,
    user: String,
}

/// The user with which the Marathon at this host is registered.
async fn registered_user(master: SocketAddr, marathon: &str) -> Option<String> {
    user_of(get_json(master, "/state").await?, marathon)
}

/// The user with which the framework at this host is registered, if it is.
fn user_of(state: State, host: &str) -> Option<String> {
    let mut frameworks = state.frameworks.into_iter();
    let ours = frameworks.find(|framework| framework.hostname == host && framework.active)?;
    Some(ours.user)
}

/// The version of a slave, in a master's list of slaves.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Program {
    version: String,
}

/// The slaves that a master knows.
#[derive(Deserialize)]
struct Slaves {
    slaves: Beginning<Program, 10_000>,
}

impl Slaves {
    /// The oldest version.
    fn oldest(&self) -> Option<Version> {
        let versions = self.slaves.iter().map(|slave| Version::parse(&slave.version));
        versions.flatten().min()
    }
}

async fn running_versions(master: Option<SocketAddr>, marathon: Option<SocketAddr>) -> Versions {
    let slaves = async { get_json::<Slaves>(master?, "/slaves").await };
    let marathon = async { get_json::<Info>(marathon?, Info::PATH).await };
    let (slaves, marathon) = join(slaves, marathon).await;
    let slaves = slaves.and_then(|slaves| slaves.oldest());
    let marathon = marathon.and_then(|marathon| Version::parse(&marathon.version));
    let versions = [(Component::Slave, slaves), (Component::Marathon, marathon)];
    let known = versions
        .into_iter()
        .filter_map(|(of, version)| Some((of, version?)));
    known.collect()
}

async fn get_json<T: DeserializeOwned>(from: SocketAddr, path: &str) -> Option<T> {
    let answer = timeout(PROGRAM_TIMEOUT, get(from, path)).await.ok()?.ok()?;
    serde_json::from_slice(&answer).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_oldest_slave_counts() {
        let slaves = json!([{"id": "S1", "version": "1.2.0"}, {"id": "S2", "version": "0.28.1"}]);
        for (slaves, expected) in [(slaves, Some(Version(0, 28))), (json!([]), None)] {
            let known: Slaves = serde_json::from_value(json!({"slaves": slaves})).unwrap();
            assert_eq!(known.oldest(), expected, "{slaves}");
        }
    }

    #[test]
    fn the_user_is_that_of_the_active_framework() {
        let state = json!({"slaves": [], "frameworks": [
            {"hostname": "spark", "active": true, "user": "root"},
            {"hostname": "m1", "active": false, "user": "nobody"},
            {"hostname": "m1", "active": true, "user": "?"},
        ]});
        let state = || serde_json::from_value::<State>(state.clone()).unwrap();
        assert_eq!(user_of(state(), "m1").as_deref(), Some("?"));
        assert_eq!(user_of(state(), "m2"), None);
    }
}
