//! The apps that wait for Marathon to start their tasks, and why: its answer to `/v2/queue`.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use serde::Deserialize;

use crate::beginning::Beginning;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Queue {
    pub queue: Beginning<Waiting, 1000>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Waiting {
    pub app: App,
    delay: Delay,
    processed_offers_summary: Offers,
}

/// What an app requires of a slave.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct App {
    pub id: String,
    pub user: Option<String>,
    cpus: f64,
    mem: f64,
    disk: f64,
    require_ports: bool,
    ports: Beginning<u16, 20>,
    constraints: Beginning<Beginning<String, 3>, 20>,
    container: Option<Container>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Container {
    docker: Option<Docker>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Docker {
    port_mappings: Beginning<Mapping, 20>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Mapping {
    host_port: Option<u16>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Delay {
    overdue: Option<bool>,
}

/// The result of the slaves' last offers, which only Marathon 1.4 and newer report.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Offers {
    reject_summary_last_offers: Beginning<Rejection, 20>,
    /// What MesosCloud's Marathon waits for besides, such as a secret or a volume.
    waiting_reason: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Rejection {
    reason: String,
    declined: u32,
    processed: u32,
}

impl Queue {
    pub const PATH: &str = "/v2/queue";

    /// The id of each waiting app, and the reason.
    pub fn reasons(&self) -> impl Iterator<Item = (&str, String)> {
        let waiting = self.queue.iter();
        waiting.map(|waiting| (waiting.app.id.as_str(), waiting.reason()))
    }
}

impl Waiting {
    /// Whether the next task is delayed because the last one failed.
    pub fn is_delayed(&self) -> bool {
        self.delay.overdue == Some(false)
    }

    fn reason(&self) -> String {
        if self.is_delayed() {
            return "Marathon delays the next task, because the last one failed".to_owned();
        }
        if let Some(reason) = &self.processed_offers_summary.waiting_reason {
            return format!("Marathon waits, because {reason}");
        }
        let mut reason = format!(
            "Marathon waits for a slave that offers all of this: {}",
            self.app.needs()
        );
        let rejections = self.processed_offers_summary.reject_summary_last_offers.iter();
        for rejection in rejections.filter(|rejection| rejection.declined > 0) {
            let (why, declined, processed) = (&rejection.reason, rejection.declined, rejection.processed);
            // Writing to a String cannot fail.
            let _ = write!(reason, "; {why} in {declined} of {processed} offers");
        }
        reason
    }
}

impl App {
    fn needs(&self) -> String {
        let mut needs = vec![
            format!("{} cpus", self.cpus),
            format!("{} MB of memory", self.mem),
        ];
        if self.disk > 0.0 {
            needs.push(format!("{} MB of disk", self.disk));
        }
        let docker = self
            .container
            .iter()
            .filter_map(|container| container.docker.as_ref());
        let mapped = docker.flat_map(|docker| docker.port_mappings.iter());
        let required = self.ports.iter().copied().filter(|_| self.require_ports);
        let ports = mapped.filter_map(|mapping| mapping.host_port).chain(required);
        let ports: BTreeSet<_> = ports.filter(|port| *port != 0).collect();
        needs.extend(ports.iter().map(|port| format!("port {port}")));
        needs.extend(self.constraints.iter().map(|constraint| constraint.join(" ")));
        needs.join(", ")
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn the_reason_names_what_no_slave_offers() {
        let app = |more: Value| {
            let mut app = json!({"id": "/shop", "cpus": 0.1, "mem": 32, "disk": 0, "ports": [10000], "constraints": []});
            app.as_object_mut()
                .unwrap()
                .extend(more.as_object().unwrap().clone());
            app
        };
        let all = "Marathon waits for a slave that offers all of this: 0.1 cpus, ";
        let mapped = json!({"container": {"docker": {"portMappings": [{"hostPort": 80}, {"hostPort": 0}]}}});
        let required = json!({"requirePorts": true, "container": null, "disk": 5});
        let constrained = json!({"constraints": [["a", "CLUSTER", "rack"], ["hostname", "UNIQUE"]]});
        let overdue = |app: Value| json!({"app": app, "delay": {"timeLeftSeconds": 0, "overdue": true}});
        let mut rejected = overdue(app(json!({})));
        rejected["processedOffersSummary"] = json!({"rejectSummaryLastOffers": [
            {"reason": "InsufficientCpus", "declined": 0, "processed": 3},
            {"reason": "UnfulfilledConstraint", "declined": 2, "processed": 3},
        ]});
        let delayed = json!({"app": app(json!({})), "delay": {"timeLeftSeconds": 9, "overdue": false}});
        let mut held = overdue(app(json!({})));
        held["processedOffersSummary"] = json!({"waitingReason": "a secret is missing"});
        let table = [
            (held, "Marathon waits, because a secret is missing"),
            (overdue(app(json!({"mem": 1_048_576}))), "1048576 MB of memory"),
            (overdue(app(mapped)), "32 MB of memory, port 80"),
            (
                overdue(app(required)),
                "32 MB of memory, 5 MB of disk, port 10000",
            ),
            (
                overdue(app(constrained)),
                "32 MB of memory, a CLUSTER rack, hostname UNIQUE",
            ),
            (
                rejected,
                "32 MB of memory; UnfulfilledConstraint in 2 of 3 offers",
            ),
            (
                delayed,
                "Marathon delays the next task, because the last one failed",
            ),
        ];
        for (waiting, expected) in table {
            let queue: Queue = serde_json::from_value(json!({"queue": [waiting]})).unwrap();
            let reasons: Vec<_> = queue.reasons().collect();
            let [("/shop", reason)] = reasons.as_slice() else {
                panic!("{reasons:?}");
            };
            assert_eq!(reason.trim_start_matches(all), expected);
        }
    }
}
