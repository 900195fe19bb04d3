//! The assignment of service ports, at which load balancers offer apps (`AssignDynamicServiceLogic.scala`). As in the original, several
//! apps may name the same port, but a port is only assigned if no app has it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::error::ValidationError;

/// The ports that are assigned (`local_port_min` and `local_port_max`).
const RANGE: Range<u16> = 10_000..20_000;
/// The port of a definition that asks for any.
const ANY: u16 = 0;

/// Which ports of the range the apps have.
#[derive(Debug)]
pub struct ServicePorts {
    /// How often each port is named.
    used: BTreeMap<u16, usize>,
    /// Where the search for a port begins. It is the end of the range if none is free.
    lowest_free: u16,
}

impl Default for ServicePorts {
    fn default() -> Self {
        Self {
            used: BTreeMap::new(),
            lowest_free: RANGE.start,
        }
    }
}

impl ServicePorts {
    pub fn add(&mut self, app: &App) {
        for port in ports_in_range(app) {
            *self.used.entry(port).or_default() += 1;
        }
        while self.used.contains_key(&self.lowest_free) {
            self.lowest_free += 1;
        }
    }

    pub fn remove(&mut self, app: &App) {
        for port in ports_in_range(app) {
            match self.used.get_mut(&port) {
                Some(count) if *count > 1 => *count -= 1,
                _ => {
                    self.used.remove(&port);
                    self.lowest_free = self.lowest_free.min(port);
                }
            }
        }
    }

    /// Gives the apps of one change the lowest free ports wherever they ask for any. A port that the same change gives up is not free
    /// yet, because tasks may still serve it.
    pub fn assign(&self, apps: &mut [&mut App]) -> Result<(), ValidationError> {
        let named: BTreeSet<u16> = apps.iter().flat_map(|app| ports_in_range(app)).collect();
        let is_free = |port: &u16| !self.used.contains_key(port) && !named.contains(port);
        let mut free = (self.lowest_free..RANGE.end).filter(is_free);
        for port in apps.iter_mut().flat_map(|app| open_ports(app)) {
            *port = free.next().ok_or_else(|| {
                let Range { start, end } = RANGE;
                let error = format!("All ports in the range [{start}-{end}) are already in use");
                ValidationError::invalid("/", &error)
            })?;
        }
        Ok(())
    }
}

/// Where an app asks for any port, gives it those of its `old` definition that it does not name itself.
pub fn keep_service_ports(app: &mut App, old: &App) {
    let mut taken: BTreeSet<u16> = ports_in_range(app).collect();
    let kept = ports_in_range(old).filter(|port| taken.insert(*port));
    for (port, kept) in open_ports(app).zip(kept) {
        *port = kept;
    }
}

fn ports_in_range(app: &App) -> impl Iterator<Item = u16> + use<> {
    app.service_ports()
        .into_iter()
        .filter(|port| RANGE.contains(port))
}

/// The service ports of an app that are still to be assigned.
fn open_ports(app: &mut App) -> impl Iterator<Item = &mut u16> {
    let container = app.container.as_mut();
    let mappings = container.and_then(|container| container.port_mappings.as_mut());
    let mappings = mappings.into_iter().flatten();
    let definitions = app.port_definitions.iter_mut().flatten();
    mappings
        .map(|mapping| &mut mapping.service_port)
        .chain(definitions.map(|definition| &mut definition.port))
        .filter(|port| **port == ANY)
}
