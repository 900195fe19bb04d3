//! How many members a component has, and how many of them serve or run the current spec.

use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
use k8s_openapi::api::core::v1::Pod;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::quorum::number_of;

use crate::objects::inputs::Resources;
use crate::state::action::Desired;
use crate::state::member::{Member, is_ready, is_terminating, target};
use crate::state::validate::ValidatedCloud;
use crate::state::world::World;

/// Specified and existing members of a component.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Count {
    pub component: Component,
    /// `None` while it is unknown.
    pub desired: Option<i32>,
    /// How many serve.
    pub ready: i32,
    /// How many run the current spec.
    pub updated: i32,
    /// How many run an older one.
    pub outdated: i32,
}

impl Count {
    /// Whether as many members serve as should run.
    pub fn serves(&self) -> bool {
        let desired = self.desired.unwrap_or_default();
        desired > 0 && self.ready >= desired
    }

    /// Whether they also run the current spec.
    pub fn is_updated(&self) -> bool {
        // A Deployment's older pods serve until the newer ones do.
        self.serves() && self.outdated == 0 && Some(self.updated) >= self.desired
    }

    /// Whether that is so, and no change is under way.
    pub fn is_done(&self, findings: &[Finding]) -> bool {
        self.is_updated() && self.under_way(findings).is_none()
    }

    /// The present change of the component.
    pub fn under_way<'a>(&self, findings: &'a [Finding]) -> Option<&'a Finding> {
        self.own(findings).find(|finding| finding.is_under_way())
    }

    /// Those that are about this component.
    pub fn own<'a>(&self, findings: &'a [Finding]) -> impl Iterator<Item = &'a Finding> + use<'a> {
        let component = Some(self.component);
        findings
            .iter()
            .filter(move |finding| finding.component == component)
    }
}

/// Counts the members of a component.
pub fn count(cloud: &ValidatedCloud, world: &World, built: &Resources, component: Component) -> Count {
    let none = Count {
        component,
        desired: None,
        ready: 0,
        updated: 0,
        outdated: 0,
    };
    match component {
        Component::ZooKeeper | Component::Master | Component::Marathon => {
            let mut sets = built.of::<StatefulSet>();
            let built = sets.find(|set| set.component == Some(component));
            count_members(none, cloud, world, built)
        }
        Component::Slave => count_slaves(none, cloud, world),
        Component::MesosProxy | Component::MarathonProxy | Component::ZkProxy | Component::AppsProxy => {
            // A copy of a proxy can have the same labels.
            let name = cloud.id.object(component);
            let built = built.of::<Deployment>().find(|proxy| proxy.name == name);
            count_proxies(none, built, world.objects.deployment(&name))
        }
    }
}

fn count_proxies(none: Count, built: Option<&Desired>, live: Option<&Deployment>) -> Count {
    let status = live.and_then(|live| live.status.clone()).unwrap_or_default();
    let mut count = Count {
        // A proxy that is held back keeps its present number.
        desired: match live {
            Some(live) => live.spec.as_ref().and_then(|spec| spec.replicas),
            None => built.and_then(Desired::replicas),
        },
        ready: status.ready_replicas.unwrap_or_default(),
        ..none
    };
    if live.is_some_and(|live| live.metadata.generation == status.observed_generation) {
        count.updated = status.updated_replicas.unwrap_or_default();
        count.outdated = status.replicas.unwrap_or_default() - count.updated;
    }
    count
}

fn count_members(none: Count, cloud: &ValidatedCloud, world: &World, built: Option<&Desired>) -> Count {
    let component = none.component;
    let mut pods: Vec<_> = world.objects.pods_of(component).collect();
    pods.retain(|pod| !is_terminating(pod));
    let live = world.objects.stateful_set(component);
    // Of a refused Marathon, the present number counts.
    let present = match built {
        Some(built) => built.replicas(),
        None => live.and_then(|live| live.spec.as_ref()?.replicas),
    };
    let mut count = Count {
        desired: present.map(|present| match component {
            // Not the size for now, while members are added or removed.
            Component::ZooKeeper => cloud.spec.zookeeper.replicas,
            Component::Master => cloud.spec.masters.replicas,
            // A takeover stops them for a moment.
            _ if cloud.takeover.record().is_some() => cloud.spec.marathon.replicas,
            _ => present,
        }),
        ready: number_of(pods.iter().filter(|pod| is_ready(pod))),
        ..none
    };
    if let Some(target) = live.and_then(target) {
        let is_updated = |pod: &&&Pod| Member::of(pod, &target.revision, world.now).updated;
        count.updated = number_of(pods.iter().filter(is_updated));
        count.outdated = number_of(pods.iter()) - count.updated;
    }
    count
}

/// The slaves of all indices. They can run even if a change of them is refused.
fn count_slaves(none: Count, cloud: &ValidatedCloud, world: &World) -> Count {
    let sets = &world.objects.daemon_sets;
    let mut count = Count {
        desired: Some(0),
        ..none
    };
    let mut misscheduled = 0;
    for set in sets {
        let status = set.status.clone().unwrap_or_default();
        // The number is unknown until Kubernetes has processed the DaemonSet.
        let scheduled = status
            .observed_generation
            .and(Some(status.desired_number_scheduled));
        count.desired = count.desired.zip(scheduled).map(|(sum, more)| sum + more);
        misscheduled += status.number_misscheduled;
        count.ready += status.number_ready;
        if status.observed_generation == set.metadata.generation {
            let updated = status.updated_number_scheduled.unwrap_or_default();
            count.updated += updated;
            count.outdated += status.current_number_scheduled - updated;
        }
    }
    // Kubernetes counts the slaves of nodes that are not ready as misscheduled and not as desired, but they are missing.
    let slaves = world.objects.pods_of(Component::Slave);
    let cut_off = slaves.filter(|pod| !is_ready(pod) && world.unready_node_of(pod).is_some());
    let missing = misscheduled.min(number_of(cut_off));
    let all_exist = number_of(sets.iter()) >= cloud.spec.slaves.per_node;
    count.desired = count
        .desired
        .filter(|_| all_exist)
        .map(|desired| desired + missing);
    count
}
