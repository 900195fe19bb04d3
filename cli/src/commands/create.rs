//! Writes a MesosCloud that suits the cluster, to be kept in a repository. The cluster is only read.

use anyhow::{Error, Result, ensure};
use clap::Args;
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::storage::v1::StorageClass;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use mesoscloud_common::cloud::architecture;
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::quantity::NANO;
use mesoscloud_crds::spec::{MesosCloudSpec, PodSettings};
use serde_json::{Value, json};
use tokio::join;

use crate::cluster::cloud::Selection;
use crate::inspect::admission::LABEL;
use crate::inspect::answer::{Answer, answer, list};
use crate::inspect::cluster::{default_class, runtimes};
use crate::inspect::finding::Finding;
use crate::inspect::machines::Machines;
use crate::inspect::subject;
use crate::install::checks;
use crate::output::yaml::{self, Comments};

/// Images that today's container runtimes accept, which the spec's defaults are not. The samples have the same.
const IMAGES: [&str; 4] = [
    "zookeeper:3.9.3",
    "mesosphere/mesos-master:1.7.1",
    "mesosphere/marathon:v1.11.24",
    "mesosphere/mesos-slave:1.7.1",
];
/// The smallest step in the memory that slaves offer, in MiB.
const STEP: u128 = 512;

/// Options of `create`.
#[derive(Debug, Args)]
pub struct Create {
    /// Name of the new cloud. Default: cloud.
    name: Option<String>,
}

/// A spec, with the reasons for its values.
struct Proposal {
    spec: Value,
    reasons: Comments,
    room: Finding,
}

impl Create {
    /// Prints the MesosCloud, and its Namespace unless that exists.
    pub async fn run(&self, selection: &Selection) -> Result<()> {
        let client = selection.client().await?;
        let name = self.name.as_ref().or(selection.cloud.as_ref());
        let name = name.map_or("cloud", String::as_str);
        let namespace = selection.namespace_of_new_cloud(&client);
        // Before the names become parts of a URL.
        subject::read(&cloud(name, namespace, &json!({})).to_string(), None)?;
        answer(checks::version(&client)).await.map_err(Error::msg)?;

        let (clouds, everything) = (
            Api::<MesosCloud>::namespaced(client.clone(), namespace),
            ListParams::default(),
        );
        let namespaces = Api::<Namespace>::all(client.clone());
        let (machines, classes, existing, of_namespace) = join!(
            Machines::read(&client),
            list::<StorageClass>(&client, &everything),
            answer(clouds.get_opt(name)),
            answer(namespaces.get_opt(namespace)),
        );
        ensure!(
            !matches!(existing, Ok(Some(_))),
            "namespace {namespace} already has a MesosCloud {name}: choose another name, or change the existing cloud"
        );
        // Somebody who may not read it could not create it either.
        let is_new = matches!(of_namespace, Ok(None));
        print!(
            "{}",
            document(name, namespace, is_new, propose(&machines, &classes)?)
        );
        Ok(())
    }
}

fn cloud(name: &str, namespace: &str, spec: &Value) -> Value {
    json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud", "metadata": {"name": name, "namespace": namespace}, "spec": spec,
    })
}

fn document(name: &str, namespace: &str, is_new_namespace: bool, proposal: Proposal) -> String {
    let admits = "needed by the slaves, whose pods are privileged".to_owned();
    let of_namespace = json!({
        "apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace, "labels": {LABEL: "privileged"}},
    });
    let of_namespace = if is_new_namespace {
        yaml::comment(
            "`kubectl delete -f FILE` also deletes this Namespace, with the cloud's disks and everything else in it.",
        ) + &yaml::commented(&of_namespace, &Comments::from([("/metadata/labels", admits)]))
    } else {
        yaml::comment(&format!(
            "The namespace already exists, and must allow the slaves' privileged pods: kubectl label namespace {namespace} {LABEL}=privileged"
        ))
    };
    let room = match proposal.room {
        Finding::Good(what) => what,
        Finding::Doubt(what, more) | Finding::Bad(what, more) => format!("{what}: {more}"),
    };
    [
        yaml::comment(
            "Written by `kubectl mesos create` for one specific cluster. `kubectl mesos check -f FILE` checks whether a cluster can run \
             this cloud, and `kubectl apply -f FILE` creates it.",
        ),
        yaml::comment(&room),
        of_namespace,
        yaml::commented(&cloud(name, namespace, &proposal.spec), &proposal.reasons),
    ]
    .concat()
}

/// Chooses a spec that fits the cluster.
fn propose(machines: &Machines, classes: &Answer<Vec<StorageClass>>) -> Result<Proposal> {
    let [zookeeper, master, marathon, _] = IMAGES;
    let (storage, of_storage) = storage(classes);
    let (placement, of_placement) = placement(machines);
    let (slaves, mut reasons) = slaves(machines, &placement);
    for path in ["/spec/masters/nodeSelector", "/spec/slaves/nodeSelector"] {
        reasons.insert(path, of_placement.to_owned());
    }
    reasons.extend([
        ("/spec/zookeeper/storage", of_storage.clone()),
        ("/spec/masters/storage", of_storage),
        ("/spec/proxies/apps", "gives every app an address".to_owned()),
        (
            "/spec/marathon/implementation",
            format!("cannot be removed later. If you need Marathon's pods or external volumes, write `image: {marathon}` instead"),
        ),
    ]);
    let with = |members: i32, marathons: i32| {
        let mut spec = json!({
            "zookeeper": {"image": zookeeper, "replicas": members, "storage": storage},
            "masters": {"image": master, "replicas": members, "storage": storage},
            "marathon": {"implementation": "MesosCloud", "replicas": marathons},
            "slaves": slaves,
            "proxies": {"apps": {}},
        });
        if !placement.node_selector.is_empty() {
            for component in ["masters", "slaves"] {
                spec[component]["nodeSelector"] = json!(placement.node_selector);
            }
        }
        let room = machines.room(&serde_json::from_value::<MesosCloudSpec>(spec.clone())?, |_| {
            false
        });
        anyhow::Ok((spec, room))
    };
    let (mut spec, mut room) = with(3, 2)?;
    if matches!(room, Finding::Bad(..)) {
        let (small, its_room) = with(1, 1)?;
        if !matches!(its_room, Finding::Bad(..)) {
            (spec, room) = (small, its_room);
            let only =
                "the nodes have no room for three replicas; a single replica cannot be scaled to three later"
                    .to_owned();
            reasons.insert("/spec/zookeeper/replicas", only.clone());
            reasons.insert("/spec/masters/replicas", only);
        }
    }
    Ok(Proposal { spec, reasons, room })
}

/// Where the images of Mesos can run, and why.
fn placement(machines: &Machines) -> (PodSettings, &'static str) {
    let mut nodes = machines.nodes.iter().flatten();
    let is_other = |node| architecture::mismatch(IMAGES[3], node).is_some();
    let mut placement = PodSettings::default();
    if nodes.clone().any(is_other) {
        placement
            .node_selector
            .insert(architecture::LABEL.to_owned(), architecture::AMD64.to_owned());
    }
    let reason = if nodes.all(is_other) {
        "the image is only for amd64, and the cluster has no such node: add one, or use an image that is built for your nodes"
    } else {
        "the image is only for amd64, and the cluster also has other nodes"
    };
    (placement, reason)
}

/// The disks of the members, and why.
fn storage(classes: &Answer<Vec<StorageClass>>) -> (Value, String) {
    let size = "1Gi";
    let classes = match classes {
        Ok(classes) => classes,
        Err(why) => {
            let reason =
                format!("needs a default StorageClass, and it is not known whether there is one: {why}");
            return (json!({"size": size}), reason);
        }
    };
    let grows = |class: &&StorageClass| class.allow_volume_expansion == Some(true);
    let default = default_class(classes);
    let any = || classes.iter().find(grows).or(classes.first());
    let Some(class) = default.or_else(any) else {
        let reason = "the cluster has no StorageClass, so it cannot provision this volume: install a storage provisioner first";
        return (json!({"size": size}), reason.to_owned());
    };
    let which = if default.is_some() {
        "the default class"
    } else {
        "there is no default class"
    };
    let later = if grows(&class) {
        "it allows volume expansion"
    } else {
        "it does not allow volume expansion, so choose a size with room to grow"
    };
    (
        json!({"size": size, "storageClassName": class.name_any()}),
        format!("{which}; {later}"),
    )
}

/// The slaves, and why they are so.
fn slaves(machines: &Machines, placement: &PodSettings) -> (Value, Comments) {
    let left = machines.left_everywhere(placement).unwrap_or_default();
    let cpus = (left.cpu / NANO).max(1);
    let memory = (left.memory / (NANO << 20) / 2 / STEP).max(2) * STEP;
    let offer = "what each slave offers to its tasks: the CPUs that are free on every node, and half of the free memory";
    let mut slaves = json!({"image": IMAGES[3], "perNode": 1, "clusterDns": true});
    let runtimes = machines.nodes.as_ref().map(|nodes| runtimes(nodes, placement));
    let runtimes = runtimes.unwrap_or_default();
    if runtimes == ["docker"] {
        slaves["engine"] = json!("Node");
        slaves["cpus"] = json!(cpus);
        slaves["mem"] = json!(memory);
        let reason = "the nodes have Docker, which also runs their pods";
        let reasons = [("/spec/slaves/engine", reason), ("/spec/slaves/cpus", offer)];
        return (
            slaves,
            reasons.map(|(path, reason)| (path, reason.to_owned())).into(),
        );
    }
    slaves["engine"] = json!("Pod");
    slaves["resources"] = json!({
        "requests": {"cpu": "20m", "memory": format!("{STEP}Mi"), "ephemeral-storage": "1Gi"},
        "limits": {"cpu": cpus.to_string(), "memory": format!("{memory}Mi"), "ephemeral-storage": "20Gi"},
    });
    let reason = if runtimes.is_empty() {
        "each slave has its own Docker, because it is not known whether the nodes have one".to_owned()
    } else {
        let runtimes = runtimes.join(" and ");
        format!("each slave has its own Docker, because the nodes run their pods in {runtimes}")
    };
    let reserved =
        "what Kubernetes reserves for the slaves on each node. Raise it if the tasks are important";
    let reasons = Comments::from([
        ("/spec/slaves/engine", reason),
        ("/spec/slaves/resources/limits", offer.to_owned()),
        ("/spec/slaves/resources/requests", reserved.to_owned()),
    ]);
    (slaves, reasons)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::Node;

    use super::*;

    fn node(runtime: &str, memory: &str) -> Node {
        let node = json!({
            "metadata": {"name": "a", "labels": {"kubernetes.io/os": "linux"}},
            "status": {
                "allocatable": {"cpu": "3500m", "memory": memory},
                "nodeInfo": {
                    "architecture": "", "bootID": "", "containerRuntimeVersion": format!("{runtime}://2"), "kernelVersion": "",
                    "kubeProxyVersion": "", "kubeletVersion": "", "machineID": "", "operatingSystem": "", "osImage": "", "systemUUID": "",
                },
            },
        });
        serde_json::from_value(node).unwrap()
    }

    fn class(name: &str, is_default: bool, grows: bool) -> StorageClass {
        let annotations = json!({"storageclass.kubernetes.io/is-default-class": is_default.to_string()});
        let class = json!({
            "metadata": {"name": name, "annotations": annotations}, "provisioner": "disks", "allowVolumeExpansion": grows,
        });
        serde_json::from_value(class).unwrap()
    }

    #[test]
    fn a_cloud_fits_its_cluster() {
        let fast = class("fast", true, true);
        let forbidden = "nodes is forbidden".to_owned();
        for (nodes, classes, expected) in [
            (
                Ok(vec![node("containerd", "8Gi")]),
                Ok(vec![fast.clone()]),
                [
                    "# the nodes have room for the cloud, which requests",
                    "replicas: 3\n    storage: # the default class; it allows volume expansion\n",
                    "storageClassName: fast\n",
                    "engine: Pod # each slave has its own Docker, because the nodes run their pods in containerd\n",
                    "memory: \"4096Mi\"\n",
                ],
            ),
            (
                Ok(vec![node("docker", "8Gi")]),
                Ok(vec![class("slow", false, false), class("disks", false, true)]),
                [
                    "engine: Node # the nodes have Docker",
                    "cpus: 3 # what each slave offers",
                    "mem: 4096\n",
                    "storage: # there is no default class; it allows volume expansion\n",
                    "storageClassName: disks\n",
                ],
            ),
            (
                Ok(vec![node("containerd", "1300Mi")]),
                Ok(vec![class("on", true, false)]),
                [
                    "# the nodes have room for the cloud",
                    "replicas: 1 # the nodes have no room for three replicas; a single replica cannot be scaled to three later\n",
                    "it does not allow volume expansion, so choose a size with room to grow\n",
                    "storageClassName: \"on\"\n",
                    "memory: \"1024Mi\"\n",
                ],
            ),
            (
                Ok(vec![node("containerd", "100Mi")]),
                Ok(vec![]),
                [
                    "# the nodes lack room for the cloud",
                    "replicas: 3\n",
                    "# the cluster has no StorageClass, so it cannot provision this volume: install a storage provisioner first\n",
                    "size: \"1Gi\"\n",
                    "engine: Pod",
                ],
            ),
            (
                Err(forbidden.clone()),
                Err(forbidden),
                [
                    "# not known: whether the nodes have room for the cloud: nodes is forbidden\n",
                    "replicas: 3\n",
                    "it is not known whether there is one: nodes is forbidden\n",
                    "because it is not known whether the nodes have one\n",
                    "memory: \"1024Mi\"\n",
                ],
            ),
        ] {
            let machines = Machines {
                nodes,
                pods: Ok(Vec::new()),
                grows: false,
            };
            let text = document("blue", "estate", true, propose(&machines, &classes).unwrap());
            for expected in expected {
                assert!(text.contains(expected), "{expected}: {text}");
            }
            let (cloud, namespaces) = subject::read(&text, None).unwrap();
            assert_eq!(cloud.name_any(), "blue");
            assert_eq!(namespaces[0].labels()[LABEL], "privileged");
        }
    }

    #[test]
    fn the_samples_have_the_same_images() {
        let manifests = concat!(env!("CARGO_MANIFEST_DIR"), "/../manifests");
        for sample in ["cluster.yaml", "cluster-pod-engine.yaml"] {
            let text = std::fs::read_to_string(format!("{manifests}/{sample}")).unwrap();
            let spec = subject::read(&text, None).unwrap().0.spec;
            let images = [
                spec.zookeeper.image,
                spec.masters.image,
                spec.marathon.image,
                spec.slaves.image,
            ];
            assert_eq!(images, IMAGES, "{sample}");
        }
    }

    #[test]
    fn mesos_is_kept_away_from_nodes_of_other_architectures() {
        for (architectures, expected) in [
            (["amd64", "amd64"], None),
            (["amd64", "arm64"], Some("also has other nodes")),
            (["arm64", "arm64"], Some("has no such node")),
        ] {
            let nodes = architectures.map(|name| {
                let mut node = node("containerd", "8Gi");
                node.labels_mut()
                    .insert(architecture::LABEL.to_owned(), name.to_owned());
                node
            });
            let machines = Machines {
                nodes: Ok(nodes.to_vec()),
                pods: Ok(Vec::new()),
                grows: false,
            };
            let text = document("blue", "shop", true, propose(&machines, &Ok(Vec::new())).unwrap());
            assert!(
                expected.map_or(!text.contains("amd64"), |words| text.contains(words)),
                "{text}"
            );
            let mut spec = subject::read(&text, None).unwrap().0.spec;
            let check = |spec: &MesosCloudSpec| crate::inspect::architecture::check(spec, &nodes, false);
            assert_eq!(check(&spec), []);
            spec.slaves.pod.node_selector.clear();
            let is_named =
                matches!(&check(&spec)[..], [Finding::Bad(what, _)] if what.starts_with("slaves.image"));
            assert_eq!(is_named, expected.is_some());
        }
    }
}
