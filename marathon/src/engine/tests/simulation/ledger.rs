//! What the simulated agents have reserved. Like the real master, this one drops an operation without telling anybody.

use std::collections::{BTreeMap, BTreeSet};

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

pub(super) struct Ledger {
    /// The resources of each reservation, by its agent and its instance.
    reserved: BTreeMap<(usize, String), Vec<Value>>,
    /// The volumes to which a task has written.
    pub(super) written: BTreeSet<String>,
    /// The volumes that their owners have given up. No other one with data may be destroyed.
    pub(super) abandoned: BTreeSet<String>,
    /// How likely an operation is dropped.
    pub(super) loss: f64,
    random: StdRng,
}

/// The instance for which a resource is reserved.
pub(super) fn instance_of(resource: &Value) -> Option<&str> {
    resource["reservation"]["labels"]["labels"][1]["value"].as_str()
}

pub(super) fn volume_of(resource: &Value) -> Option<&str> {
    resource["disk"]["persistence"]["id"].as_str()
}

/// The resources that an operation names.
pub(super) fn operands(operation: &Value) -> &[Value] {
    let fields = &operation[operation["type"].as_str().unwrap().to_lowercase()];
    let list = fields["resources"].as_array().or(fields["volumes"].as_array());
    list.map_or(&[], Vec::as_slice)
}

impl Ledger {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            reserved: BTreeMap::new(),
            written: BTreeSet::new(),
            abandoned: BTreeSet::new(),
            loss: 0.0,
            random: StdRng::seed_from_u64(seed),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.reserved.values().all(Vec::is_empty)
    }

    pub(super) fn volumes(&self) -> BTreeSet<String> {
        let resources = self.reserved.values().flatten();
        resources.filter_map(volume_of).map(str::to_owned).collect()
    }

    /// The reserved resources of an agent, without the reservations whose volumes are in use.
    pub(super) fn free(&self, agent: usize, used: &BTreeSet<String>) -> Vec<Value> {
        let is_used =
            |resources: &&Vec<Value>| resources.iter().filter_map(volume_of).any(|id| used.contains(id));
        let own = self.reserved.iter().filter(|((other, _), _)| *other == agent);
        own.map(|(_, it)| it)
            .filter(|it| !is_used(it))
            .flatten()
            .cloned()
            .collect()
    }

    /// Applies an operation other than a launch, unless it is dropped.
    pub(super) fn apply(&mut self, agent: usize, operation: &Value) {
        if self.random.random_bool(self.loss) {
            return;
        }
        for operand in operands(operation) {
            let key = (agent, instance_of(operand).unwrap().to_owned());
            let resources = self.reserved.entry(key).or_default();
            let is_like = |other: &Value| {
                ["name", "scalar", "ranges"]
                    .iter()
                    .all(|it| other[it] == operand[it])
            };
            let position = |volume| {
                resources
                    .iter()
                    .position(|it| is_like(it) && volume_of(it) == volume)
            };
            match (
                operation["type"].as_str().unwrap(),
                position(None),
                position(volume_of(operand)),
            ) {
                ("RESERVE", ..) => resources.push(operand.clone()),
                ("CREATE", Some(index), _) => resources[index] = operand.clone(),
                ("DESTROY", _, Some(index)) => {
                    let id = volume_of(operand).unwrap();
                    assert!(
                        !self.written.contains(id) || self.abandoned.contains(id),
                        "the data in {id} were destroyed"
                    );
                    resources[index]["disk"] = Value::Null;
                }
                ("UNRESERVE", Some(index), _) => drop(resources.remove(index)),
                // The operation before it was dropped.
                _ => {}
            }
        }
    }
}
