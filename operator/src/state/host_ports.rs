//! Gives ports of the nodes to slaves and their tasks, so that no two clouds have the same. A record says which cloud has which: the operator
//! keeps it in a place where nobody else writes (`controller/host_ports.rs`).
//!
//! Slaves with an engine in their pods need none.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::spec::{PortRange, Slaves};
use mesoscloud_crds::{MesosCloud, MesosCloudSpec};
use serde::{Deserialize, Serialize};

/// The port of the first cloud's first slave: Mesos' default.
const FIRST: i32 = 5051;
/// Distance to the next cloud's ports. A node has fewer slaves of one cloud.
const STEP: i32 = 20;
/// How many clouds can have ports of their own for tasks: a thousand each, from 29000 for the first to 11000 for the last. They are below the
/// ports that Kubernetes uses for Services and the kernel for connections.
const CLOUDS: i32 = 19;
/// Longest labels of nodes that are recorded, in bytes: a user must not fill the record. Longer ones count as those of all nodes.
const LONGEST_LABELS: usize = 300;
/// The message if the spec names no ports, and all are given.
const NONE_LEFT: &str = "the nodes have no ports left for the slaves: set slaves.engine to Pod, which needs none, or select other nodes \
                         with slaves.nodeSelector, or set fewer ports in slaves.taskPorts";

/// The ports of a cloud's slaves on every node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HostPorts {
    /// That of the first slave; the others follow.
    pub base: i32,
    /// Those of the tasks of all slaves together.
    pub tasks: PortRange,
}

/// Mesos' defaults, which slaves with an address of their own use.
impl Default for HostPorts {
    fn default() -> Self {
        Self {
            base: FIRST,
            tasks: PortRange::default(),
        }
    }
}

impl fmt::Display for HostPorts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}-{}", self.base, self.tasks.begin, self.tasks.end)
    }
}

impl FromStr for HostPorts {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let port = |text: &str| text.parse::<u16>().map(i32::from).map_err(drop);
        let (base, tasks) = text.split_once(' ').ok_or(())?;
        let (begin, end) = tasks.split_once('-').ok_or(())?;
        Ok(Self {
            base: port(base)?,
            tasks: PortRange {
                begin: port(begin)?,
                end: port(end)?,
            },
        })
    }
}

/// Ports that a cloud has, and where.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Given {
    /// One for each slave of a node.
    slaves: PortRange,
    tasks: PortRange,
    /// Labels of the nodes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    nodes: BTreeMap<String, String>,
}

/// The ports of all clouds, by [`key`]. While a cloud's slaves change, it also has those that some of them still use; the last are the ones that
/// all will have.
pub type Record = BTreeMap<String, Vec<Given>>;

/// Identifies a cloud in the record.
pub fn key(namespace: &str, cloud: &str) -> String {
    format!("{namespace}.{cloud}")
}

impl Given {
    /// What a cloud with these slaves has of its nodes.
    pub fn new(slaves: &Slaves, ports: HostPorts) -> Self {
        let nodes = &slaves.pod.node_selector;
        let length: usize = nodes.iter().map(|(label, value)| label.len() + value.len()).sum();
        Self {
            slaves: of_slaves(slaves, ports.base),
            tasks: ports.tasks,
            nodes: if length > LONGEST_LABELS {
                BTreeMap::new()
            } else {
                nodes.clone()
            },
        }
    }

    /// The ports as the cloud's slaves have them.
    pub fn ports(&self) -> HostPorts {
        HostPorts {
            base: self.slaves.begin,
            tasks: self.tasks,
        }
    }

    fn ranges(&self) -> [PortRange; 2] {
        [self.slaves, self.tasks]
    }

    /// Whether a node can have the labels of both.
    fn meets(&self, other: &Self) -> bool {
        let mut labels = self.nodes.iter();
        !labels.any(|(label, value)| other.nodes.get(label).is_some_and(|theirs| theirs != value))
    }
}

/// Gives a cloud its ports: those that the spec names, or else the present ones, or else the first free ones. `own`: what it has, which is
/// updated. If there is a conflict, the slaves keep the present ones.
pub fn assign(cloud: &MesosCloud, own: &mut Vec<Given>, others: &Record) -> (HostPorts, Option<Finding>) {
    let conflict = match choose(cloud, own, others) {
        Ok(ports) => {
            let given = Given::new(&cloud.spec.slaves, ports);
            own.retain(|former| *former != given);
            own.push(given);
            None
        }
        Err(why) => Some(Finding::new(reason::HOST_PORT_CONFLICT, why).of(Component::Slave)),
    };
    (own.last().map(Given::ports).unwrap_or_default(), conflict)
}

/// The ports, or why there are none.
fn choose(cloud: &MesosCloud, own: &[Given], others: &Record) -> Result<HostPorts, String> {
    let spec = &cloud.spec;
    let slaves = &spec.slaves;
    let here = Given::new(slaves, HostPorts::default());
    let others = others
        .iter()
        .flat_map(|(key, given)| given.iter().map(move |given| (key, given)));
    let others = others.filter(|(_, other)| other.meets(&here));
    let others: Vec<_> = others
        .flat_map(|(key, given)| given.ranges().map(|ports| (key, ports)))
        .collect();
    // A cloud keeps what it has, even if an earlier release has given the same to another.
    let own_here = own.iter().filter(|own| own.nodes == here.nodes);
    let own_here: Vec<_> = own_here.flat_map(Given::ranges).collect();
    let is_own = |port: i32| own_here.iter().any(|own| (own.begin..=own.end).contains(&port));
    let taken = |ports: PortRange| {
        others.iter().find_map(|(key, theirs)| {
            let both = overlap(ports, *theirs)?;
            let is_new = (both.begin..=both.end).any(|port| !is_own(port));
            is_new.then_some((both, *key))
        })
    };

    let is_free = |ports: PortRange, used: &[PortRange]| is_apart(ports, used) && taken(ports).is_none();

    let base = slaves.base_port.map(|base| of_slaves(slaves, base));
    let named: Vec<_> = base.into_iter().chain(slaves.task_ports).collect();
    if let Some((ports, other)) = named.iter().copied().find_map(taken) {
        return Err(taken_by(cloud, other, ports));
    }
    let is_kept = |ports: &PortRange| is_free(*ports, &named);
    let present = own.last().map(Given::ports);
    let base = base.or(present.map(|own| of_slaves(slaves, own.base)).filter(is_kept));
    let tasks = slaves.task_ports.or(present.map(|own| own.tasks).filter(is_kept));

    let published = published(spec).map(|port| PortRange {
        begin: port,
        end: port,
    });
    let mut used: Vec<_> = published.chain(base).collect();
    let mut thousands = (0..CLOUDS).map(|n| PortRange {
        begin: 29000 - 1000 * n,
        end: 29999 - 1000 * n,
    });
    let tasks = tasks.or_else(|| thousands.find(|ports| is_free(*ports, &used)));
    let tasks = tasks.ok_or(NONE_LEFT)?;
    used.push(tasks);
    let mut bases = (0..100).map(|n| of_slaves(slaves, FIRST + STEP * n));
    let base = base.or_else(|| bases.find(|ports| is_free(*ports, &used)));
    let base = base.ok_or(NONE_LEFT)?.begin;
    Ok(HostPorts { base, tasks })
}

/// Why a cloud cannot have ports that its spec names: the cloud with the key `other` has them.
fn taken_by(cloud: &MesosCloud, other: &str, ports: PortRange) -> String {
    // Another tenant's cloud is not named.
    let namespace = key(&cloud.namespace().unwrap_or_default(), "");
    let other = other.strip_prefix(&namespace).map(|name| format!("cloud {name}"));
    format!(
        "the slaves of {} already have ports {}-{} of the nodes: leave out slaves.basePort and slaves.taskPorts, so that \
         the operator chooses free ones (in an existing cloud, set them to null), or set other ports, or select other \
         nodes with slaves.nodeSelector",
        other.as_deref().unwrap_or("a cloud in another namespace"),
        ports.begin,
        ports.end
    )
}

/// Whether another cloud has some of these ports on the same nodes.
pub fn is_taken(ports: &Given, others: &Record) -> bool {
    let mut others = others.values().flatten().filter(|other| other.meets(ports));
    others.any(|other| {
        !ports
            .ranges()
            .iter()
            .all(|ports| is_apart(*ports, &other.ranges()))
    })
}

/// Ports of the nodes by which the proxies are reached.
pub fn published(spec: &MesosCloudSpec) -> impl Iterator<Item = i32> {
    let ports = spec.proxies.service.node_ports;
    let apps = spec.proxies.apps.as_ref().and_then(|apps| apps.service.node_port);
    let ports = [ports.mesos, ports.marathon, ports.zookeeper, apps];
    ports.into_iter().flatten()
}

fn of_slaves(slaves: &Slaves, base: i32) -> PortRange {
    PortRange {
        begin: base,
        end: base + slaves.per_node - 1,
    }
}

fn is_apart(ports: PortRange, others: &[PortRange]) -> bool {
    others.iter().all(|other| overlap(ports, *other).is_none())
}

fn overlap(a: PortRange, b: PortRange) -> Option<PortRange> {
    let (begin, end) = (a.begin.max(b.begin), a.end.min(b.end));
    (begin <= end).then_some(PortRange { begin, end })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::state::fixtures::cloud;

    fn with_slaves(slaves: &Value) -> MesosCloud {
        cloud(json!({"slaves": slaves}))
    }

    /// What a cloud with these slaves and ports has.
    fn given(slaves: &Value, ports: &str) -> Vec<Given> {
        vec![Given::new(
            &with_slaves(slaves).spec.slaves,
            ports.parse().unwrap(),
        )]
    }

    /// The ports that a cloud with these slaves gets, or who has them.
    fn assigned(slaves: &Value, own: &[Given], others: &Record) -> Result<String, String> {
        let (ports, conflict) = assign(&with_slaves(slaves), &mut own.to_vec(), others);
        let Some(conflict) = conflict else {
            return Ok(ports.to_string());
        };
        assert_eq!(conflict.component, Some(Component::Slave));
        let (why, _) = conflict.message.split_once(':').unwrap();
        Err(why.to_owned())
    }

    #[test]
    fn each_cloud_gets_ports_of_its_own_until_none_are_left() {
        let mut clouds = Record::new();
        let mut ports = Vec::new();
        while let Ok(next) = assigned(&json!({}), &[], &clouds) {
            clouds.insert(key("estate", &next), given(&json!({}), &next));
            ports.push(next);
        }
        let first = ["5051 29000-29999", "5071 28000-28999", "5091 27000-27999"];
        assert_eq!((&ports[..3], ports.len()), (&first.map(str::to_owned)[..], 19));
        let none_left = "the nodes have no ports left for the slaves";
        assert_eq!(assigned(&json!({}), &[], &clouds), Err(none_left.to_owned()));
        // On other nodes there are as many again.
        let apart = |zone: &str| json!({"nodeSelector": {"zone": zone}});
        let there = Record::from([(key("estate", "b"), given(&apart("b"), first[0]))]);
        assert_eq!(assigned(&apart("a"), &[], &there).as_deref(), Ok(first[0]));
        assert_eq!(assigned(&json!({}), &[], &there).as_deref(), Ok(first[1]));
        // Labels that are too long to be recorded could be those of any node.
        let there = Record::from([(key("estate", "b"), given(&apart(&"b".repeat(300)), first[0]))]);
        assert_eq!(assigned(&apart("a"), &[], &there).as_deref(), Ok(first[1]));
    }

    fn taken(by: &str, ports: &str) -> String {
        format!("the slaves of {by} already have ports {ports} of the nodes")
    }

    #[test]
    fn a_named_port_is_given_unless_another_cloud_has_it() {
        let others = Record::from([
            (key("estate", "red"), given(&json!({}), "5071 29000-29999")),
            (key("theirs", "red"), given(&json!({}), "6071 12000-12999")),
        ]);
        let tasks = |begin: i32, end: i32| json!({"begin": begin, "end": end});
        for (slaves, expected) in [
            (json!({"basePort": 5051}), Ok("5051 28000-28999")),
            (json!({"basePort": 5070}), Err(("cloud red", "5071-5071"))),
            (json!({"basePort": 29500}), Err(("cloud red", "29500-29501"))),
            (
                json!({"taskPorts": tasks(29900, 30100)}),
                Err(("cloud red", "29900-29999")),
            ),
            // It may be another tenant's.
            (
                json!({"basePort": 6071}),
                Err(("a cloud in another namespace", "6071-6072")),
            ),
            (json!({"taskPorts": tasks(5000, 5060)}), Ok("5091 5000-5060")),
            (json!({"basePort": 28500}), Ok("28500 27000-27999")),
            (
                json!({"taskPorts": tasks(1024, 5000), "perNode": 1}),
                Ok("5051 1024-5000"),
            ),
        ] {
            let expected = expected
                .map(str::to_owned)
                .map_err(|(who, ports)| taken(who, ports));
            assert_eq!(assigned(&slaves, &[], &others), expected, "{slaves}");
        }
        let published = json!({"proxies": {"service": {"type": "NodePort", "nodePorts": {"mesos": 29050}}}});
        let (ports, _) = assign(&cloud(published), &mut Vec::new(), &Record::new());
        assert_eq!(ports.tasks.begin, 28000);
    }

    #[test]
    fn a_cloud_keeps_its_ports() {
        let first = "5051 31000-32000";
        let second = "5071 29000-29999";
        // The cloud's spec, its present ports, those of another cloud, and the result.
        for (slaves, own, other, expected) in [
            (json!({}), second, None, second),
            // An earlier release has given the same ports to both.
            (json!({}), first, Some(first), first),
            (json!({"basePort": 5051}), first, Some(first), first),
            (json!({"perNode": 3}), first, Some(first), first),
            // One half changes, and the other moves if necessary.
            (json!({"basePort": 6000}), first, None, "6000 31000-32000"),
            (json!({"basePort": 31500}), first, None, "31500 29000-29999"),
            // More slaves than there is room for.
            (json!({"perNode": 21}), first, Some(second), "5091 31000-32000"),
            // It moves to nodes where others use its ports.
            (json!({"nodeSelector": {"zone": "a"}}), first, Some(first), second),
        ] {
            let others = other.map(|ports| (key("estate", "red"), given(&json!({}), ports)));
            let found = assigned(&slaves, &given(&json!({}), own), &others.into_iter().collect());
            assert_eq!(found.as_deref(), Ok(expected), "{slaves}");
        }
    }

    #[test]
    fn a_cloud_has_its_former_ports_too_while_slaves_use_them() {
        let mut own = given(&json!({}), "5051 29000-29999");
        let moved = with_slaves(&json!({"basePort": 6000}));
        for _ in 0..2 {
            assign(&moved, &mut own, &Record::new());
            let ports: Vec<_> = own.iter().map(|given| given.ports().to_string()).collect();
            assert_eq!(ports, ["5051 29000-29999", "6000 29000-29999"]);
        }
        let record = Record::from([(key("estate", "blue"), own)]);
        let refused = assigned(&json!({"basePort": 5051}), &[], &record);
        assert_eq!(refused, Err(taken("cloud blue", "5051-5052")));
        assert_eq!(
            assigned(&json!({}), &[], &record).as_deref(),
            Ok("5071 28000-28999")
        );
    }
}
