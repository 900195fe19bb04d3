//! Builds every object that the cluster should have for a cloud, and finds out what has to change to get there.

use k8s_openapi::api::apps::v1::{DaemonSet, StatefulSet};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::status::Leaders;

use super::changes::changes;
use super::marathon::takeover;
use super::members::resizing::Resizing;
use super::order::order;
use super::slaves;
use super::step::Settings;
use crate::objects::inputs::{Inputs, Resources, live_pods};
use crate::objects::update::Updates;
use crate::objects::{self, network};
use crate::state::action::Action;
use crate::state::addresses::known_addresses;
use crate::state::leaders::Leading;
use crate::state::validate::ValidatedCloud;
use crate::state::world::{Objects, World};
use crate::status::Report;
use crate::status::revision::{Revision, revision};

/// What the cluster should have for a cloud, and what is still missing.
#[derive(Clone, Debug, Default)]
pub struct Built {
    /// The objects. Workloads whose pods stay as they are, because their part of the spec is refused, are left out.
    pub(super) resources: Resources,
    /// What has to be applied and deleted now. It is tried once in a pass.
    pub(super) changes: Vec<Action>,
    /// Whether members and slaves are held back until ZooKeeper's Services exist.
    pub(super) is_first_half: bool,
    /// What is changing, and what waits for something else.
    pub(super) under_way: Vec<Finding>,
    /// As in the proxies' configuration.
    pub(super) leaders: Leaders,
    pub(super) revision: Revision,
}

impl Built {
    /// What the status reports.
    pub fn report(&self, object: &MesosCloud, cloud: &ValidatedCloud, world: &World) -> Report {
        let findings = [&cloud.findings[..], &self.under_way].concat();
        let (leaders, revision) = (self.leaders.clone(), self.revision.clone());
        Report::new(object, cloud, world, &self.resources, findings, leaders, revision)
            .with_takeover(takeover::phase(object, cloud))
    }
}

/// Builds the cloud's objects, and compares them with the live ones.
pub fn build(
    object: &MesosCloud,
    cloud: &ValidatedCloud,
    world: &World,
    leading: &Leading,
    updates: Updates<'_>,
    resizing: &Resizing,
    settings: &Settings,
) -> Built {
    let live = &world.objects;
    let leaders = leading.reported(&object.status.clone().unwrap_or_default().leaders, world.now);
    let inputs = Inputs {
        cloud,
        addresses: &known_addresses(object, live),
        leaders: &leaders,
        live_pods: &live_pods(live),
        updates,
        live,
        docker_client: slaves::docker_client::is_needed(world, &cloud.spec.slaves.image),
        operator_namespace: &settings.operator_namespace,
        slaves: network::slaves(cloud, live, &world.nodes),
    };
    let resources = objects::build(&inputs);

    let order = order(world, &resources);
    let (mut held_back, slaves) =
        slaves::rollout::hold_back(world, object, cloud, &resources, order.before_slaves);
    held_back.extend(resizing.held_back.iter().cloned());
    held_back.extend(order.proxies.keys().cloned());
    let is_first_half = !has_zookeeper_services(cloud, live);
    if is_first_half {
        let workloads = resources.of::<StatefulSet>().chain(resources.of::<DaemonSet>());
        held_back.extend(workloads.map(|workload| workload.name.clone()));
    }
    Built {
        changes: match world.answers.changed {
            None => changes(cloud, &resources, live, &held_back),
            Some(_) => Vec::new(),
        },
        under_way: order.proxies.into_values().chain(slaves).collect(),
        leaders,
        is_first_half,
        revision: revision(object, &resources, updates),
        resources,
    }
}

/// Whether ZooKeeper's Services exist, and so have addresses. Until then members and slaves are held back: their pods would be replaced
/// soon after, because they do not know all addresses.
fn has_zookeeper_services(cloud: &ValidatedCloud, live: &Objects) -> bool {
    let is_live = |name: String| {
        live.services
            .iter()
            .any(|service| service.metadata.name.as_ref() == Some(&name))
    };
    (0..cloud.size(Component::ZooKeeper).members).all(|n| is_live(cloud.id.member(Component::ZooKeeper, n)))
}

#[cfg(test)]
mod tests {
    use kube::api::DynamicObject;
    use serde_json::{Value, json};

    use super::*;
    use crate::objects::update::UPDATE_ANNOTATION;
    use crate::plan::{Step, plan};
    use crate::state::fixtures::cloud;

    /// The objects that the next step creates for a cloud, which then exist in `world`. Services get addresses.
    fn create(object: &MesosCloud, world: &mut World, settings: &Settings) -> Vec<Value> {
        let Step::Change { actions, .. } = plan(object, world, settings, &mut None) else {
            panic!("nothing is created");
        };
        let mut created = Vec::new();
        for action in actions {
            let Action::Apply(mut desired) = action else {
                continue;
            };
            if desired.resource.kind == "Service" {
                desired.content["spec"]["clusterIP"] = json!(format!("10.0.0.{}", created.len()));
            }
            let object: DynamicObject = serde_json::from_value(desired.content.clone()).unwrap();
            world.objects.put(object);
            created.push(desired.content);
        }
        created
    }

    #[test]
    fn the_first_pods_know_the_addresses_of_zookeeper() {
        let mut world = World::of_new_cloud();
        let uses_zookeeper = |object: &&Value| {
            ["StatefulSet", "DaemonSet"]
                .iter()
                .any(|kind| object["kind"] == *kind)
        };
        let services = create(&cloud(json!({})), &mut world, &Settings::default());
        assert_eq!(services.iter().filter(uses_zookeeper).count(), 0);
        let address = |n: i32| {
            let name = format!("blue-zk-{n}");
            let service = world
                .objects
                .services
                .iter()
                .find(|s| s.metadata.name.as_ref() == Some(&name));
            let ip = service.unwrap().spec.as_ref().unwrap().cluster_ip.clone();
            json!({"ip": ip, "hostnames": [format!("{name}.estate.svc.")]})
        };
        let expected: Value = (0..3).map(address).collect();
        let workloads = create(&cloud(json!({})), &mut world, &Settings::default());
        let workloads: Vec<_> = workloads.iter().filter(uses_zookeeper).collect();
        assert_eq!(workloads.len(), 5);
        for workload in workloads {
            assert_eq!(
                workload["spec"]["template"]["spec"]["hostAliases"], expected,
                "{}",
                workload["kind"]
            );
        }
    }

    fn settings(image: &str, domain: &str) -> Settings {
        Settings {
            operator_image: image.to_owned(),
            cluster_domain: domain.to_owned(),
            ..Settings::default()
        }
    }

    #[test]
    fn a_newer_operator_replaces_its_own_marathon_only_with_approval() {
        for (approved, expected) in [(None, "operator:1"), (Some("operator:2"), "operator:2")] {
            let mut object = cloud(json!({"marathon": {"implementation": "MesosCloud"}}));
            let mut world = World::of_new_cloud();
            for _ in 0..2 {
                create(&object, &mut world, &settings("operator:1", "cluster.local"));
            }
            object.metadata.annotations =
                approved.map(|image| [(UPDATE_ANNOTATION.into(), image.into())].into());
            world.answers.are_members_current = true;
            create(&object, &mut world, &settings("operator:2", "cluster.local"));
            let set = world.objects.stateful_set(Component::Marathon).unwrap();
            let pod = set.spec.clone().unwrap().template.spec.unwrap();
            let containers = pod.init_containers.iter().flatten().chain(&pod.containers);
            let images: Vec<_> = containers
                .filter_map(|container| container.image.as_deref())
                .collect();
            assert_eq!(images, [expected; 2]);
        }
    }

    /// Earlier operators took it for cluster.local unless it was set.
    #[test]
    fn an_operator_that_knows_the_domain_recreates_nothing_without_approval() {
        let object = cloud(json!({}));
        for (before, is_replaced) in [("cluster.local", false), ("other.example", true)] {
            let mut world = World::of_new_cloud();
            for _ in 0..2 {
                create(&object, &mut world, &settings("operator:1", before));
            }
            let template = |world: &World| {
                let set = world.objects.stateful_set(Component::Master).unwrap();
                set.spec.clone().unwrap().template
            };
            let pods = template(&world);
            world.answers.are_members_current = true;
            create(&object, &mut world, &settings("operator:2", "corp.example"));
            assert_eq!(template(&world) != pods, is_replaced, "{before}");
        }
    }
}
