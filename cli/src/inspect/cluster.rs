//! What a cloud needs of its cluster.

use std::collections::BTreeSet;

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::{Node, Service};
use k8s_openapi::api::storage::v1::StorageClass;
use k8s_openapi::apimachinery::pkg::version::Info;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt};
use mesoscloud_crds::spec::{Containerizer, Engine, MesosCloudSpec, PodSettings};
use mesoscloud_crds::status::{Members, MesosCloudStatus};
use tokio::join;

use super::answer::{Answer, answer, list};
use super::finding::Finding;
use super::machines::Machines;
use super::subject::Subject;
use super::{admission, architecture, network, room};
use crate::install::checks::{OLDEST, is_supported};

/// Marks the default class. The second is from before Kubernetes 1.6, and still counts.
const IS_DEFAULT: [&str; 2] = [
    "storageclass.kubernetes.io/is-default-class",
    "storageclass.beta.kubernetes.io/is-default-class",
];

/// Everything but the version.
pub async fn check(client: &Client, subject: &Subject) -> Vec<Finding> {
    let services = Api::<Service>::namespaced(client.clone(), "default");
    let everything = ListParams::default();
    let (service, classes, daemon_sets, machines) = join!(
        answer(services.get("kubernetes")),
        list::<StorageClass>(client, &everything),
        list::<DaemonSet>(client, &everything),
        Machines::read(client),
    );
    let mut findings = vec![judge(&service, "whether the cluster has IPv4", ipv4)];
    let spec = &subject.spec;
    let live = subject.live.as_ref().ok().and_then(Option::as_ref);
    let status = live.and_then(|cloud| cloud.status.as_ref());
    let is_running =
        live.is_some_and(|cloud| cloud.spec == *spec) && status.is_some_and(MesosCloudStatus::is_ready);
    findings.push(if is_running {
        Finding::Good("the nodes have room for the cloud, because all its pods are running".to_owned())
    } else {
        machines.room(spec, |pod| subject.has_pod(pod))
    });
    // An existing estate has its own disks and slaves.
    if spec.external.is_none() {
        match &classes {
            Ok(classes) => findings.extend(storage(spec, classes)),
            Err(why) => findings.push(Finding::unknown("whether there is a StorageClass", why)),
        }
        findings.extend(architecture::check(
            spec,
            machines.nodes.as_deref().unwrap_or_default(),
            is_running,
        ));
        findings.push(admission::check(client, subject).await);
        findings.push(docker(spec, status.map(|status| &status.slaves), &machines.nodes));
    }
    let what = "whether the cluster enforces NetworkPolicies";
    findings.push(judge(&daemon_sets, what, |sets| network::enforced(sets)));
    findings
}

fn judge<T>(answer: &Answer<T>, what: &str, judge: impl FnOnce(&T) -> Finding) -> Finding {
    match answer {
        Ok(answer) => judge(answer),
        Err(why) => Finding::unknown(what, why),
    }
}

/// Whether the operator supports this version of Kubernetes.
pub fn version(version: &Info) -> Finding {
    let number = format!("{}.{}", version.major, version.minor);
    if is_supported(version) {
        return Finding::Good(format!("Kubernetes {number} is new enough"));
    }
    Finding::Bad(
        format!("Kubernetes {number} is too old"),
        format!("upgrade the cluster: the operator needs 1.{OLDEST} or newer"),
    )
}

/// Services get addresses of the same family as the API server's own.
fn ipv4(service: &Service) -> Finding {
    let spec = service.spec.as_ref();
    match spec.and_then(|spec| spec.cluster_ip.as_deref()) {
        Some(address) if address.contains(':') => Finding::Bad(
            "the cluster gives pods and Services IPv6 addresses first, and Mesos needs IPv4".to_owned(),
            "use an IPv4 cluster, or a dual-stack cluster whose primary family is IPv4".to_owned(),
        ),
        Some(_) => Finding::Good("pods and Services have IPv4 addresses".to_owned()),
        None => Finding::unknown(
            "whether the cluster has IPv4",
            "the Service default/kubernetes has no address",
        ),
    }
}

/// The classes of the disks of ZooKeeper and the masters.
fn storage(spec: &MesosCloudSpec, classes: &[StorageClass]) -> Vec<Finding> {
    let storages = [&spec.zookeeper.storage, &spec.masters.storage];
    let wanted: BTreeSet<_> = storages
        .iter()
        .map(|storage| storage.storage_class_name.as_deref())
        .collect();
    let class = |wanted| storage_class(classes, wanted);
    wanted.into_iter().map(class).collect()
}

/// The class of disks that name none.
pub fn default_class(classes: &[StorageClass]) -> Option<&StorageClass> {
    let is_default = |class: &&StorageClass| {
        let is_set = |name| class.annotations().get(name).is_some_and(|value| value == "true");
        IS_DEFAULT.into_iter().any(is_set)
    };
    // Of several, Kubernetes takes the newest.
    let defaults = classes.iter().filter(is_default);
    defaults.max_by_key(|class| class.creation_timestamp())
}

/// One class, by its name or as the default.
fn storage_class(classes: &[StorageClass], wanted: Option<&str>) -> Finding {
    let found = match wanted {
        Some(name) => classes.iter().find(|class| class.name_any() == name),
        None => default_class(classes),
    };
    let Some(class) = found else {
        let names: Vec<_> = classes.iter().map(ResourceExt::name_any).collect();
        let there_are = if names.is_empty() {
            "the cluster has none: install a storage provisioner".to_owned()
        } else {
            format!(
                "name one of these in storage.storageClassName: {}",
                names.join(", ")
            )
        };
        return match wanted {
            Some(name) => Finding::Bad(format!("there is no StorageClass {name}"), there_are),
            None => Finding::Bad("there is no default StorageClass".to_owned(), there_are),
        };
    };
    let name = class.name_any();
    let which = if wanted.is_some() {
        format!("StorageClass {name}")
    } else {
        format!("the default StorageClass, {name},")
    };
    if class.allow_volume_expansion == Some(true) {
        return Finding::Good(format!("{which} exists, and allows volume expansion"));
    }
    Finding::Doubt(
        format!("{which} exists, but does not allow volume expansion"),
        "choose a storage.size with room to grow, or a class with allowVolumeExpansion: a cloud's StorageClass cannot be changed later"
            .to_owned(),
    )
}

/// The container runtimes of the nodes that admit such pods.
pub fn runtimes(nodes: &[Node], settings: &PodSettings) -> Vec<String> {
    let runtime = |node: &Node| {
        let info = node.status.as_ref()?.node_info.as_ref()?;
        let (name, _) = info.container_runtime_version.split_once("://")?;
        Some(name.to_owned())
    };
    let selected = nodes.iter().filter(|node| room::admits(node, settings));
    let runtimes: BTreeSet<_> = selected.filter_map(runtime).collect();
    runtimes.into_iter().collect()
}

/// Whether the nodes have a Docker engine, if the slaves need one. `slaves` are those that the cloud already has.
fn docker(spec: &MesosCloudSpec, slaves: Option<&Members>, nodes: &Answer<Vec<Node>>) -> Finding {
    if !spec.slaves.containerizers.contains(&Containerizer::Docker) {
        return Finding::Good("the nodes need no Docker, because the slaves do not use it".to_owned());
    }
    if spec.slaves.engine == Engine::Pod {
        return Finding::Good(
            "the nodes need no Docker, because each slave has its own (slaves.engine: Pod)".to_owned(),
        );
    }
    // A slave only starts if Docker answers.
    if slaves.is_some_and(|slaves| slaves.ready > 0 && slaves.ready >= slaves.desired) {
        return Finding::Good("Docker is running on the nodes, because all slaves are ready".to_owned());
    }
    let nodes = nodes.as_ref().map_or(&[][..], Vec::as_slice);
    let runtimes = runtimes(nodes, &spec.slaves.pod);
    if runtimes == ["docker"] {
        return Finding::Good("the nodes have Docker, which also runs their pods".to_owned());
    }
    let known = if runtimes.is_empty() {
        String::new()
    } else {
        format!(
            "their pods run in {}, but Docker may be installed as well. ",
            runtimes.join(" and ")
        )
    };
    Finding::unknown(
        "whether the nodes have the Docker engine that slaves.engine: Node needs",
        &format!("{known}With slaves.engine: Pod, the nodes need no Docker"),
    )
}

#[cfg(test)]
mod tests {
    use mesoscloud_support::objects::typed;
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn old_versions_and_ipv6_are_refused() {
        for (minor, expected) in [("29", "✗"), ("30", "✓"), ("35+", "✓")] {
            let found = version(&typed(json!({"major": "1", "minor": minor}))).to_string();
            assert!(found.starts_with(expected), "{found}");
        }
        for (address, expected) in [
            (json!("10.96.0.1"), "✓"),
            (json!("fd00::1"), "✗"),
            (Value::Null, "!"),
        ] {
            let found = ipv4(&typed(json!({"spec": {"clusterIP": address}}))).to_string();
            assert!(found.starts_with(expected), "{address}: {found}");
        }
    }

    #[test]
    fn a_class_is_found_by_its_name_or_as_the_default() {
        let class = |name: &str, year: i32, is_default: &str, grows: bool| -> StorageClass {
            typed(json!({
                "metadata": {
                    "name": name, "creationTimestamp": format!("{year}-01-01T00:00:00Z"), "annotations": {IS_DEFAULT[0]: is_default},
                },
                "provisioner": "x", "allowVolumeExpansion": grows,
            }))
        };
        let old = class("old", 2024, "true", false);
        let new = class("new", 2025, "true", true);
        let other = class("other", 2026, "false", false);
        let all = [old.clone(), new, other.clone()];
        for (classes, wanted, expected) in [
            (&all[..], None, "✓ the default StorageClass, new,"),
            (&all, Some("other"), "! StorageClass other exists, but"),
            (
                &all,
                Some("x"),
                "✗ there is no StorageClass x\n  name one of these",
            ),
            (&[old], None, "! the default StorageClass, old,"),
            (
                &[other],
                None,
                "✗ there is no default StorageClass\n  name one of these in storage.storageClassName: other",
            ),
            (
                &[],
                None,
                "✗ there is no default StorageClass\n  the cluster has none",
            ),
        ] {
            let found = storage_class(classes, wanted).to_string();
            assert!(found.starts_with(expected), "{found}");
        }
        let spec = json!({"zookeeper": {"storage": {"storageClassName": "new"}}});
        assert_eq!(storage(&typed(spec), &all).len(), 2);
        assert_eq!(storage(&MesosCloudSpec::default(), &all).len(), 1);
    }

    #[test]
    fn docker_is_known_only_where_something_proves_it() {
        let node = |runtime: &str| {
            typed(json!({
                "metadata": {"labels": {"kubernetes.io/os": "linux"}},
                "status": {"nodeInfo": {"containerRuntimeVersion": format!("{runtime}://1.7")}},
            }))
        };
        let slaves = |ready| Members {
            desired: 2,
            ready,
            ..Members::default()
        };
        let unknown = "! not known: whether the nodes have the Docker";
        for (spec, slaves, runtimes, expected) in [
            (json!({}), None, &["containerd"][..], unknown),
            (json!({}), None, &["containerd", "docker"], unknown),
            (json!({}), None, &["docker"], "✓ the nodes have Docker"),
            (json!({}), None, &[], unknown),
            (json!({}), Some(slaves(1)), &["containerd"], unknown),
            (json!({}), Some(slaves(2)), &["containerd"], "✓ Docker is running"),
            (
                json!({"engine": "Pod"}),
                None,
                &["containerd"],
                "✓ the nodes need no",
            ),
            (
                json!({"containerizers": ["mesos"]}),
                None,
                &[],
                "✓ the nodes need no",
            ),
        ] {
            let nodes = runtimes.iter().map(|runtime| node(runtime)).collect();
            let found = docker(&typed(json!({"slaves": spec})), slaves.as_ref(), &Ok(nodes)).to_string();
            assert!(found.starts_with(expected), "{spec} {runtimes:?}: {found}");
        }
    }
}
