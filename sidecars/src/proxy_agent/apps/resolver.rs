//! The addresses of the tasks' hosts. The agent resolves names itself, so that HAProxy only gets addresses that were checked.

use std::collections::{BTreeSet, HashMap};
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use futures::{StreamExt as _, stream};
use tokio::net::lookup_host;
use tokio::time::{Instant, timeout_at};

use super::claims::is_host_name;

/// Longest wait for all names of one update, because the changes of other apps wait meanwhile.
const TIMEOUT: Duration = Duration::from_secs(2);
/// How many names are looked up at once. Each takes a thread.
const AT_ONCE: usize = 16;
/// How long the result of a lookup is used.
const LIFETIME: Duration = Duration::from_secs(20);

/// The last known address of each name, and when it was last looked up.
#[derive(Default)]
pub struct Resolver(HashMap<String, (Option<Ipv4Addr>, Instant)>);

impl Resolver {
    /// The address of a host, as far as it is known.
    pub fn address(&self, host: &str) -> Option<Ipv4Addr> {
        host.parse().ok().or_else(|| self.0.get(host)?.0)
    }

    /// Looks up the names that are new, or whose results are old. A name keeps its address if that fails.
    pub async fn resolve(&mut self, hosts: &BTreeSet<&str>) {
        let now = Instant::now();
        let is_due = |host: &&str| {
            let is_fresh = self.0.get(*host).is_some_and(|(_, at)| now - *at < LIFETIME);
            !is_fresh && host.parse::<IpAddr>().is_err() && is_host_name(host)
        };
        let mut due: Vec<_> = hosts.iter().copied().filter(is_due).map(str::to_owned).collect();
        due.sort_by_key(|host| self.address(host).is_some());
        for host in &due {
            self.0.entry(host.clone()).or_insert((None, now)).1 = now;
        }
        let mut lookups = stream::iter(due).map(look_up).buffer_unordered(AT_ONCE);
        while let Ok(Some(found)) = timeout_at(now + TIMEOUT, lookups.next()).await {
            self.0
                .extend(found.map(|(host, address)| (host, (Some(address), now))));
        }
    }

    /// Forgets all other names.
    pub fn retain(&mut self, hosts: &BTreeSet<&str>) {
        self.0.retain(|host, _| hosts.contains(host.as_str()));
    }
}

/// The lowest IPv4 address of a name, so that the order of a response changes no server.
async fn look_up(host: String) -> Option<(String, Ipv4Addr)> {
    let found = lookup_host((host.as_str(), 0)).await.ok()?;
    let found = found.filter_map(|address| match address.ip().to_canonical() {
        IpAddr::V4(address) => Some(address),
        IpAddr::V6(_) => None,
    });
    let lowest = found.min()?;
    Some((host, lowest))
}
