//! How the slaves of a node change: one after another, after an announcement, and never two with the same ports.
//!
//! The executors of a slave's tasks run in its container, so replacing it ends the tasks (docs/developers/originals.md). Therefore that is
//! announced, and the other slaves serve in the meantime.

use std::collections::BTreeSet;

use k8s_openapi::api::apps::v1::DaemonSet;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::SLAVE_INDEX_LABEL;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::MesosCloud;

use crate::objects::inputs::Resources;
use crate::objects::slaves::COMPONENT;
use crate::objects::update::Origin;
use crate::plan::changes::left_over;
use crate::state::action::Desired;
use crate::state::validate::ValidatedCloud;
use crate::state::world::World;

/// How a slave has to change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    None,
    New,
    /// It runs, and has to be replaced because its pod template has changed.
    Replaced,
    /// It runs, and has to be removed.
    Removed,
}

/// One slave of each node: a DaemonSet.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Slaves {
    name: String,
    change: Change,
    /// Whether Kubernetes is replacing its pods.
    rolling: bool,
    serves: Serves,
}

/// On which of its nodes a slave serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Serves {
    Everywhere,
    Somewhere,
    Nowhere,
}

/// The end of each announcement.
const ANNOUNCEMENT: &str = "and the tasks on each end with it";

/// Names of the live and built DaemonSets that stay as they are for now; and the present change, or what it waits for. `before`: a component
/// that changes first.
pub fn hold_back(
    world: &World,
    object: &MesosCloud,
    cloud: &ValidatedCloud,
    built: &Resources,
    before: Option<String>,
) -> (BTreeSet<String>, Option<Finding>) {
    let mut slaves: Vec<_> = built.of::<DaemonSet>().map(|set| slaves(world, set)).collect();
    let left = left_over(cloud, built, &world.objects.daemon_sets);
    slaves.extend(left.map(|set| Slaves {
        name: set.name_any(),
        change: Change::Removed,
        rolling: false,
        serves: Serves::Everywhere,
    }));
    let mut conditions = object.status.iter().flat_map(|status| &status.conditions);
    // While the condition reports a problem, which the change may solve, only its message announces the change.
    let announced = conditions.any(|c| {
        c.type_ == COMPONENT.condition()
            && (c.reason == reason::TASKS_END || c.message.contains(ANNOUNCEMENT))
    });
    let pods = world.objects.pods_of(COMPONENT);
    let mut indices = pods.filter_map(|pod| pod.labels().get(SLAVE_INDEX_LABEL)?.parse().ok());
    let leaving = indices.any(|index: i32| index >= object.spec.slaves.per_node);
    next_step(&slaves, announced, before, leaving)
}

fn slaves(world: &World, built: &Desired) -> Slaves {
    let name = built.name.clone();
    let mut live = world.objects.daemon_sets.iter();
    let Some(live) = live.find(|live| live.name_any() == name) else {
        return Slaves {
            name,
            change: Change::New,
            rolling: false,
            serves: Serves::Nowhere,
        };
    };
    let status = live.status.clone().unwrap_or_default();
    let is_observed = status.observed_generation == live.metadata.generation;
    Slaves {
        name,
        change: if Origin::of(&built.annotations()) == Origin::of(live.annotations()) {
            Change::None
        } else {
            Change::Replaced
        },
        rolling: is_rolling(live),
        serves: match status.number_ready {
            0 => Serves::Nowhere,
            ready if is_observed && ready >= status.desired_number_scheduled => Serves::Everywhere,
            _ => Serves::Somewhere,
        },
    }
}

/// Whether Kubernetes is replacing the pods of this slave.
pub fn is_rolling(live: &DaemonSet) -> bool {
    let status = live.status.clone().unwrap_or_default();
    // A DaemonSet that Kubernetes has never processed has no pods to replace.
    let has_new_spec =
        status.observed_generation.is_some() && status.observed_generation != live.metadata.generation;
    has_new_spec || status.updated_number_scheduled.unwrap_or_default() < status.desired_number_scheduled
}

/// Which of the slaves must not change now. `announced`: the cloud's status has announced the change; `before`: another component that
/// changes first; `leaving`: a removed slave still exists and uses its ports.
fn next_step(
    slaves: &[Slaves],
    announced: bool,
    before: Option<String>,
    leaving: bool,
) -> (BTreeSet<String>, Option<Finding>) {
    let ending_tasks = |why| {
        Some(Finding {
            reason: reason::TASKS_END,
            ..Finding::under_way(COMPONENT, why)
        })
    };
    let named = |change: Change| {
        let slaves = slaves.iter().filter(move |s| s.change == change);
        slaves.map(|s| s.name.clone())
    };
    let replaced: Vec<_> = named(Change::Replaced).collect();
    let rolling = slaves.iter().find(|s| s.rolling);
    let removed: Vec<_> = named(Change::Removed).collect();
    // Each additional slave changes the share of the others: a new one gets ports that another one has to release first.
    let mut names: BTreeSet<_> = named(Change::New)
        .filter(|_| rolling.is_some() || !replaced.is_empty() || !removed.is_empty())
        .collect();
    let changes = [
        (&removed, "are removed"),
        (&replaced, "are replaced one after another"),
    ];
    let changes = changes.into_iter().filter(|(names, _)| !names.is_empty());
    let changes: Vec<_> = changes
        .map(|(names, what)| format!("{} {what}", names.join(", ")))
        .collect();
    let announcement = format!("slave: {}, {ANNOUNCEMENT}", changes.join(", "));
    if !removed.is_empty() {
        // They are removed first, because the others get their ports.
        names.extend(replaced);
        let why = match before {
            Some(first) => format!("{announcement}: waiting for {first}"),
            None if announced => return (names, ending_tasks(announcement)),
            None => announcement,
        };
        names.extend(removed);
        return (names, ending_tasks(why));
    }
    let Some(first) = replaced.first() else {
        let why = rolling.map(|s| format!("{} is being replaced", s.name));
        return (names, why.map(|why| Finding::under_way(COMPONENT, why)));
    };
    // The change may repair a slave that does not serve everywhere.
    let is_whole = |slave: &Slaves| slave.serves == Serves::Everywhere;
    let broken = slaves
        .iter()
        .find(|s| s.change == Change::Replaced && !is_whole(s));
    let next = broken.map_or(first, |s| &s.name);
    let has_tasks = broken.is_none_or(|slave| slave.serves != Serves::Nowhere);
    let missing = slaves
        .iter()
        .find(|s| s.name != *next && s.change != Change::New && (s.rolling || !is_whole(s)));
    let missing = missing
        .filter(|missing| broken.is_none() || missing.rolling)
        .map(|missing| missing.name.clone());
    let (goes, why) = if has_tasks && !announced {
        (None, announcement)
    } else if leaving {
        let why = format!("{announcement}: waiting until the removed ones are gone");
        (None, why)
    } else if let Some(first) = before.or(missing) {
        (None, format!("{announcement}: waiting for {first}"))
    } else {
        (Some(next), announcement)
    };
    names.extend(replaced.iter().filter(|name| Some(*name) != goes).cloned());
    (names, ending_tasks(why))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::{condition, live, reported_cloud, valid_cloud};

    /// A letter per slave: `s` stays, `n` is new, `c` changes, `g` is removed; capital letters serve nowhere, `h` changes and serves on some
    /// of its nodes, and `r` is being replaced.
    fn slaves(text: &str) -> Vec<Slaves> {
        text.chars()
            .enumerate()
            .map(|(n, c)| Slaves {
                name: n.to_string(),
                change: match c.to_ascii_lowercase() {
                    'n' => Change::New,
                    'c' | 'h' => Change::Replaced,
                    'g' => Change::Removed,
                    _ => Change::None,
                },
                rolling: c == 'r',
                serves: match c {
                    'h' | 'r' => Serves::Somewhere,
                    _ if c.is_ascii_lowercase() && c != 'n' => Serves::Everywhere,
                    _ => Serves::Nowhere,
                },
            })
            .collect()
    }

    #[test]
    fn one_after_another_and_announced() {
        // State, announced, one is leaving, names of those held back, something is under way.
        let table = [
            ("nn", false, false, "", false),
            ("ss", false, false, "", false),
            ("cc", false, false, "01", true),
            ("cc", true, false, "1", true),
            ("rc", true, false, "1", true),
            ("Sc", true, false, "1", true),
            ("sc", true, false, "", true),
            // A bad change stops at the first slave, which gets the corrected one first.
            ("Cc", true, false, "1", true),
            ("cC", true, false, "0", true),
            ("CC", false, false, "1", true),
            // On the nodes where it serves, tasks end.
            ("hc", false, false, "01", true),
            ("hh", false, false, "01", true),
            ("ch", true, false, "0", true),
            ("hh", true, false, "1", true),
            // A new slave waits for those that release ports, and these wait for a removed one.
            ("cn", false, false, "01", true),
            ("cn", true, false, "1", true),
            ("rn", true, false, "1", true),
            ("sn", true, false, "", false),
            ("c", true, true, "0", true),
            ("sg", false, false, "1", true),
            ("sg", true, false, "", true),
            ("cg", false, false, "01", true),
            ("cg", true, false, "0", true),
        ];
        for (text, announced, leaving, expected, under_way) in table {
            let (held, change) = next_step(&slaves(text), announced, None, leaving);
            let held: String = held.into_iter().collect();
            assert_eq!((&held[..], change.is_some()), (expected, under_way), "{text}");
        }
    }

    #[test]
    fn a_slave_is_removed_after_the_status_has_announced_it() {
        let announced = format!("no such image. Meanwhile: slave: blue-slave-1 are removed, {ANNOUNCEMENT}");
        for (status, reason, message, is_held) in [
            ("True", reason::COMPONENT_READY, "", true),
            ("True", reason::TASKS_END, "", false),
            ("False", reason::IMAGE_PULL_FAILED, "no such image", true),
            ("False", reason::IMAGE_PULL_FAILED, &announced, false),
        ] {
            let reported = json!({"conditions": [condition("SlavesReady", status, reason, message)]});
            let spec = json!({"slaves": {"perNode": 1}});
            let (cloud, valid) = (reported_cloud(spec.clone(), reported), valid_cloud(spec));
            let set = |name: &str| {
                live::<DaemonSet>(json!({"metadata": {"name": name, "ownerReferences": [valid.owner]}}))
            };
            let mut world = World::default();
            world.objects.daemon_sets = ["blue-slave-0", "blue-slave-1"].map(set).into();
            let mut built = Resources::default();
            built.add::<DaemonSet>(&set("blue-slave-0"));
            let (held, _) = hold_back(&world, &cloud, &valid, &built, None);
            assert_eq!(
                held == ["blue-slave-1".to_owned()].into(),
                is_held,
                "{status} {reason} {message}"
            );
        }
    }

    #[test]
    fn other_components_come_first() {
        // A slave may be unready only because its master is being replaced.
        for (text, expected) in [("cc", "01"), ("cC", "01"), ("sg", "1"), ("ss", "")] {
            let (held, _) = next_step(&slaves(text), true, Some("master".to_owned()), false);
            assert_eq!(held.into_iter().collect::<String>(), expected, "{text}");
        }
    }
}
