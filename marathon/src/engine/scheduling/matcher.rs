//! Whether a task fits what is left of an offer.

use mesoscloud_marathon_api::app::App;
use rand::RngExt as _;
use rand::rngs::StdRng;

use super::queue::{Reason, Reasons};
use crate::mesos::{Amount, Offer};

const RESOURCES: [(&str, Reason); 3] = [
    ("cpus", Reason::InsufficientCpus),
    ("mem", Reason::InsufficientMemory),
    ("disk", Reason::InsufficientDisk),
];

/// What each task of an app needs.
pub struct Demand {
    amounts: [Amount; 3],
    /// The host ports as they are declared. 0 is any.
    ports: Vec<u16>,
    /// Those that are not 0, each once: one port can be declared for TCP and for UDP.
    fixed_ports: Vec<u16>,
    port_count: usize,
}

impl Demand {
    pub fn of(app: &App) -> Self {
        let ports = app.host_ports();
        let (mut fixed_ports, any): (Vec<u16>, Vec<u16>) = ports.iter().partition(|port| **port != 0);
        fixed_ports.sort_unstable();
        fixed_ports.dedup();
        Self {
            amounts: [app.cpus, app.mem, app.disk].map(Amount::from),
            port_count: fixed_ports.len() + any.len(),
            ports,
            fixed_ports,
        }
    }
}

/// What no task has been given yet of an offer.
pub struct Supply {
    amounts: [Amount; 3],
    /// The first and the last port of each range.
    ports: Vec<(u16, u16)>,
    port_count: usize,
}

impl Supply {
    pub fn of(offer: &Offer) -> Self {
        // Persistent volumes and mounted disks are not for everybody.
        let named = |name: &'static str| {
            offer
                .resources
                .iter()
                .filter(move |it| it.name == name && it.disk.is_none())
        };
        let amount = |(name, _)| {
            Amount::from(
                named(name)
                    .filter_map(|it| it.scalar)
                    .map(|it| it.value)
                    .sum::<f64>(),
            )
        };
        let ranges = named("ports")
            .filter_map(|it| it.ranges.as_ref())
            .flat_map(|it| &it.range);
        let ranges = ranges.filter_map(|range| {
            let (first, last) = (
                u16::try_from(range.begin.max(1)).ok()?,
                u16::try_from(range.end).unwrap_or(u16::MAX),
            );
            (first <= last).then_some((first, last))
        });
        let ports: Vec<(u16, u16)> = ranges.collect();
        Self {
            amounts: RESOURCES.map(amount),
            port_count: ports
                .iter()
                .map(|(first, last)| usize::from(last - first) + 1)
                .sum(),
            ports,
        }
    }

    /// What is missing for a task.
    pub fn lacks(&self, demand: &Demand) -> Reasons {
        let mut reasons = Reasons::default();
        for ((wanted, offered), (_, reason)) in demand.amounts.iter().zip(&self.amounts).zip(RESOURCES) {
            if wanted > offered {
                reasons.insert(reason);
            }
        }
        if demand.port_count > self.port_count
            || demand
                .fixed_ports
                .iter()
                .any(|port| self.range_of(*port).is_none())
        {
            reasons.insert(Reason::InsufficientPorts);
        }
        reasons
    }

    /// Takes what a task needs, of which nothing is missing. Returns its host ports.
    pub fn take(&mut self, demand: &Demand, random: &mut StdRng) -> Vec<u16> {
        for (offered, wanted) in self.amounts.iter_mut().zip(demand.amounts) {
            offered.0 -= wanted.0;
        }
        // The fixed ones first, so that they are not taken for others.
        for port in &demand.fixed_ports {
            self.remove_port(*port);
        }
        let mut ports = demand.ports.clone();
        for port in ports.iter_mut().filter(|port| **port == 0) {
            // At random, so that clients of a task that has just ended do not reach another one.
            let (first, last) = self.ports[random.random_range(0..self.ports.len())];
            *port = random.random_range(first..=last);
            self.remove_port(*port);
        }
        ports
    }

    fn range_of(&self, port: u16) -> Option<usize> {
        self.ports
            .iter()
            .position(|(first, last)| (*first..=*last).contains(&port))
    }

    fn remove_port(&mut self, port: u16) {
        if let Some(index) = self.range_of(port) {
            let (first, last) = self.ports.swap_remove(index);
            self.ports.extend((first < port).then(|| (first, port - 1)));
            self.ports.extend((port < last).then(|| (port + 1, last)));
            self.port_count -= 1;
        }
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

    fn demand(cpus: f64, disk: f64, ports: &[u16]) -> Demand {
        let ports: Vec<_> = ports.iter().map(|port| json!({"port": port})).collect();
        let app =
            json!({"cpus": cpus, "mem": 1, "disk": disk, "requirePorts": true, "portDefinitions": ports});
        Demand::of(&serde_json::from_value(app).unwrap())
    }

    #[test]
    fn an_offer_is_used_until_something_is_missing() {
        use Reason::{InsufficientCpus, InsufficientDisk, InsufficientPorts};
        for (ports, demand, fitting, missing) in [
            ((31000, 31999), demand(0.1, 0.0, &[]), 3, vec![InsufficientCpus]),
            (
                (31000, 31999),
                demand(1e308, 1.0, &[]),
                0,
                vec![InsufficientCpus, InsufficientDisk],
            ),
            (
                (31000, 31999),
                demand(0.1, 0.0001, &[]),
                3,
                vec![InsufficientCpus],
            ),
            (
                (31000, 31001),
                demand(0.1, 0.0, &[0, 31000]),
                1,
                vec![InsufficientPorts],
            ),
            ((53, 53), demand(0.1, 0.0, &[53, 53]), 1, vec![InsufficientPorts]),
            (
                (65530, u64::MAX),
                demand(0.001, 0.0, &[0, 0]),
                3,
                vec![InsufficientPorts],
            ),
            ((0, 2), demand(0.001, 0.0, &[0]), 2, vec![InsufficientPorts]),
        ] {
            let (mut supply, mut random) = (supply(ports.0, ports.1), StdRng::seed_from_u64(1));
            let (mut count, mut given) = (0, Vec::new());
            while supply.lacks(&demand).is_empty() {
                given.extend(supply.take(&demand, &mut random));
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
}
