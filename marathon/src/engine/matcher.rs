//! Decides which tasks fit an offer.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::constraint::{Constraint, Operator};
use mesoscloud_marathon_api::shared::Shared;
use serde_json::Value;

use super::queue::Reason;

/// Where a task runs or could run: the slave's attributes, and its `hostname`.
pub type Place = BTreeMap<String, String>;

/// What no task has been given yet of an offer.
pub struct Offer {
    pub place: Shared<Place>,
    /// CPUs, and megabytes of memory and disk.
    amounts: [f64; 3],
    ports: Vec<u16>,
    /// The time from which the agent is not available, in nanoseconds.
    maintenance: Option<i64>,
}

impl Offer {
    pub fn read(offer: &Value) -> Self {
        let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
        let mut place = Place::new();
        for attribute in list(&offer["attributes"]) {
            if let Some(value) = attribute_text(&attribute) {
                place.insert(attribute["name"].as_str().unwrap_or_default().to_owned(), value);
            }
        }
        for (name, path) in [
            ("hostname", "/hostname"),
            ("@hostname", "/hostname"),
            ("@region", "/domain/fault_domain/region/name"),
            ("@zone", "/domain/fault_domain/zone/name"),
        ] {
            if let Some(value) = offer.pointer(path).and_then(Value::as_str) {
                place.insert(name.to_owned(), value.to_owned());
            }
        }

        // Persistent volumes and mounted disks are not for everybody.
        let resources = list(&offer["resources"]).into_iter();
        let resources: Vec<Value> = resources.filter(|resource| resource["disk"].is_null()).collect();
        let amount = |name: &str| {
            let named = resources.iter().filter(|resource| resource["name"] == name);
            named
                .filter_map(|resource| resource["scalar"]["value"].as_f64())
                .sum()
        };
        let ports = resources.iter().filter(|resource| resource["name"] == "ports");
        let ports = ports.flat_map(|resource| list(&resource["ranges"]["range"]));
        let ports = ports.flat_map(|range| {
            let bound = |name: &str| range[name].as_u64().unwrap_or_default();
            (bound("begin")..=bound("end")).filter_map(|port| u16::try_from(port).ok())
        });
        Self {
            place: place.into(),
            amounts: ["cpus", "mem", "disk"].map(amount),
            ports: ports.collect(),
            maintenance: offer["unavailability"]["start"]["nanoseconds"].as_i64(),
        }
    }

    /// Takes what a task of `app` needs, and returns its host ports; or why the task does not fit. `placed` is where the
    /// app's other tasks run.
    pub fn take(&mut self, app: &App, placed: &[&Place]) -> Result<Vec<u16>, Vec<Reason>> {
        let mut constraints = app.constraints.iter();
        if !constraints.all(|constraint| allows(constraint, &self.place, placed)) {
            return Err(vec![Reason::UnfulfilledConstraint]);
        }
        if self.maintenance.is_some_and(|start| start <= nanoseconds_now()) {
            return Err(vec![Reason::AgentMaintenance]);
        }
        let wanted = [app.cpus, app.mem, app.disk];
        let reasons = [
            Reason::InsufficientCpus,
            Reason::InsufficientMemory,
            Reason::InsufficientDisk,
        ];
        // Mesos counts in thousandths.
        let missing = wanted.iter().zip(self.amounts).zip(reasons);
        let missing = missing.filter(|((wanted, offered), _)| **wanted >= offered + 0.0005);
        let mut missing: Vec<Reason> = missing.map(|(_, reason)| reason).collect();
        let ports = take_ports(&self.ports, app.host_ports());
        if ports.is_none() {
            missing.push(Reason::InsufficientPorts);
        }
        let (Some((ports, free)), true) = (ports, missing.is_empty()) else {
            return Err(missing);
        };
        self.ports = free;
        for (offered, wanted) in self.amounts.iter_mut().zip(wanted) {
            *offered -= wanted;
        }
        Ok(ports)
    }
}

/// The host ports for a task that wants these, of which 0 is any, and what is left of those that are `offered`.
fn take_ports(offered: &[u16], mut wanted: Vec<u16>) -> Option<(Vec<u16>, Vec<u16>)> {
    let mut free = offered.to_vec();
    // The fixed ones first, so that they are not taken for others.
    for port in wanted.iter().filter(|port| **port != 0) {
        free.swap_remove(free.iter().position(|offered| offered == port)?);
    }
    for port in wanted.iter_mut().filter(|port| **port == 0) {
        if free.is_empty() {
            return None;
        }
        *port = free.swap_remove(rand::random_range(0..free.len()));
    }
    Some((wanted, free))
}

fn nanoseconds_now() -> i64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    now.map_or(0, |now| i64::try_from(now.as_nanos()).unwrap_or(i64::MAX))
}

/// An attribute as constraints see it: `rack1`, `1.5`, `[1-2,4-4]` or `{a,b}`.
fn attribute_text(attribute: &Value) -> Option<String> {
    if let Some(text) = attribute["text"]["value"].as_str() {
        return Some(text.to_owned());
    }
    if let Some(number) = attribute["scalar"]["value"].as_f64() {
        return Some(number_text(number));
    }
    if let Some(ranges) = attribute["ranges"]["range"].as_array() {
        let ranges = ranges
            .iter()
            .map(|range| format!("{}-{}", range["begin"], range["end"]));
        return Some(format!("[{}]", ranges.collect::<Vec<_>>().join(",")));
    }
    let items = attribute["set"]["item"].as_array()?.iter();
    let mut items: Vec<&str> = items.filter_map(Value::as_str).collect();
    items.sort_unstable();
    Some(format!("{{{}}}", items.join(",")))
}

/// At most three decimals, as in Mesos.
fn number_text(number: f64) -> String {
    format!("{}", (number * 1000.0).round() / 1000.0)
}

/// Whether `[field, operator]` or `[field, operator, value]` allows one more task at this place.
fn allows(constraint: &Constraint, place: &Place, placed: &[&Place]) -> bool {
    let (field, value) = (&constraint.field, constraint.value().unwrap_or_default());
    let matches = |text: &str| constraint.matches(text);
    let Some(here) = place.get(field) else {
        return constraint.operator == Operator::Unlike;
    };
    let count = |wanted: &String| {
        let values = placed.iter().filter_map(|place| place.get(field));
        values.filter(|value| *value == wanted).count()
    };
    match constraint.operator {
        Operator::Unique => count(here) == 0,
        Operator::MaxPer => value.parse().is_ok_and(|most: usize| count(here) < most),
        Operator::Is => *here == value.parse().map_or_else(|_| value.to_owned(), number_text),
        Operator::Cluster => (value.is_empty() || value == here) && count(here) == placed.len(),
        Operator::Like => matches(here),
        Operator::Unlike => !matches(here),
        // `GROUP_BY`: first so many groups, then the smallest one.
        Operator::GroupBy => {
            let mut groups: Vec<&String> = placed.iter().filter_map(|place| place.get(field)).collect();
            groups.sort_unstable();
            groups.dedup();
            let smallest = groups.iter().map(|group| count(group)).min().unwrap_or(0);
            count(here) == 0 || groups.len() >= value.parse().unwrap_or(0) && count(here) == smallest
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn constraints_apply_to_hostnames_and_attributes() {
        let place = |pairs: &[(&str, &str)]| -> Place {
            let pairs = pairs.iter().copied();
            pairs
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect()
        };
        let (a, b) = (
            &place(&[("hostname", "a")]),
            &place(&[("hostname", "b"), ("rack", "r1"), ("size", "1.5")]),
        );
        let cases: &[(&[&str], &Place, &[&Place], bool)] = &[
            (&["hostname", "UNIQUE"], a, &[b], true),
            (&["hostname", "UNIQUE"], a, &[a, b], false),
            (&["hostname", "MAX_PER", "2"], a, &[a, b], true),
            (&["hostname", "MAX_PER", "2"], a, &[a, b, a], false),
            (&["rack", "MAX_PER", "2"], a, &[], false),
            (&["hostname", "IS", "a"], a, &[], true),
            (&["hostname", "IS", "a"], b, &[], false),
            (&["size", "IS", "1.50"], b, &[], true),
            (&["hostname", "CLUSTER", "a"], a, &[], true),
            (&["hostname", "CLUSTER", "a"], b, &[], false),
            (&["rack", "CLUSTER", "r1"], a, &[], false),
            (&["rack", "CLUSTER", "r1"], b, &[a], false),
            (&["rack", "LIKE", "r[12]"], b, &[], true),
            (&["rack", "LIKE", "r"], b, &[], false),
            (&["rack", "UNLIKE", "r1"], a, &[], true),
            (&["rack", "UNLIKE", "r1"], b, &[], false),
            (&["hostname", "GROUP_BY"], a, &[a, b, b], true),
            (&["hostname", "GROUP_BY"], b, &[a, b, b], false),
        ];
        for (constraint, offered, placed, expected) in cases {
            let words: Vec<String> = constraint.iter().map(|word| (*word).to_owned()).collect();
            assert_eq!(
                allows(&words.try_into().unwrap(), offered, placed),
                *expected,
                "{constraint:?}"
            );
        }
    }

    #[test]
    fn an_offer_tells_why_a_task_does_not_fit() {
        let resource = |name: &str, value: f64| json!({"name": name, "scalar": {"value": value}});
        let ports = json!({"name": "ports", "ranges": {"range": [{"begin": 31000, "end": 31001}]}});
        let offer =
            json!({"hostname": "a", "resources": [resource("cpus", 1.0), resource("mem", 64.0), ports]});
        let mut busy = offer.clone();
        busy["unavailability"] = json!({"start": {"nanoseconds": 1}});
        for (offer, wanted, expected) in [
            (
                &offer,
                json!({"ports": [0, 31000], "requirePorts": true}),
                Vec::new(),
            ),
            (
                &offer,
                json!({"cpus": 2, "ports": [0, 0, 0]}),
                vec![Reason::InsufficientCpus, Reason::InsufficientPorts],
            ),
            (
                &offer,
                json!({"cpus": 2, "constraints": [["hostname", "IS", "b"]]}),
                vec![Reason::UnfulfilledConstraint],
            ),
            (&busy, json!({}), vec![Reason::AgentMaintenance]),
        ] {
            let mut definition = json!({"id": "/a", "cmd": "x", "mem": 32});
            definition
                .as_object_mut()
                .unwrap()
                .extend(wanted.as_object().unwrap().clone());
            let app = App::read(None, None, &definition).unwrap();
            let taken = Offer::read(offer).take(&app, &[]);
            assert_eq!(taken.err().unwrap_or_default(), expected, "{wanted}");
        }
    }
}
