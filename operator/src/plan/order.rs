//! The order in which a change is applied to the components: ZooKeeper, masters, Marathon, proxies, slaves. Each depends on those
//! before it, so it waits until they serve. [`super::members::replacement`] orders the first three, and this module the others.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::MEMBERS_ANNOTATION;

use crate::objects::inputs::Resources;
use crate::state::action::Desired;
use crate::state::compare::is_current;
use crate::state::member::{Member, are_settled, target};
use crate::state::world::World;

/// What changes now, and what waits for it.
#[derive(Debug, Default)]
pub struct Order {
    /// Why the proxies among these stay as they are for now, by their Deployment's name.
    pub proxies: BTreeMap<String, Finding>,
    /// What the slaves wait for.
    pub before_slaves: Option<String>,
}

/// Which components wait for others now. A proxy that does not serve is changed without waiting: there is nothing to lose, and the
/// change may repair it.
pub fn order(world: &World, built: &Resources) -> Order {
    let members = built
        .of::<StatefulSet>()
        .filter_map(|set| Some((set.component?, set)))
        .find(|(component, set)| is_changing(world, *component, set));
    let mut order = Order {
        before_slaves: members.map(|(component, _)| component.to_string()),
        ..Order::default()
    };
    for deployment in built.of::<Deployment>() {
        let name = &deployment.name;
        let Some(live) = world.objects.deployment(name) else {
            continue;
        };
        let is_rolling = is_rolling(live);
        if !is_rolling && is_current(deployment, live) {
            continue;
        }
        if let (Some((before, _)), Some(component)) = (members, deployment.component)
            && !is_rolling
        {
            let why = format!("{component}: will be updated after {before}");
            let waits = Finding::under_way(component, why);
            order.proxies.insert(name.clone(), waits);
        }
        order.before_slaves.get_or_insert_with(|| name.clone());
    }
    order
}

/// Whether a component's members have to change, or are changing. All components are created at the same time, so a missing set is not
/// a change.
fn is_changing(world: &World, component: Component, built: &Desired) -> bool {
    let Some(live) = world.objects.stateful_set(component) else {
        return false;
    };
    let Some(target) = target(live).filter(|_| is_current(built, live)) else {
        return true;
    };
    let member = |pod| Member::of(pod, &target.revision, world.now);
    let members: Vec<_> = world.objects.pods_of(component).map(member).collect();
    !are_settled(component, &members, target.replicas)
}

/// Whether Kubernetes is replacing a Deployment's pods, or fewer serve than the spec requires. An autoscaler may request more than fit
/// on the nodes.
fn is_rolling(live: &Deployment) -> bool {
    let desired = live.spec.as_ref().and_then(|spec| spec.replicas);
    let specified = live.annotations().get(MEMBERS_ANNOTATION);
    let specified = specified.and_then(|number| number.parse().ok());
    let needed = specified.min(desired).or(desired);
    let status = live.status.clone().unwrap_or_default();
    status.observed_generation != live.metadata.generation
        || status.updated_replicas < needed
        || status.ready_replicas < needed
        || status.replicas > desired
}
