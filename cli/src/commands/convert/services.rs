//! Finds the Service that replaces an address of the old estate.

use mesoscloud_marathon_api::app::App;

use std::collections::BTreeMap;

use super::workload::Workload;
use crate::marathon::addresses::{Found, replace};

/// What DC/OS calls the addresses of tasks.
const TASKS: [&str; 3] = ["containerip", "agentip", "autoip"];

/// The Services of all apps, by the names of the apps in the old estate.
#[derive(Default)]
pub struct Services {
    hosts: BTreeMap<String, usize>,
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
        for host in workload.ports.iter().flat_map(|port| &port.virtual_hosts) {
            let is_address = host.chars().all(|c| c.is_ascii_digit() || c == '.');
            hosts.push(if is_address {
                host.clone()
            } else {
                format!("{}.marathon.l4lb.thisdcos.directory", host.replace('/', ""))
            });
        }
        let index = self.all.len();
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
        let leads = |service: &Service| {
            let mut ports = service.ports.iter();
            let found = ports.find(|(_, others)| port.is_some_and(|port| others.contains(&port)));
            found.map(|(number, _)| *number)
        };
        // The load balancer knows each app by its service port.
        if host.starts_with("marathon-lb") {
            return self
                .all
                .iter()
                .find_map(|service| Some((service, Some(leads(service)?))));
        }
        let service = &self.all[*self.hosts.get(host)?];
        match (port, &service.ports[..]) {
            (None, [_, ..]) => Some((service, None)),
            // Marathon may have chosen the node's port.
            (Some(_), [(only, _)]) => Some((service, Some(*only))),
            _ => Some((service, Some(leads(service)?))),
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
        for (address, expected) in [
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
