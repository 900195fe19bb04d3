//! The resources of an offer that have the same owner.

use rand::RngExt as _;
use rand::rngs::StdRng;

use crate::mesos::{Amount, Owner, Resource};

/// The names of the resources that tasks need amounts of.
pub const SCALARS: [&str; 3] = ["cpus", "mem", "disk"];

#[derive(Default)]
pub struct Pool {
    pub owner: Owner,
    /// Whether it is reserved for one instance.
    pub is_of_instance: bool,
    pub amounts: [Amount; SCALARS.len()],
    /// The first and the last port of each range.
    pub ports: Vec<(u16, u16)>,
    pub port_count: usize,
}

impl Pool {
    /// Sorts resources by their owners, the unreserved ones last. Persistent volumes and further disks are not for everybody.
    pub fn of<'a>(resources: impl Iterator<Item = &'a Resource>) -> Vec<Self> {
        let mut pools: Vec<Self> = Vec::new();
        for resource in resources.filter(|it| it.disk.is_none()) {
            let owner = resource.owner();
            let index = pools
                .iter()
                .position(|pool| pool.owner == owner)
                .unwrap_or_else(|| {
                    pools.push(Self {
                        owner,
                        is_of_instance: resource.instance().is_some(),
                        ..Self::default()
                    });
                    pools.len() - 1
                });
            pools[index].add(resource);
        }
        pools.sort_by_key(|pool| pool.owner.role.is_none());
        pools
    }

    /// The resources that tasks would give back: the amounts and the ports of each.
    pub fn freed<'a>(tasks: impl Iterator<Item = ([Amount; SCALARS.len()], &'a [u16])>) -> Self {
        let mut pool = Self::default();
        for (amounts, ports) in tasks {
            for (sum, amount) in pool.amounts.iter_mut().zip(amounts) {
                sum.0 = sum.0.saturating_add(amount.0);
            }
            pool.ports.extend(ports.iter().map(|port| (*port, *port)));
        }
        pool.ports.sort_unstable();
        pool.ports.dedup();
        pool.port_count = pool.ports.len();
        pool
    }

    fn add(&mut self, resource: &Resource) {
        if let Some(index) = SCALARS.iter().position(|name| *name == resource.name) {
            self.amounts[index].0 = self.amounts[index].0.saturating_add(resource.amount().0);
        }
        let ranges = resource.ranges.iter().filter(|_| resource.name == "ports");
        for range in ranges.flat_map(|it| &it.range) {
            let last = u16::try_from(range.end).unwrap_or(u16::MAX);
            if let Some(first) = u16::try_from(range.begin.max(1))
                .ok()
                .filter(|first| *first <= last)
            {
                self.ports.push((first, last));
                self.port_count += usize::from(last - first) + 1;
            }
        }
    }

    fn range_of(&self, port: u16) -> Option<usize> {
        let mut ranges = self.ports.iter();
        ranges.position(|(first, last)| (*first..=*last).contains(&port))
    }

    pub fn has_port(&self, port: u16) -> bool {
        self.range_of(port).is_some()
    }

    /// Returns whether it had the port.
    pub fn take_port(&mut self, port: u16) -> bool {
        let Some(index) = self.range_of(port) else {
            return false;
        };
        let (first, last) = self.ports.swap_remove(index);
        self.ports.extend((first < port).then(|| (first, port - 1)));
        self.ports.extend((port < last).then(|| (port + 1, last)));
        self.port_count -= 1;
        true
    }

    /// Takes a port at random, so that clients of a task that has just ended do not reach another one. The tasks of an instance get its
    /// own ports in the same order every time.
    pub fn take_any_port(&mut self, random: &mut StdRng) -> Option<u16> {
        let port = if self.is_of_instance || self.ports.is_empty() {
            self.ports.iter().map(|(first, _)| *first).min()?
        } else {
            let (first, last) = self.ports[random.random_range(0..self.ports.len())];
            random.random_range(first..=last)
        };
        self.take_port(port).then_some(port)
    }
}
