//! The most that any of many offers has. It shows that a task fits none of them without a look at each, so that a full cluster does not
//! cost waiting apps × offers.

use std::cmp::Reverse;

use super::matcher::{Demand, Quantities, Supply};

pub struct Ceiling {
    /// For each offer, from the most CPUs to the fewest: its CPUs, and the most of each other resource that it or an earlier one has.
    steps: Vec<Quantities>,
    /// The ranges of the free ports, by their first ports. Each is extended to the last port of the earlier ones.
    ports: Vec<(u16, u16)>,
}

impl Ceiling {
    /// The ceiling for all tasks that accept the same resources as this one.
    pub fn of<'a>(supplies: impl Iterator<Item = &'a Supply>, demand: &Demand<'_>) -> Self {
        let (mut steps, mut ports) = (Vec::new(), Vec::new());
        for supply in supplies {
            steps.push(supply.quantities(demand));
            ports.extend(supply.port_ranges(demand));
        }
        steps.sort_unstable_by_key(|[cpus, ..]| Reverse(*cpus));
        let mut most = Quantities::default();
        for step in &mut steps {
            for (most, own) in most.iter_mut().zip(step).skip(1) {
                *most = (*most).max(*own);
                *own = *most;
            }
        }
        ports.sort_unstable();
        let mut highest = 0;
        for (_, last) in &mut ports {
            highest = highest.max(*last);
            *last = highest;
        }
        Self { steps, ports }
    }

    /// If it is false, no offer has the resources. If it is true, one probably has.
    pub fn allows(&self, demand: &Demand<'_>) -> bool {
        let wanted = demand.quantities();
        let with_cpus = &self.steps[..self.steps.partition_point(|[cpus, ..]| *cpus >= wanted[0])];
        let is_enough = |most: &Quantities| most.iter().zip(wanted).all(|(most, wanted)| *most >= wanted);
        let is_free = |port: &u16| {
            let earlier = &self.ports[..self.ports.partition_point(|(first, _)| first <= port)];
            earlier.last().is_some_and(|(_, last)| last >= port)
        };
        with_cpus.last().is_some_and(is_enough) && demand.fixed_ports().iter().all(is_free)
    }
}

#[cfg(test)]
mod tests {
    use mesoscloud_marathon_api::app::App;
    use mesoscloud_marathon_api::validate::Policy;
    use mesoscloud_support::objects::typed;
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};
    use serde_json::json;

    use super::*;

    fn supply(random: &mut StdRng) -> Supply {
        let first = random.random_range(1..10);
        let ports = json!({"name": "ports", "ranges": {"range": [{"begin": first, "end": random.random_range(first..10)}]}});
        let amounts = ["cpus", "mem", "disk"]
            .map(|name| json!({"name": name, "scalar": {"value": random.random_range(0..8)}}));
        let resources = json!([amounts[0], amounts[1], amounts[2], ports]);
        Supply::of(&typed(
            json!({"id": {"value": "O"}, "agent_id": {"value": "S"}, "hostname": "a", "resources": resources}),
        ))
    }

    #[test]
    fn it_never_hides_an_offer_that_fits_and_is_exact_for_cpus_and_memory() {
        let mut random = StdRng::seed_from_u64(1);
        for case in 0..2000 {
            let supplies: Vec<Supply> = (0..random.random_range(0..5))
                .map(|_| supply(&mut random))
                .collect();
            let [cpus, mem, disk, port] = [(); 4].map(|()| random.random_range(0..10));
            let is_simple = case % 2 == 0;
            let (disk, ports) = if is_simple {
                (0, json!([]))
            } else {
                (disk, json!([{"port": port}]))
            };
            let app: App = typed(
                json!({"cpus": cpus, "mem": mem, "disk": disk, "requirePorts": true, "portDefinitions": ports}),
            );
            let demand = Demand::of(&app, &Policy::default());
            let fits = supplies.iter().any(|supply| supply.lacks(&demand).is_empty());
            let is_allowed = Ceiling::of(supplies.iter(), &demand).allows(&demand);
            assert!(is_allowed == fits || is_allowed && !is_simple, "case {case}");
        }
    }
}
