//! Finds the Service that replaces an address of the old estate.

use mesoscloud_marathon_api::app::App;

use std::collections::BTreeMap;

use super::workload::Workload;
use crate::marathon::addresses::{Found, replace};

/// What DC/OS calls the addresses of tasks.
const TASKS: [&str; 3] = ["containerip", "agentip", "autoip"];
/// The prefix of the load balancer's host names.
const LOAD_BALANCER: &str = "marathon-lb";

/// The Services of all apps, by the names of the apps in the old estate.
#[derive(Default)]
pub struct Services {
    hosts: BTreeMap<String, usize>,
    /// The Service and its port for each virtual address, and for each port of the load balancer.
    addresses: BTreeMap<(String, u64), (usize, u64)>,
    all: Vec<Service>,
}

struct Service {
    /// Id of the app.
    id: String,
    name: String,
    /// Number of the Service, and those that lead to the same port in the old estate.
    ports: Vec<(u64, Vec<u64>)>,
    /// Whether the app is converted too.
    is_converted: bool,
}

impl Services {
    /// Adds the Service of an app.
    pub fn add(&mut self, workload: &Workload, name: &str, is_converted: bool) {
        let id = &workload.app.id;
        let mut parts: Vec<_> = id.trim_matches('/').split('/').collect();
        parts.reverse();
        let mut hosts = vec![
            format!("{}.marathon.mesos", parts.join(".")),
            format!("{}.marathon.slave.mesos", parts.join(".")),
        ];
        hosts
            .extend(TASKS.map(|kind| format!("{}.marathon.{kind}.dcos.thisdcos.directory", parts.join("-"))));
        let index = self.all.len();
        for port in &workload.ports {
            let named = port
                .virtual_addresses
                .iter()
                .map(|(host, number)| (virtual_host(host), *number));
            hosts.extend(named.clone().map(|(host, _)| host));
            for (host, number) in named.chain([(LOAD_BALANCER.to_owned(), port.balanced)]) {
                if let Some(number) = number {
                    self.addresses
                        .entry((host, number))
                        .or_insert((index, port.service));
                }
            }
        }
        // The names of two apps can be the same. The first one counts, as the order is the same each time.
        for host in hosts {
            self.hosts.entry(host).or_insert(index);
        }
        let ports = workload.ports.iter();
        let ports = ports.map(|port| (port.service, port.known.clone()));
        self.all.push(Service {
            id: id.to_owned(),
            name: name.to_owned(),
            ports: ports.collect(),
            is_converted,
        });
    }

    /// The Service behind an address, and its port if the address has one.
    fn find(&self, host: &str, port: Option<u64>) -> Option<(&Service, Option<u64>)> {
        // The load balancer knows each app by its service port.
        let is_balancer = host.starts_with(LOAD_BALANCER);
        let host = if is_balancer { LOAD_BALANCER } else { host };
        if let Some((index, number)) = port.and_then(|port| self.addresses.get(&(host.to_owned(), port))) {
            return Some((&self.all[*index], Some(*number)));
        }
        let service = &self.all[*self.hosts.get(host)?];
        match (port, &service.ports[..]) {
            (_, []) => None,
            (None, _) => Some((service, None)),
            // Marathon may have chosen the node's port.
            (Some(_), [(only, _)]) => Some((service, Some(*only))),
            (Some(port), ports) => {
                let mut matching = ports.iter().filter(|(_, known)| known.contains(&port));
                let (number, _) = matching.next()?;
                let is_unambiguous = matching.all(|(other, _)| other == number);
                is_unambiguous.then_some((service, Some(*number)))
            }
        }
    }

    /// Makes a container use Services instead of addresses that only the old estate can resolve. Returns a remark on each address.
    pub fn replace_addresses(&self, app: &mut App) -> Vec<String> {
        let known = |host: &str, port: Option<u64>| {
            let (service, number) = self.find(host, port)?;
            let number = number.map(|number| format!(":{number}")).unwrap_or_default();
            Some((service, format!("{}{number}", service.name)))
        };
        let found = replace(app, |host, port| {
            known(host, port)
                .filter(|(service, _)| service.is_converted)
                .map(|(_, address)| address)
        });
        let remark = |(address, found): (&String, &Found)| {
            let places = found.places.iter().cloned().collect::<Vec<_>>().join(", ");
            let (host, port) = address.split_once(':').unwrap_or((address, ""));
            let what = match known(&host.to_lowercase(), port.parse().ok()) {
                Some((service, new)) if service.is_converted => {
                    let ports = service
                        .ports
                        .iter()
                        .map(|(port, _)| port.to_string())
                        .collect::<Vec<_>>()
                        .join(", ");
                    let ports = if port.is_empty() {
                        format!(", port {ports}")
                    } else {
                        String::new()
                    };
                    format!("{} is now at {new}{ports}", service.id)
                }
                Some((service, new)) => format!("{} will be at {new} when it is converted too", service.id),
                None => "replace it".to_owned(),
            };
            format!("{places}: {address} does not exist on Kubernetes: {what}")
        };
        found.iter().map(remark).collect()
    }
}

/// The host name, or the IP address, at which DC/OS serves a virtual address with this host.
fn virtual_host(host: &str) -> String {
    if host.chars().all(|c| c.is_ascii_digit() || c == '.') {
        return host.to_owned();
    }
    format!("{}.marathon.l4lb.thisdcos.directory", host.replace('/', ""))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn every_name_of_an_app_leads_to_its_service() {
        let mapping = json!({"containerPort": 5432, "hostPort": 31432, "servicePort": 10432, "labels": {"VIP_0": "/shop/db:5433", "VIP_1": "10.0.0.7:5433"}});
        let app = |id: &str, mappings: Value| {
            Workload::from_app(
                json!({"id": id, "container": {"docker": {"network": "BRIDGE", "portMappings": mappings}}}),
            )
            .unwrap()
        };
        let mut services = Services::default();
        services.add(&app("/shop/db", json!([mapping])), "shop-db", true);
        services.add(
            &app(
                "/web",
                json!([{"containerPort": 80, "servicePort": 10080}, {"containerPort": 90}]),
            ),
            "web",
            true,
        );
        services.add(&app("/old", json!([{"containerPort": 80}])), "old", false);
        let overlapping = json!([
            {"containerPort": 81, "hostPort": 82, "servicePort": 90, "labels": {"VIP_0": "/api:81"}},
            {"containerPort": 82, "labels": {"VIP_0": "/admin:81"}},
        ]);
        services.add(&app("/api", overlapping), "api", true);
        for (address, expected) in [
            ("marathon-lb.marathon.mesos:90", "api:81"),
            ("marathon-lb.marathon.mesos:80", "marathon-lb.marathon.mesos:80"),
            ("api.marathon.l4lb.thisdcos.directory:81", "api:81"),
            ("admin.marathon.l4lb.thisdcos.directory:81", "api:82"),
            ("api.marathon.mesos:82", "api.marathon.mesos:82"),
            ("db.shop.marathon.mesos:31432", "shop-db:5433"),
            ("db.shop.marathon.mesos", "shop-db"),
            ("shopdb.marathon.l4lb.thisdcos.directory:5433", "shop-db:5433"),
            (
                "db-shop.marathon.containerip.dcos.thisdcos.directory:5432",
                "shop-db:5433",
            ),
            ("10.0.0.7:5433", "shop-db:5433"),
            ("marathon-lb.marathon.mesos:10080", "web:10080"),
            ("marathon-lb.marathon.mesos:10432", "shop-db:5433"),
            (
                "marathon-lb-internal.marathon.mesos:10099",
                "marathon-lb-internal.marathon.mesos:10099",
            ),
            ("web.marathon.mesos:90", "web:90"),
            ("web.marathon.mesos:31000", "web.marathon.mesos:31000"),
            ("old.marathon.mesos:80", "old.marathon.mesos:80"),
            ("leader.mesos:5050", "leader.mesos:5050"),
            ("10.0.0.8:80", "10.0.0.8:80"),
        ] {
            let mut app = App::read_unchecked(&json!({"env": {"STORE": address}})).unwrap();
            let remarks = services.replace_addresses(&mut app);
            assert_eq!(json!(app.env["STORE"]), expected);
            assert_eq!(
                remarks.len(),
                usize::from(address != "10.0.0.8:80"),
                "{remarks:?}"
            );
            assert!(
                remarks.iter().all(|remark| remark.starts_with("STORE: ")),
                "{remarks:?}"
            );
        }
    }
}
