//! The operator's watches: one for each kind of objects, each with a cache.

use std::fmt::Debug;

use futures::StreamExt as _;
use futures::stream::{BoxStream, select_all};
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::batch::v1::{CronJob, Job};
use k8s_openapi::api::core::v1::{
    ConfigMap, Container, Node, NodeStatus, PersistentVolumeClaim, Pod, PodSpec, Service, ServiceAccount,
};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use kube::runtime::watcher::Event;
use kube::runtime::{WatchStreamExt as _, reflector, watcher};
use kube::{Api, Client, Resource, ResourceExt as _};
use mesoscloud_common::api_server;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{INSTANCE_LABEL, SELECTOR};
use mesoscloud_crds::MesosCloud;
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use crate::runtime::store::{Object, Store};
use crate::runtime::writer::{PAGE, fill, warn_of_interruption};
use crate::runtime::written::{CloudRef, WrittenCloud};

/// What the objects of a kind may need in memory for each cloud, in bytes.
const ROOM: usize = 4 << 20;
/// The same for pods and NetworkPolicies, which grow with the number of nodes.
const ROOM_FOR_NODES: usize = 64 << 20;

/// All clouds and their objects, by kind.
pub struct Stores {
    pub clouds: reflector::Store<WrittenCloud>,
    pub pods: Store<Pod>,
    pub claims: Store<PersistentVolumeClaim>,
    pub service_accounts: Store<ServiceAccount>,
    pub roles: Store<Role>,
    pub role_bindings: Store<RoleBinding>,
    pub config_maps: Store<ConfigMap>,
    pub services: Store<Service>,
    pub stateful_sets: Store<StatefulSet>,
    pub deployments: Store<Deployment>,
    pub daemon_sets: Store<DaemonSet>,
    pub disruption_budgets: Store<PodDisruptionBudget>,
    pub network_policies: Store<NetworkPolicy>,
    pub cron_jobs: Store<CronJob>,
    pub jobs: Store<Job>,
    pub nodes: reflector::Store<Node>,
    /// For each kind, whether its initial list is complete.
    are_listed: Vec<watch::Receiver<bool>>,
}

/// The streams that fill the stores while they are polled.
pub struct Streams {
    /// Clouds that were created, changed or deleted.
    pub clouds: BoxStream<'static, watcher::Result<WrittenCloud>>,
    /// Clouds whose objects have changed.
    pub touched: BoxStream<'static, CloudRef>,
}

impl Stores {
    /// The stores, and the streams that fill them: with the clouds of this namespace, or of all.
    pub fn new(client: &Client, namespace: Option<&str>) -> (Self, Streams) {
        let mut watches = Watches {
            client,
            namespace,
            touched: Vec::new(),
            are_listed: Vec::new(),
        };
        let (clouds, changed) = watches.reflected::<WrittenCloud>(watches.api(), |_| {});
        let (nodes, node_events) = watches.reflected(Api::all(client.clone()), forget_node_status);
        // A change of a node causes no pass: each cloud has another one within half a minute.
        watches
            .touched
            .push(node_events.filter_map(async |_| None).boxed());
        let stores = Self {
            clouds,
            pods: watches.owned(forget_pod_spec, ROOM_FOR_NODES),
            claims: watches.owned(|_| {}, ROOM),
            service_accounts: watches.owned(|_| {}, ROOM),
            roles: watches.owned(|_| {}, ROOM),
            role_bindings: watches.owned(|_| {}, ROOM),
            config_maps: watches.owned(forget_foreign_content, ROOM),
            services: watches.owned(|_| {}, ROOM),
            stateful_sets: watches.owned(|_| {}, ROOM),
            deployments: watches.owned(|_| {}, ROOM),
            daemon_sets: watches.owned(|_| {}, ROOM),
            disruption_budgets: watches.owned(|_| {}, ROOM),
            network_policies: watches.owned(|_| {}, ROOM_FOR_NODES),
            // The role of an earlier release does not allow these watches. Without them, an object is only applied once too often.
            cron_jobs: watches.unawaited(|_| {}, ROOM),
            jobs: watches.unawaited(|_| {}, ROOM),
            nodes,
            are_listed: watches.are_listed,
        };
        let streams = Streams {
            clouds: changed.touched_objects().boxed(),
            touched: select_all(watches.touched).boxed(),
        };
        (stores, streams)
    }

    /// Reads what is needed of a cloud's objects and was too large to be kept unasked. Returns the kind and the name of an object that cannot
    /// be read, because there is no room for it. Nothing is parsed meanwhile, because other passes read too.
    pub async fn complete(&self, client: &Client, cloud: &CloudRef) -> kube::Result<Option<String>> {
        macro_rules! complete {
            ($($kind:ident),*) => {$(
                if let Some(missing) = self.$kind.complete(client, cloud).await? {
                    return Ok(Some(missing));
                }
            )*};
        }
        complete!(
            pods,
            claims,
            service_accounts,
            roles,
            role_bindings,
            config_maps,
            services,
            stateful_sets
        );
        complete!(
            deployments,
            daemon_sets,
            disruption_budgets,
            network_policies,
            cron_jobs,
            jobs
        );
        Ok(None)
    }

    /// Completes when all watches have delivered their initial lists; never, if the watches have ended before.
    ///
    /// The stores' own `wait_until_ready` cannot be used: if several tasks wait for the same store, kube 5.0 only wakes the last one.
    pub async fn delivered(&self) {
        for is_listed in &self.are_listed {
            if is_listed.clone().wait_for(|is_listed| *is_listed).await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }
}

/// What a watch delivers.
type Delivered<K> = watcher::Result<Event<K>>;

/// The watches, while they are set up.
struct Watches<'a> {
    client: &'a Client,
    /// The only namespace whose clouds are watched; `None` for all.
    namespace: Option<&'a str>,
    touched: Vec<BoxStream<'static, CloudRef>>,
    are_listed: Vec<watch::Receiver<bool>>,
}

impl Watches<'_> {
    fn api<K>(&self) -> Api<K>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        match self.namespace {
            Some(namespace) => Api::namespaced(self.client.clone(), namespace),
            None => Api::all(self.client.clone()),
        }
    }

    /// Watches the objects of this kind that belong to clouds. `forget` drops fields that are not read, to save memory. `room` is what those
    /// of a cloud may need.
    fn owned<K: Object + Send + Sync>(&mut self, forget: fn(&mut K), room: usize) -> Store<K> {
        let store = self.unawaited(forget, room);
        self.are_listed.push(store.is_listed.subscribe());
        store
    }

    /// The same, if passes need not wait for the initial list.
    fn unawaited<K: Object + Send + Sync>(&mut self, forget: fn(&mut K), room: usize) -> Store<K> {
        let store = Store::new(forget, room);
        let ours = api_server::watch().labels(SELECTOR);
        self.touched.push(fill(&store, self.api(), ours));
        store
    }

    /// Watches the objects of this kind, with kube's own store. `forget` drops fields that are not read.
    fn reflected<K>(
        &mut self,
        api: Api<K>,
        forget: fn(&mut K),
    ) -> (reflector::Store<K>, BoxStream<'static, Delivered<K>>)
    where
        K: Resource<DynamicType = ()> + DeserializeOwned + Clone + Debug + Send + Sync + 'static,
    {
        let (store, writer) = reflector::store();
        let (listed, is_listed) = watch::channel(false);
        self.are_listed.push(is_listed);
        let events = watcher(api, api_server::watch().page_size(PAGE))
            .default_backoff()
            .modify(forget)
            .reflect(writer)
            .inspect(move |event| match event {
                Ok(Event::InitDone) => drop(listed.send_replace(true)),
                Ok(_) => {}
                Err(error) => warn_of_interruption::<K>(error),
            });
        (store, events.boxed())
    }
}

/// Only a node's addresses and conditions are read, one of which shows the kind of its network. Most of the status is a list of images.
fn forget_node_status(node: &mut Node) {
    node.metadata.managed_fields = None;
    if let Some(status) = &mut node.status {
        *status = NodeStatus {
            addresses: status.addresses.take(),
            conditions: status.conditions.take(),
            ..NodeStatus::default()
        };
    }
}

/// Users can give their own ConfigMaps the operator's labels. Only the operator's own are read, and each can be as large as a MiB.
fn forget_foreign_content(map: &mut ConfigMap) {
    let is_ours = map.labels().get(INSTANCE_LABEL).is_some_and(|cloud| {
        let mut owners = map.owner_references().iter();
        let mut components = Component::ALL.iter();
        owners.any(|owner| owner.kind == MesosCloud::kind(&()) && owner.name == *cloud)
            && components.any(|component| map.name_any() == format!("{cloud}-{}", component.suffix()))
    });
    if !is_ours {
        map.data = None;
        map.binary_data = None;
        map.metadata.annotations = None;
    }
}

/// Only a few fields of a pod's spec are read: the programs' environment, and what a slave uses of its node.
fn forget_pod_spec(pod: &mut Pod) {
    if let Some(spec) = &mut pod.spec {
        let containers = std::mem::take(&mut spec.containers).into_iter();
        let containers = containers.map(|container| Container {
            name: container.name,
            image: container.image,
            env: container.env,
            ..Container::default()
        });
        let volumes = spec.volumes.take().into_iter().flatten();
        *spec = PodSpec {
            containers: containers.collect(),
            host_network: spec.host_network,
            node_name: spec.node_name.take(),
            node_selector: spec.node_selector.take(),
            image_pull_secrets: spec.image_pull_secrets.take(),
            volumes: Some(volumes.filter(|volume| volume.host_path.is_some()).collect()),
            ..PodSpec::default()
        };
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_content_of_the_operators_own_config_maps_is_kept() {
        let owner = |name: &str| json!([{"apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud", "name": name, "uid": "u"}]);
        for (name, owners, is_kept) in [
            ("blue-zk", owner("blue"), true),
            ("blue-mesos-proxy", owner("blue"), true),
            ("blue-zk", json!([]), false),
            ("blue-zk", owner("red"), false),
            ("blue-1", owner("blue"), false),
        ] {
            let map = json!({
                "metadata": {"name": name, "labels": {INSTANCE_LABEL: "blue"}, "ownerReferences": owners},
                "data": {"zoo.cfg": "x"},
            });
            let mut map: ConfigMap = serde_json::from_value(map).unwrap();
            forget_foreign_content(&mut map);
            assert_eq!(map.data.is_some(), is_kept, "{name} {owners}");
        }
    }
}
