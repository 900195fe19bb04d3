//! Names, labels, annotations and ports of a cloud's objects.

use std::collections::BTreeMap;

use kube::Resource;

use super::component::Component;

/// Most members of a StatefulSet (`replicas` in the definition).
pub const MAX_MEMBERS: i32 = 9;
/// DNS domain of a cluster unless it has another one.
pub const DEFAULT_CLUSTER_DOMAIN: &str = "cluster.local";
/// Name of the volume with a member's disk, which is also the beginning of the claim's name.
pub const DATA_VOLUME: &str = "data";

/// Value of `app.kubernetes.io/managed-by` on all objects of a cloud, and the operator's field manager.
pub const MANAGER: &str = "mesoscloud-operator";
/// Label with the name of the program that an object belongs to.
pub const NAME_LABEL: &str = "app.kubernetes.io/name";
/// Label with the name of an object's cloud.
pub const INSTANCE_LABEL: &str = "app.kubernetes.io/instance";
/// Label with the component of an object.
pub const COMPONENT_LABEL: &str = "app.kubernetes.io/component";
/// Label with the program that manages an object.
pub const MANAGED_BY_LABEL: &str = "app.kubernetes.io/managed-by";
/// Label selector for all objects that the operator creates.
pub const SELECTOR: &str = "app.kubernetes.io/managed-by=mesoscloud-operator";
/// Label selector for the operator's own Deployment and pods.
pub const OPERATOR_SELECTOR: &str = "app.kubernetes.io/name=mesoscloud-operator";
/// Label and value of the ConfigMaps in which the operator records the apps that it has created.
pub const APPS_RECORD_LABEL: (&str, &str) = ("mesoscloud.io/record", "apps");
/// Label of a slave's pods with its index among the slaves of its node.
pub const SLAVE_INDEX_LABEL: &str = "mesoscloud.io/slave-index";
/// Annotation of a pod template: hash of the configuration files that its pods read when they start.
pub const CONFIG_HASH_ANNOTATION: &str = "mesoscloud.io/config-hash";
/// Annotation of the slaves' DaemonSets: the ports of the nodes that the cloud has. Earlier releases go by it.
pub const HOST_PORTS_ANNOTATION: &str = "mesoscloud.io/host-ports";
/// Annotation of every object: hash of what the operator last applied.
pub const APPLIED_HASH_ANNOTATION: &str = "mesoscloud.io/applied-hash";
/// Annotation of a StatefulSet or Deployment: the number of pods that the operator has set. Others may change `spec.replicas`.
pub const MEMBERS_ANNOTATION: &str = "mesoscloud.io/members";
/// Annotation of a StatefulSet and of its pods: the number of members for which they are configured (their quorum, or their list).
pub const SIZED_FOR_ANNOTATION: &str = "mesoscloud.io/sized-for";

/// Annotation of the claim of a removed member, whose disk must not be used again.
pub const LEFT_OVER_ANNOTATION: &str = "mesoscloud.io/left-over";

/// Annotation of a MesosCloud: while it is `true`, the operator reports the state of the cloud, but changes nothing.
pub const PAUSED_ANNOTATION: &str = "mesoscloud.io/paused";

/// Annotation of a MesosCloud: the image of the operator whose pods are approved, except for the slaves.
pub const UPDATE_ANNOTATION: &str = "mesoscloud.io/update";
/// Annotation of a MesosCloud: the image of the operator whose pods are approved for the slaves, whose tasks end.
pub const UPDATE_SLAVES_ANNOTATION: &str = "mesoscloud.io/update-slaves";

/// Option of every kubectl command in a condition's message that changes an object. Flux reverts changes by kubectl's default field
/// manager.
pub const BY_HAND: &str = "--field-manager=manual";

/// Client port of a ZooKeeper member.
pub const ZOOKEEPER_PORT: i32 = 2181;
/// Port on which ZooKeeper members follow their leader.
pub const ZOOKEEPER_PEER_PORT: i32 = 2888;
/// Port on which ZooKeeper members elect their leader.
pub const ZOOKEEPER_ELECTION_PORT: i32 = 3888;
/// Port of a Mesos master.
pub const MASTER_PORT: i32 = 5050;
/// Port of a Marathon.
pub const MARATHON_PORT: i32 = 8080;
/// Port of libmesos inside Marathon, to which masters and slaves connect. The number is arbitrary, but fixed for the NetworkPolicy and the
/// guard.
pub const MARATHON_LIBPROCESS_PORT: i32 = 9090;
/// Port of the guard beside a master or Marathon: health, metrics, and the answers of replicas.
pub const GUARD_PORT: i32 = 9103;
/// Port of the statistics page and of the metrics of each HAProxy.
pub const HAPROXY_ADMIN_PORT: i32 = 9101;
/// Port on which MesosCloud's Marathon serves only its metrics. A NetworkPolicy for HAProxy's metrics covers it too.
pub const MARATHON_METRICS_PORT: i32 = HAPROXY_ADMIN_PORT;
/// Port of the health endpoints and metrics of the agent beside each HAProxy.
pub const PROXY_AGENT_PORT: i32 = 9102;
/// Port on which the apps proxy routes by host.
pub const APPS_HTTP_PORT: i32 = 9104;

/// Path on which the guard beside a ZooKeeper member reports whether the member is alive.
pub const MEMBER_LIVES_PATH: &str = "/member/livez";
/// Folder in a slave's pod with the socket of the Docker engine that runs beside it.
pub const POD_ENGINE_DIR: &str = "/run/docker-engine";
/// The container of the Docker engine in a slave's pod.
pub const POD_ENGINE_CONTAINER: &str = "docker";
/// Where the containers of a slave's pod share programs and the results of preflight.
pub const SLAVE_RUN_DIR: &str = "/run/mesoscloud";
/// Folder in a slave's pod with a subfolder for each pull secret.
pub const PULL_SECRETS_DIR: &str = "/run/pull-secrets";

/// The identity of a cloud, from which all names are derived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CloudId {
    /// `metadata.namespace` of the MesosCloud.
    pub namespace: String,
    /// `metadata.name` of the MesosCloud.
    pub name: String,
    /// DNS domain of the cluster, such as `cluster.local`.
    pub cluster_domain: String,
}

impl CloudId {
    /// Name of a component's workload, and of its Service, ConfigMap and ServiceAccount, if it has them.
    pub fn object(&self, component: Component) -> String {
        workload(&self.name, component)
    }

    /// Name of a member's pod and Service.
    pub fn member(&self, component: Component, ordinal: i32) -> String {
        format!("{}-{ordinal}", self.object(component))
    }

    /// Name of the claim for a member's disk.
    pub fn disk(&self, component: Component, ordinal: i32) -> String {
        disk_of(&self.member(component, ordinal))
    }

    /// Full DNS name of a member's Service. Short names would need a lookup for each search domain.
    pub fn member_host(&self, component: Component, ordinal: i32) -> String {
        format!(
            "{}.{}.svc.{}",
            self.member(component, ordinal),
            self.namespace,
            self.cluster_domain
        )
    }

    /// Labels of a component's objects. They must never change, because selectors and volume claims contain them.
    pub fn labels(&self, component: Component) -> BTreeMap<String, String> {
        let mut labels = self.labels_of(component.label());
        if component == Component::AppsProxy {
            // The Services of apps select it by this label alone, as they select a Deployment of `kubectl mesos convert`. So applying the
            // one selector replaces the other, however a tool merges objects.
            labels.insert(NAME_LABEL.to_owned(), self.object(component));
        }
        labels
    }

    /// The same for any value of the component's label.
    pub fn labels_of(&self, component: &str) -> BTreeMap<String, String> {
        [
            (NAME_LABEL, "mesoscloud"),
            (INSTANCE_LABEL, &self.name),
            (COMPONENT_LABEL, component),
            (MANAGED_BY_LABEL, MANAGER),
        ]
        .map(|(k, v)| (k.to_owned(), v.to_owned()))
        .into()
    }
}

/// The ordinal at the end of the name of a member or its disk, such as 2 of `cloud-master-2`. The name must be known to be
/// one ([`super::ownership::cloud_of`]).
pub fn ordinal(member: &str) -> Option<i32> {
    member.rsplit_once('-')?.1.parse().ok()
}

/// The component that an object of a cloud belongs to.
pub fn component_of(object: &impl Resource) -> Option<Component> {
    Component::from_label(object.meta().labels.as_ref()?.get(COMPONENT_LABEL)?)
}

/// Name of a component's workload.
pub fn workload(cloud: &str, component: Component) -> String {
    format!("{cloud}-{}", component.suffix())
}

/// Whether this is a valid name for a member of the component.
pub fn is_member(name: &str, cloud: &str, component: Component) -> bool {
    is_numbered(name, &workload(cloud, component), MAX_MEMBERS)
}

/// Whether the name is that of the workload with one of the first `count` numbers.
pub fn is_numbered(name: &str, workload: &str, count: i32) -> bool {
    (0..count).any(|number| name == format!("{workload}-{number}"))
}

/// Name of the claim for the disk of this pod.
pub fn disk_of(pod: &str) -> String {
    format!("{DATA_VOLUME}-{pod}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id() -> CloudId {
        CloudId {
            namespace: "estate".into(),
            name: "blue".into(),
            cluster_domain: "cluster.local".into(),
        }
    }

    #[test]
    fn members_have_stable_full_names() {
        assert_eq!(id().object(Component::ZooKeeper), "blue-zk");
        assert_eq!(id().member(Component::Master, 2), "blue-master-2");
        assert_eq!(
            id().member_host(Component::ZooKeeper, 0),
            "blue-zk-0.estate.svc.cluster.local"
        );
        assert_eq!(ordinal("blue-master-12"), Some(12));
        assert_eq!(ordinal("blue-master"), None);
    }

    #[test]
    fn the_longest_name_leaves_room_for_what_kubernetes_appends() {
        let name = "a".repeat(mesoscloud_crds::spec::MAX_NAME_LENGTH);
        let id = CloudId { name, ..id() };
        for component in Component::ALL {
            assert!(id.object(component).len() <= 63, "a Service: {component}");
        }
        for component in [Component::ZooKeeper, Component::Master, Component::Marathon] {
            // Kubernetes labels their pods with controller-revision-hash=<name>-<10 characters>.
            assert!(
                id.object(component).len() <= 63 - 11,
                "a StatefulSet: {component}"
            );
        }
    }
}
