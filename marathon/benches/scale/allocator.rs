//! Which role is offered which agent, by the rules of Mesos 1.11's allocator for one framework without quotas or weights.

use std::collections::{BTreeMap, HashMap};
use std::ops::{AddAssign, SubAssign};
use std::time::{Duration, Instant};

use rand::seq::SliceRandom as _;

pub const ALLOCATION_INTERVAL: Duration = Duration::from_secs(1);

/// CPUs and megabytes of memory. Like Mesos, it counts in thousandths.
#[derive(Debug, Default, Clone, Copy, PartialEq)]
pub struct Resources {
    cpus: u64,
    mem: u64,
}

#[allow(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss
)] // amounts are small and not negative
impl Resources {
    pub const fn new(cpus: u64, mem: u64) -> Self {
        Self {
            cpus: cpus * 1000,
            mem: mem * 1000,
        }
    }

    pub fn from_scalars(scalars: [f64; 2]) -> Self {
        let [cpus, mem] = scalars.map(|value| (value * 1000.0).round() as u64);
        Self { cpus, mem }
    }

    pub fn scalars(self) -> [f64; 2] {
        [self.cpus, self.mem].map(|amount| amount as f64 / 1000.0)
    }

    fn contains(self, other: Self) -> bool {
        self.cpus >= other.cpus && self.mem >= other.mem
    }

    fn dominant_share(self, total: Self) -> f64 {
        (self.cpus as f64 / total.cpus as f64).max(self.mem as f64 / total.mem as f64)
    }
}

impl AddAssign for Resources {
    fn add_assign(&mut self, other: Self) {
        self.cpus += other.cpus;
        self.mem += other.mem;
    }
}

impl SubAssign for Resources {
    fn sub_assign(&mut self, other: Self) {
        assert!(self.contains(other), "{other:?} exceeds {self:?}");
        self.cpus -= other.cpus;
        self.mem -= other.mem;
    }
}

/// Resources that a role holds, in an offer or in a task.
#[derive(Clone)]
pub struct Allocation {
    pub role: String,
    pub agent: usize,
    pub resources: Resources,
}

#[derive(Default)]
struct Role {
    /// Whether the framework is subscribed to the role, and has not suppressed it.
    is_active: bool,
    is_subscribed: bool,
    allocated: Resources,
    /// How many offers it has got. Among roles with equal shares, the one with the fewest is first.
    offers: usize,
    /// By agent: the resources that were declined, and until when.
    filters: HashMap<usize, Vec<(Resources, Instant)>>,
}

impl Role {
    /// A filter does not apply to more resources than were declined.
    fn refuses(&self, agent: usize, resources: Resources, now: Instant) -> bool {
        let mut filters = self.filters.get(&agent).into_iter().flatten();
        filters.any(|(declined, until)| now < *until && declined.contains(resources))
    }
}

#[derive(Default)]
pub struct Allocator {
    /// The resources of each agent that no role holds. Its index is its id.
    free: Vec<Resources>,
    total: Resources,
    roles: BTreeMap<String, Role>,
}

impl Allocator {
    /// Replaces the agents' resources, of which no role may hold any.
    pub fn set_agents(&mut self, agents: Vec<Resources>) {
        assert!(
            self.roles
                .values()
                .all(|role| role.allocated == Resources::default())
        );
        self.total = Resources::default();
        for agent in &agents {
            self.total += *agent;
        }
        self.free = agents;
    }

    /// Replaces the framework's roles. None of them is suppressed or has filters afterwards.
    pub fn subscribe(&mut self, roles: &[&str]) {
        for role in self.roles.values_mut() {
            (role.is_subscribed, role.is_active) = (false, false);
        }
        for name in roles {
            self.roles.entry((*name).to_owned()).or_default().is_subscribed = true;
        }
        self.revive(&[]);
    }

    pub fn suppress(&mut self, roles: &[&str]) {
        for role in self.select(roles) {
            role.is_active = false;
        }
    }

    pub fn revive(&mut self, roles: &[&str]) {
        for role in self.select(roles) {
            role.is_active = true;
            role.filters.clear();
        }
    }

    /// The roles of a call. No names mean all roles. The master drops the whole call if the framework is not subscribed to one of them.
    fn select(&mut self, names: &[&str]) -> impl Iterator<Item = &mut Role> {
        let is_valid = names
            .iter()
            .all(|name| self.roles.get(*name).is_some_and(|role| role.is_subscribed));
        let roles = self.roles.iter_mut().filter(move |(name, role)| {
            is_valid && role.is_subscribed && (names.is_empty() || names.contains(&name.as_str()))
        });
        roles.map(|(_, role)| role)
    }

    pub fn has_active_role(&self) -> bool {
        self.roles.values().any(|role| role.is_active)
    }

    pub fn expire_filters(&mut self) {
        for role in self.roles.values_mut() {
            role.filters.clear();
        }
    }

    /// Gives all free resources of each agent, in random order, to the role with the smallest dominant share that does not refuse them.
    pub fn allocate(&mut self) -> Vec<Allocation> {
        let (now, total) = (Instant::now(), self.total);
        let mut agents: Vec<usize> = (0..self.free.len()).collect();
        agents.retain(|agent| self.free[*agent] != Resources::default());
        agents.shuffle(&mut rand::rng());
        let allocations = agents.into_iter().filter_map(|agent| {
            let resources = self.free[agent];
            let roles = self.roles.iter_mut();
            let willing = roles.filter(|(_, role)| role.is_active && !role.refuses(agent, resources, now));
            let (name, role) = willing.min_by(|(_, one), (_, other)| {
                let shares = [&one, &other].map(|role| role.allocated.dominant_share(total));
                shares[0]
                    .total_cmp(&shares[1])
                    .then(one.offers.cmp(&other.offers))
            })?;
            role.allocated += resources;
            role.offers += 1;
            self.free[agent] = Resources::default();
            Some(Allocation {
                role: name.clone(),
                agent,
                resources,
            })
        });
        allocations.collect()
    }

    /// Takes resources back, and does not offer them to their role for the time of `refusal`. That lasts at least until after the next
    /// allocation, unless it is zero.
    pub fn recover(&mut self, allocation: &Allocation, refusal: Duration) {
        let Allocation {
            role,
            agent,
            resources,
        } = allocation;
        let role = self.roles.get_mut(role).unwrap();
        role.allocated -= *resources;
        self.free[*agent] += *resources;
        if !refusal.is_zero() {
            let (now, filters) = (Instant::now(), role.filters.entry(*agent).or_default());
            filters.retain(|(_, until)| now < *until);
            filters.push((*resources, now + refusal.max(ALLOCATION_INTERVAL)));
        }
    }
}
