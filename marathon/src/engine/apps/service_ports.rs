//! The assignment of service ports, at which load balancers offer apps (`AssignDynamicServiceLogic.scala`). As in the original, several
//! apps may name the same port, but a port is only assigned if no app has it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::error::ValidationError;
use mesoscloud_marathon_api::validate::DEFAULT_SERVICE_PORTS;

/// The port of a definition that asks for any.
const ANY: u16 = 0;

/// Which ports of the range the apps have.
#[derive(Debug)]
pub struct ServicePorts {
    /// The ports that are assigned.
    range: Range<u32>,
    /// How often each port is named.
    used: BTreeMap<u32, usize>,
    /// Where the search for a port begins. It is the end of the range if none is free.
    lowest_free: u32,
}

impl ServicePorts {
    pub fn new(range: Range<u32>) -> Self {
        Self {
            used: BTreeMap::new(),
            lowest_free: range.start,
            range,
        }
    }

    pub fn add(&mut self, app: &App) {
        for port in self.ports_in_range(app) {
            *self.used.entry(port).or_default() += 1;
        }
        while self.used.contains_key(&self.lowest_free) {
            self.lowest_free += 1;
        }
    }

    pub fn remove(&mut self, app: &App) {
        for port in self.ports_in_range(app) {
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
        let named: BTreeSet<u32> = apps.iter().flat_map(|app| self.ports_in_range(app)).collect();
        let is_free = |port: &u32| !self.used.contains_key(port) && !named.contains(port);
        let free = (self.lowest_free..self.range.end).filter(is_free);
        let mut free = free.map_while(|port| u16::try_from(port).ok());
        for port in apps.iter_mut().flat_map(|app| open_ports(app)) {
            *port = free.next().ok_or_else(|| {
                let Range { start, end } = self.range;
                let error = format!("All ports in the range [{start}-{end}) are already in use");
                ValidationError::invalid("/", &error)
            })?;
        }
        Ok(())
    }

    /// Where an app asks for any port, gives it those of its `old` definition that may have been assigned, and that it does not name
    /// itself. Earlier releases assigned ports of the default range whatever the settings were.
    pub fn reuse_assigned(&self, app: &mut App, old: &App) {
        let may_be_assigned = |port: u32| self.range.contains(&port) || DEFAULT_SERVICE_PORTS.contains(&port);
        let mut taken: BTreeSet<u16> = app.service_ports().into_iter().collect();
        let kept = old.service_ports().into_iter();
        let kept = kept.filter(|port| may_be_assigned((*port).into()) && taken.insert(*port));
        for (port, kept) in open_ports(app).zip(kept) {
            *port = kept;
        }
    }

    fn ports_in_range(&self, app: &App) -> impl Iterator<Item = u32> + use<> {
        let (ports, range) = (app.service_ports().into_iter(), self.range.clone());
        ports.map(u32::from).filter(move |port| range.contains(port))
    }
}

/// The service ports of an app that are still to be assigned.
fn open_ports(app: &mut App) -> impl Iterator<Item = &mut u16> {
    app.service_ports_mut().filter(|port| **port == ANY)
}
