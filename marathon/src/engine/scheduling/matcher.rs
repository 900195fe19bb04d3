//! Whether a task fits what is left of an offer.

use mesoscloud_marathon_api::app::{ANY_ROLE, App};
use mesoscloud_marathon_api::definition::{DiskKind, PersistentVolume};
use mesoscloud_marathon_api::validate::{AcceptedResources, Policy};
use rand::rngs::StdRng;

use super::disks::{Disks, size_of};
use super::pool::{Pool, SCALARS};
use super::queue::{Reason, Reasons};
use crate::mesos::{Amount, Offer, Owner, Portion, Resource};

/// The amounts of the [`SCALARS`], and the number of ports.
pub type Quantities = [u64; SCALARS.len() + 1];

const SHORTAGES: [Reason; SCALARS.len() + 1] = [
    Reason::InsufficientCpus,
    Reason::InsufficientMemory,
    Reason::InsufficientDisk,
    Reason::InsufficientPorts,
];
/// Where the root disk is among the [`SCALARS`].
const DISK: usize = 2;

/// What each task of an app needs, or each of its reservations.
pub struct Demand<'a> {
    amounts: [Amount; SCALARS.len()],
    /// The host ports as they are declared. 0 is any.
    ports: Vec<u16>,
    /// Those that are not 0, each once: one port can be declared for TCP and for UDP.
    fixed_ports: Vec<u16>,
    port_count: usize,
    accepts_unreserved: bool,
    accepts_reserved: bool,
    /// The volumes that do not exist yet, and how much of the root disk they need.
    volumes: Vec<&'a PersistentVolume>,
    volume_space: Amount,
}

impl<'a> Demand<'a> {
    pub fn of(app: &'a App, policy: &Policy) -> Self {
        let ports = app.host_ports();
        let (mut fixed_ports, any): (Vec<u16>, Vec<u16>) = ports.iter().partition(|port| **port != 0);
        fixed_ports.sort_unstable();
        fixed_ports.dedup();
        // Earlier releases stored empty lists.
        let accepted = app
            .accepted_resource_roles
            .as_ref()
            .filter(|roles| !roles.is_empty());
        let accepts = |role: &str| match (accepted, policy.default_resources) {
            (Some(roles), _) => roles.iter().any(|it| it == role),
            (None, AcceptedResources::Any) => true,
            (None, AcceptedResources::Unreserved) => role == ANY_ROLE,
            (None, AcceptedResources::Reserved) => role == app.role,
        };
        Self {
            amounts: [app.cpus, app.mem, app.disk].map(Amount::from),
            port_count: fixed_ports.len() + any.len(),
            ports,
            fixed_ports,
            accepts_unreserved: accepts(ANY_ROLE),
            // Only what is not reserved can be reserved for an instance.
            accepts_reserved: accepts(&app.role) && !app.is_resident(),
            volumes: Vec::new(),
            volume_space: Amount(0),
        }
    }

    /// What a new instance needs: the resources of its task, and the space for its persistent volumes.
    pub fn of_instance(app: &'a App, policy: &Policy) -> Self {
        let volumes: Vec<_> = app.persistent_volumes().map(|(_, volume)| volume).collect();
        let on_root = volumes.iter().filter(|volume| volume.kind == DiskKind::Root);
        Self {
            volume_space: Amount(on_root.map(|volume| size_of(volume).0).sum()),
            volumes,
            ..Self::of(app, policy)
        }
    }

    pub fn quantities(&self) -> Quantities {
        let [cpus, mem, disk] = self.amounts.map(|amount| amount.0);
        [
            cpus,
            mem,
            disk.saturating_add(self.volume_space.0),
            self.port_count as u64,
        ]
    }

    pub fn fixed_ports(&self) -> &[u16] {
        &self.fixed_ports
    }

    /// Whether it accepts unreserved resources, and reserved ones.
    pub fn accepted_kinds(&self) -> (bool, bool) {
        (self.accepts_unreserved, self.accepts_reserved)
    }

    /// Whether it accepts all kinds of resources that another task does.
    pub fn accepts_those_of(&self, other: &Self) -> bool {
        self.accepts_unreserved >= other.accepts_unreserved && self.accepts_reserved >= other.accepts_reserved
    }

    /// Whether it would fit on an agent if tasks with these demands and host ports had ended there. Without an offer, nothing else is free.
    pub fn fits_in_place_of<'t>(
        &self,
        tasks: impl Iterator<Item = (&'t Demand<'t>, &'t [u16])>,
        offered: Option<&Supply>,
    ) -> bool {
        let freed = Pool::freed(tasks.map(|(demand, ports)| (demand.amounts, ports)));
        let offered = offered.into_iter().flat_map(|supply| supply.pools_for(self));
        self.shortages(offered.chain([&freed])).is_empty()
    }

    /// What these pools lack.
    fn shortages<'p>(&self, pools: impl Iterator<Item = &'p Pool> + Clone) -> Reasons {
        let mut reasons = Reasons::default();
        for ((wanted, free), reason) in self
            .quantities()
            .into_iter()
            .zip(sum(pools.clone()))
            .zip(SHORTAGES)
        {
            if wanted > free {
                reasons.insert(reason);
            }
        }
        if !self
            .fixed_ports
            .iter()
            .all(|port| pools.clone().any(|pool| pool.has_port(*port)))
        {
            reasons.insert(Reason::InsufficientPorts);
        }
        reasons
    }

    fn accepts(&self, pool: &Pool) -> bool {
        match pool.owner.role {
            Some(_) => self.accepts_reserved || pool.is_of_instance,
            None => self.accepts_unreserved,
        }
    }
}

fn sum<'a>(pools: impl Iterator<Item = &'a Pool>) -> Quantities {
    pools.fold(Quantities::default(), |sum, pool| {
        let [cpus, mem, disk] = pool.amounts.map(|amount| amount.0);
        let own = [cpus, mem, disk, pool.port_count as u64];
        std::array::from_fn(|index| sum[index].saturating_add(own[index]))
    })
}

/// What a task is given.
#[derive(Default)]
pub struct Share {
    /// Its host ports, in the order in which they are declared.
    pub ports: Vec<u16>,
    pub resources: Vec<Portion>,
}

/// What no task has been given yet of an offer, without the reservations of instances.
pub struct Supply {
    /// In the order in which they are used: reserved resources first, because nobody else can use them.
    pools: Vec<Pool>,
    disks: Disks,
}

impl Supply {
    pub fn of(offer: &Offer) -> Self {
        Self {
            pools: Pool::of(offer.resources.iter().filter(|it| it.instance().is_none())),
            disks: Disks::of(offer),
        }
    }

    /// Whether the offer has had any resources of the roles that a task accepts.
    pub fn has_role(&self, demand: &Demand<'_>) -> bool {
        self.pools.iter().any(|pool| demand.accepts(pool))
    }

    fn pools_for<'a>(&'a self, demand: &'a Demand<'_>) -> impl Iterator<Item = &'a Pool> + Clone {
        self.pools.iter().filter(|pool| demand.accepts(pool))
    }

    /// How much it has of the resources that a task accepts.
    pub fn quantities(&self, demand: &Demand<'_>) -> Quantities {
        sum(self.pools_for(demand))
    }

    /// The first and the last port of each range that a task accepts.
    pub fn port_ranges<'a>(&'a self, demand: &'a Demand<'_>) -> impl Iterator<Item = (u16, u16)> {
        self.pools_for(demand).flat_map(|pool| pool.ports.iter().copied())
    }

    /// What is missing for a task.
    pub fn lacks(&self, demand: &Demand<'_>) -> Reasons {
        let mut reasons = demand.shortages(self.pools_for(demand));
        if !self.disks.fit(&demand.volumes) {
            reasons.insert(Reason::InsufficientDisk);
        }
        reasons
    }

    /// Takes what a task needs, of which nothing is missing.
    pub fn take(&mut self, demand: &Demand<'_>, random: &mut StdRng) -> Share {
        let mut share = Share {
            ports: demand.ports.clone(),
            resources: Vec::new(),
        };
        let mut amounts = demand.amounts;
        for pool in self.pools.iter_mut().filter(|pool| demand.accepts(pool)) {
            for ((offered, wanted), name) in pool.amounts.iter_mut().zip(&mut amounts).zip(SCALARS) {
                let taken = (*offered).min(*wanted);
                (offered.0, wanted.0) = (offered.0 - taken.0, wanted.0 - taken.0);
                share.resources.extend(Portion::scalar(name, taken, &pool.owner));
            }
            // The fixed ones first, so that they are not taken for others.
            let mut ports = demand.fixed_ports.clone();
            ports.retain(|port| pool.take_port(*port));
            for port in share.ports.iter_mut().filter(|port| **port == 0) {
                let Some(taken) = pool.take_any_port(random) else {
                    break;
                };
                *port = taken;
                ports.push(taken);
            }
            share.resources.extend(Portion::ports(&ports, &pool.owner));
        }
        share
    }

    /// Takes the space for the volumes of a new instance, of which nothing is missing. Returns that of each volume, as the `owner`'s.
    pub fn take_volumes(&mut self, demand: &Demand<'_>, owner: &Owner) -> Vec<Portion> {
        for pool in self.pools.iter_mut().filter(|pool| pool.owner.role.is_none()) {
            pool.amounts[DISK].0 -= demand.volume_space.0;
        }
        self.disks.take(&demand.volumes, owner)
    }

    /// Takes what a task needs from the resources of its reservation, with its volumes. Unreserved resources make up for what somebody
    /// has taken from the reservation.
    pub fn take_reserved(
        &mut self,
        demand: &Demand<'_>,
        reserved: &[Resource],
        random: &mut StdRng,
    ) -> Result<Share, Reasons> {
        self.pools.splice(..0, Pool::of(reserved.iter()));
        let reasons = self.lacks(demand);
        let share = reasons.is_empty().then(|| self.take(demand, random));
        self.pools.retain(|pool| !pool.is_of_instance);
        let mut share = share.ok_or(reasons)?;
        let volumes = reserved.iter().filter(|it| it.persistence_id().is_some());
        share.resources.extend(volumes.filter_map(Portion::whole));
        Ok(share)
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng as _;
    use serde_json::json;

    use super::*;

    fn supply(first_port: u64, last_port: u64) -> Supply {
        let amount = |name: &str, value: f64| json!({"name": name, "scalar": {"value": value}});
        let ports = json!({"name": "ports", "ranges": {"range": [{"begin": first_port, "end": last_port}]}});
        let volume = json!({"name": "disk", "scalar": {"value": 100}, "disk": {"persistence": {"id": "v"}}});
        let resources = json!([amount("cpus", 0.3), amount("mem", 64.0), ports, volume]);
        let offer = json!({"id": {"value": "O"}, "agent_id": {"value": "S"}, "hostname": "a", "resources": resources});
        Supply::of(&serde_json::from_value(offer).unwrap())
    }

    fn app(cpus: f64, disk: f64, ports: &[u16]) -> App {
        let ports: Vec<_> = ports.iter().map(|port| json!({"port": port})).collect();
        let app =
            json!({"cpus": cpus, "mem": 1, "disk": disk, "requirePorts": true, "portDefinitions": ports});
        serde_json::from_value(app).unwrap()
    }

    #[test]
    fn an_offer_is_used_until_something_is_missing() {
        use Reason::{InsufficientCpus, InsufficientDisk, InsufficientPorts};
        for (ports, app, fitting, missing) in [
            ((31000, 31999), app(0.1, 0.0, &[]), 3, vec![InsufficientCpus]),
            (
                (31000, 31999),
                app(1e308, 1.0, &[]),
                0,
                vec![InsufficientCpus, InsufficientDisk],
            ),
            ((31000, 31999), app(0.1, 0.0001, &[]), 3, vec![InsufficientCpus]),
            (
                (31000, 31001),
                app(0.1, 0.0, &[0, 31000]),
                1,
                vec![InsufficientPorts],
            ),
            ((53, 53), app(0.1, 0.0, &[53, 53]), 1, vec![InsufficientPorts]),
            (
                (65530, u64::MAX),
                app(0.001, 0.0, &[0, 0]),
                3,
                vec![InsufficientPorts],
            ),
            ((0, 2), app(0.001, 0.0, &[0]), 2, vec![InsufficientPorts]),
        ] {
            let (mut supply, mut random) = (supply(ports.0, ports.1), StdRng::seed_from_u64(1));
            let demand = Demand::of(&app, &Policy::default());
            let (mut count, mut given) = (0, Vec::new());
            while supply.lacks(&demand).is_empty() {
                given.extend(supply.take(&demand, &mut random).ports);
                count += 1;
            }
            assert_eq!(
                (count, supply.lacks(&demand)),
                (fitting, missing.into_iter().collect()),
                "{ports:?}"
            );
            given.sort_unstable();
            given.dedup();
            assert_eq!(given.len(), fitting * demand.port_count, "{given:?}");
        }
    }

    #[test]
    fn reserved_resources_are_used_first_by_the_apps_that_accept_them() {
        use AcceptedResources::{Any, Reserved, Unreserved};
        let cpus = |value: f64, role: &str| json!({"name": "cpus", "scalar": {"value": value}, "role": role});
        let mut of_instance = cpus(8.0, "prod");
        of_instance["reservation"] =
            json!({"labels": {"labels": [{"key": "marathon_task_id", "value": "a"}]}});
        let resources = [cpus(1.0, "*"), cpus(0.5, "prod"), of_instance];
        let offer = json!({"id": {"value": "O"}, "agent_id": {"value": "S"}, "hostname": "a", "resources": resources});
        let offer = serde_json::from_value(offer).unwrap();
        for (accepted, default_resources, cpus, expected) in [
            (json!(null), Any, 0.2, json!([["prod", 0.2]])),
            (json!(null), Any, 1.5, json!([["prod", 0.5], [null, 1.0]])),
            (json!(null), Any, 1.6, json!(null)),
            (json!(null), Unreserved, 0.2, json!([[null, 0.2]])),
            (json!(null), Reserved, 0.6, json!(null)),
            (json!(["*"]), Reserved, 0.2, json!([[null, 0.2]])),
            (json!(["*"]), Any, 1.1, json!(null)),
            (json!(["prod"]), Unreserved, 0.5, json!([["prod", 0.5]])),
            (json!(["prod"]), Any, 0.6, json!(null)),
        ] {
            let app = json!({"cpus": cpus, "mem": 0, "role": "prod", "acceptedResourceRoles": accepted});
            let app = serde_json::from_value(app).unwrap();
            let policy = Policy {
                default_resources,
                ..Policy::default()
            };
            let (mut supply, demand) = (Supply::of(&offer), Demand::of(&app, &policy));
            let taken = supply.lacks(&demand).is_empty().then(|| {
                let share = supply.take(&demand, &mut StdRng::seed_from_u64(1));
                let portions = share.resources.iter().map(|it| json!(it));
                portions
                    .map(|it| json!([it["role"], it["scalar"]["value"]]))
                    .collect::<Vec<_>>()
            });
            assert_eq!(json!(taken), expected, "{accepted} {cpus}");
        }
    }

    #[test]
    fn a_stored_app_cannot_make_a_launch_invalid() {
        let app = App {
            mem: 0.0,
            ..app(0.1, 0.0001, &[53, 53])
        };
        let share = supply(53, 53).take(
            &Demand::of(&app, &Policy::default()),
            &mut StdRng::seed_from_u64(1),
        );
        let expected = json!([
            {"name": "cpus", "type": "SCALAR", "scalar": {"value": 0.1}},
            {"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": 53, "end": 53}]}},
        ]);
        assert_eq!(json!(share.resources), expected);
    }
}
