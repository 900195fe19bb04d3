//! What the operator learns when it asks: the API server, ZooKeeper and the cloud's programs.

use std::collections::BTreeMap;
use std::sync::Arc;

use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::version::Version;
use mesoscloud_common::election::candidate::Candidate;
use mesoscloud_common::election::elected::{Elected, Known};
use mesoscloud_operator::state::world::{Framework, Objects, Question, Turn, World};

use crate::cluster::Cluster;
use crate::operator::Simulation;

impl Simulation {
    pub fn answer(&self, question: Question, world: &mut World) {
        let cluster = &self.cluster;
        let answers = &mut world.answers;
        match question {
            Question::Members => {
                let current = self.with_copies(cluster.objects.clone());
                let Objects {
                    stateful_sets,
                    pods,
                    claims,
                    daemon_sets,
                    ..
                } = &current;
                world.note_members(all(stateful_sets), all(pods), all(claims), all(daemon_sets));
            }
            Question::StorageClass(class) => drop(answers.storage_classes.insert(class, Some(true))),
            Question::Volume(name) => {
                let nodes = Cluster::nodes_of_volume(&name);
                answers.volumes.insert(name, Some(nodes));
            }
            Question::PodsRefused(uid) => drop(answers.pods_refused.insert(uid, None)),
            Question::Votes(guards) => {
                let masters = cluster
                    .members
                    .iter()
                    .filter(|m| m.component == Component::Master);
                let voting = masters.filter(|m| cluster.serves(m)).count();
                let known = if self.are_answers_late { 0 } else { voting };
                answers.votes.insert(guards, known);
            }
            Question::DiskUsage(_) => answers.disk_usage = Some(BTreeMap::new()),
            Question::ReplicasVote(guards) => answers.replicas_vote = Some(vec![None; guards.len()]),
            Question::WaitingApps(_) if self.are_answers_late => answers.waiting_apps = Some(Known::Unknown),
            Question::Versions { .. } if self.are_answers_late => {
                answers.versions = Some(BTreeMap::new());
            }
            Question::RegisteredUser { .. } if self.are_answers_late => {
                answers.registered_user = Some(None);
            }
            Question::Framework { .. } if self.are_answers_late => answers.framework = Some(Known::Unknown),
            Question::Framework { .. } => {
                answers.framework = Some(Known::Known(Framework {
                    id: Some("the-only-one".to_owned()),
                    former_has_tasks: Known::Unknown,
                }));
            }
            Question::WaitingApps(_) => answers.waiting_apps = Some(Known::Known(Vec::new())),
            Question::TurnToUpdate if self.are_others_first => {
                answers.turn = Some(Turn::Later("another is updated first".to_owned()));
            }
            Question::TurnToUpdate => answers.turn = Some(Turn::Next),
            Question::Versions { .. } => {
                let sets = self.cluster.objects.daemon_sets.iter();
                let images = sets.filter_map(|set| {
                    let pod = set.spec.as_ref()?.template.spec.as_ref()?;
                    Version::of_image(pod.containers.first()?.image.as_deref()?)
                });
                let oldest = images.min().map(|version| (Component::Slave, version));
                answers.versions = Some(oldest.into_iter().collect());
            }
            Question::RegisteredUser { .. } => answers.registered_user = Some(Some("root".to_owned())),
        }
    }

    /// The leaders as the operator finds them in ZooKeeper.
    pub fn elected(&self) -> Elected {
        if !self.knows_leaders {
            return Elected::default();
        }
        let leaders = &self.cluster.leaders;
        let candidate = |component, port| {
            let ordinal = leaders.get(&component)?;
            let member = self.cluster.member(component, *ordinal)?;
            Some(Candidate {
                node: format!("json.info_{}", member.uid),
                host: self.id.member_host(component, *ordinal),
                address: match component {
                    Component::Master => format!("10.244.0.{}:{port}", ordinal + 1),
                    _ => format!("{}:{port}", self.id.member_host(component, *ordinal)),
                },
                ..Candidate::default()
            })
        };
        let zookeeper = leaders.get(&Component::ZooKeeper);
        Elected {
            mesos: Known::Known(candidate(Component::Master, 5050)),
            marathon: Known::Known(candidate(Component::Marathon, 8080)),
            marathon_rival: None,
            zookeeper: Known::Known(zookeeper.map(|n| self.id.member(Component::ZooKeeper, *n))),
        }
    }
}

fn all<K: Clone>(objects: &[Arc<K>]) -> Vec<K> {
    objects.iter().map(|object| K::clone(object)).collect()
}
