//! Reads the watch caches, the elections and the time.

use std::sync::Arc;

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::ZOOKEEPER_PORT;
use mesoscloud_common::election::elected::Electorate;
use mesoscloud_crds::spec::Engine;

use super::context::Pass;
use crate::state::addresses::known_addresses;
use crate::state::size::size_of;
use crate::state::world::{Objects, World};

impl Pass<'_> {
    /// What is known about the cloud and its surroundings now; `None` if some of its objects are too large to be kept unasked: see
    /// [`Stores::complete`](super::stores::Stores::complete).
    pub fn observe(&self) -> Option<World> {
        let Self {
            ctx, cloud, object, ..
        } = self;
        let objects = self.objects()?;
        let mut world = World {
            now: Timestamp::now(),
            objects,
            nodes: ctx.stores.nodes.state(),
            troubled: ctx.memories.of(object, |memory| memory.troubled.clone()),
            ..World::default()
        };
        if cloud.spec.external.is_some() {
            // Such a cloud has no members.
            return Some(world);
        }
        if let Some(electorate) = self.electorate(&world.objects) {
            let (cloud, changed) = (self.object.clone(), ctx.changed.clone());
            let changed = move || {
                // The receiver is only closed when the operator ends.
                let _ = changed.send(cloud.clone());
            };
            world.elected = ctx
                .memories
                .of(object, |memory| memory.elections.follow(&electorate, changed));
        }
        if world.objects.daemon_sets.is_empty() && cloud.spec.slaves.engine == Engine::Node {
            world.slaves_elsewhere = self.slaves_alike();
        }
        Some(world)
    }

    fn objects(&self) -> Option<Objects> {
        let (stores, cloud) = (&self.ctx.stores, self.object);
        Some(Objects {
            pods: stores.pods.of_cloud(cloud)?,
            claims: stores.claims.of_cloud(cloud)?,
            service_accounts: stores.service_accounts.of_cloud(cloud)?,
            roles: stores.roles.of_cloud(cloud)?,
            role_bindings: stores.role_bindings.of_cloud(cloud)?,
            config_maps: stores.config_maps.of_cloud(cloud)?,
            services: stores.services.of_cloud(cloud)?,
            stateful_sets: stores.stateful_sets.of_cloud(cloud)?,
            deployments: stores.deployments.of_cloud(cloud)?,
            daemon_sets: stores.daemon_sets.of_cloud(cloud)?,
            disruption_budgets: stores.disruption_budgets.of_cloud(cloud)?,
            network_policies: stores.network_policies.of_cloud(cloud)?,
            cron_jobs: stores.cron_jobs.of_cloud(cloud)?,
            jobs: stores.jobs.of_cloud(cloud)?,
            altered: self.ctx.memories.of(cloud, |memory| memory.altered.clone()),
        })
    }

    /// The slaves of the oldest other cloud that has the same image.
    fn slaves_alike(&self) -> Vec<Arc<DaemonSet>> {
        let (stores, own) = (&self.ctx.stores, &self.cloud.spec.slaves);
        let all = stores.clouds.state();
        let others = all.iter().filter(|other| other.uid() != self.cloud.uid());
        let alike = others.filter(|other| {
            let slaves = other.read().map(|other| other.spec.slaves);
            slaves.is_ok_and(|slaves| (slaves.engine, &slaves.image) == (own.engine, &own.image))
        });
        let oldest = alike.min_by_key(|other| other.creation_timestamp());
        let slaves = oldest.and_then(|other| stores.daemon_sets.of_cloud(&ObjectRef::from_obj(&**other)));
        slaves.unwrap_or_default()
    }

    /// Where the cloud's leaders are elected; `None` while ZooKeeper has no addresses.
    pub fn electorate(&self, objects: &Objects) -> Option<Electorate> {
        let spec = &self.cloud.spec;
        let addresses = known_addresses(self.cloud, objects);
        // Members that will be removed can lead until then.
        let live = objects.stateful_set(Component::ZooKeeper).and_then(size_of);
        let live = live.map_or(0, |size| size.members);
        let members = 0..live.max(spec.zookeeper.replicas);
        let ensemble = members.filter_map(|n| {
            let name = self.id.member(Component::ZooKeeper, n);
            let address = format!("{}:{ZOOKEEPER_PORT}", addresses.get(&name)?.ip);
            Some((name, address))
        });
        let ensemble: Vec<_> = ensemble.collect();
        (!ensemble.is_empty()).then(|| Electorate {
            ensemble,
            mesos_path: spec.masters.zk_path.clone(),
            marathon_path: spec.marathon.zk_path.clone(),
        })
    }
}
