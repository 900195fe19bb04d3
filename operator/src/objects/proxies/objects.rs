//! The objects of the proxies. Their pods are in [`super::pod`].

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{ConfigMap, Service, ServiceAccount};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::message;
use mesoscloud_common::cloud::names::{MARATHON_PORT, MEMBERS_ANNOTATION, PROXY_AGENT_PORT, ZOOKEEPER_PORT};
use mesoscloud_crds::spec::ServiceType;
use mesoscloud_sidecars::haproxy::{
    self, ADMIN_PORT, Access, CFG_KEY, Following, Kind, Place, ProxyConfig, STATE_KEY, Server,
};
use serde_json::json;

use super::apps;
use super::pod::Proxy;
use crate::objects::backup;
use crate::objects::inputs::{Inputs, Resources, disruption_budget, metadata};
use crate::objects::literal::object;
use crate::objects::network::{self, admit, port};
use crate::objects::update::ChosenTemplate;

/// How long reads wait for a Marathon during a takeover, in which pods have to start: the most that `holdTimeout` allows.
const TAKEOVER_HOLD_MS: u32 = 30_000;

/// Adds the proxies' objects. `config` returns the configuration of each, or `None` to keep the live one.
pub fn build(inputs: &Inputs<'_>, resources: &mut Resources, config: impl Fn(Kind) -> Option<ProxyConfig>) {
    let spec = &inputs.cloud.spec.proxies;
    let (ports, node_ports) = (spec.service.ports, spec.service.node_ports);
    let apps = spec
        .apps
        .iter()
        .map(|apps| (Kind::Apps, apps.service.port, apps.service.node_port));
    let always = [
        (Kind::Mesos, ports.mesos, node_ports.mesos),
        (Kind::Marathon, ports.marathon, node_ports.marathon),
        (Kind::ZooKeeper, ports.zookeeper, node_ports.zookeeper),
    ];
    for (kind, port, node_port) in always.into_iter().chain(apps) {
        let proxy = Proxy {
            component: component_of(kind),
            kind,
            port,
            node_port,
        };
        proxy.build(inputs, resources, config(kind));
    }
}

/// The component of a proxy.
pub fn component_of(kind: Kind) -> Component {
    match kind {
        Kind::Mesos => Component::MesosProxy,
        Kind::Marathon => Component::MarathonProxy,
        Kind::ZooKeeper => Component::ZkProxy,
        Kind::Apps => Component::AppsProxy,
    }
}

impl Proxy {
    fn build(&self, inputs: &Inputs<'_>, resources: &mut Resources, config: Option<ProxyConfig>) {
        let name = self.name(inputs);
        let metadata = metadata(inputs.cloud, self.component, name.clone());
        resources.add::<ServiceAccount>(&object(json!({
            "metadata": metadata,
            "automountServiceAccountToken": false,
        })));
        // The agent may read its own configuration and nothing else.
        resources.add::<Role>(&object(json!({
            "metadata": metadata,
            "rules": [{
                "apiGroups": [""],
                "resources": ["configmaps"],
                "resourceNames": [name],
                "verbs": ["get", "list", "watch"],
            }],
        })));
        resources.add::<RoleBinding>(&object(json!({
            "metadata": metadata,
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name},
            "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": inputs.cloud.id.namespace}],
        })));
        match config {
            Some(config) => resources.add::<ConfigMap>(&object(json!({
                "metadata": metadata,
                "data": {CFG_KEY: config.cfg, STATE_KEY: message::write(&config.state)},
            }))),
            None => drop(resources.held_back_config_maps.insert(name)),
        }
        resources.add(&self.service(inputs, &metadata));
        resources.add(&self.deployment(inputs, metadata));
        resources.add(&self.network_policy(inputs));
        if inputs.cloud.spec.proxies.replicas > 1 {
            resources.add(&disruption_budget(inputs, self.component));
        }
    }

    fn service(&self, inputs: &Inputs<'_>, metadata: &ObjectMeta) -> Service {
        let spec = &inputs.cloud.spec.proxies;
        let (type_, annotations, from) = match self.apps(inputs) {
            Some(apps) => (apps.service.type_, &apps.service.annotations, &apps.from),
            None => (spec.service.type_, &spec.service.annotations, &spec.from),
        };
        let annotations = (!annotations.is_empty()).then(|| annotations.clone());
        // With any other policy connections come from a node's address, so that NetworkPolicies cannot distinguish the clients.
        let distinguishes_clients = type_ != ServiceType::ClusterIP && !from.is_empty();
        object(json!({
            "metadata": ObjectMeta { annotations, ..metadata.clone() },
            "spec": {
                "type": type_,
                "externalTrafficPolicy": distinguishes_clients.then_some("Local"),
                // A deleted Service is recreated at the address that clients know.
                "clusterIP": inputs.addresses.get(&self.name(inputs)).map(|address| &address.ip),
                "selector": inputs.cloud.id.labels(self.component),
                "ports": [{
                    "name": self.component.label(),
                    "port": self.port,
                    "targetPort": self.kind.port(),
                    "nodePort": self.node_port,
                    "protocol": "TCP",
                }],
            },
        }))
    }

    /// Admits the cloud's clients, and its tasks, which may control it.
    fn network_policy(&self, inputs: &Inputs<'_>) -> NetworkPolicy {
        if let Some(spec) = self.apps(inputs) {
            return network::policy(inputs, self.component, &apps::admitted(inputs, spec));
        }
        let served = port(self.kind.port());
        let ports = [served.clone(), port(ADMIN_PORT), port(PROXY_AGENT_PORT)];
        let served = [served];
        let mut admitted = vec![
            admit(network::clients(inputs), &ports),
            admit(inputs.slaves.clone(), &served),
        ];
        if self.kind == Kind::ZooKeeper {
            admitted.push(admit(backup::pods(inputs), &served));
        }
        network::policy(inputs, self.component, &admitted)
    }

    fn deployment(&self, inputs: &Inputs<'_>, metadata: ObjectMeta) -> Deployment {
        let spec = &inputs.cloud.spec.proxies;
        let ChosenTemplate {
            template,
            mut annotations,
            ..
        } = inputs.template(self.component, self.pod_template(inputs));
        annotations.insert(MEMBERS_ANNOTATION.to_owned(), spec.replicas.to_string());
        let live = inputs.live.deployment(&self.name(inputs));
        let mut deployment: Deployment = object(json!({
            "metadata": ObjectMeta { annotations: Some(annotations), ..metadata },
            "spec": {
                "replicas": replicas(spec.replicas, live),
                "selector": {"matchLabels": inputs.cloud.id.labels(self.component)},
                // The old pod serves until the new one does.
                "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 0, "maxSurge": 1}},
            },
        }));
        deployment.spec.get_or_insert_default().template = template;
        deployment
    }
}

/// The configuration of a proxy in front of the cloud's own members; `None` while one of them has no address yet. Then the live one stays,
/// because with an incomplete one HAProxy would be reloaded for each new member.
pub fn config(inputs: &Inputs<'_>, kind: Kind) -> Option<ProxyConfig> {
    let (id, spec) = (&inputs.cloud.id, &inputs.cloud.spec);
    let leaders = inputs.leaders;
    let (component, leader, path) = match kind {
        Kind::Mesos => (Component::Master, &leaders.mesos, Some(&spec.masters.zk_path)),
        Kind::Marathon | Kind::Apps => (
            Component::Marathon,
            &leaders.marathon,
            Some(&spec.marathon.zk_path),
        ),
        Kind::ZooKeeper => (Component::ZooKeeper, &None, None),
    };
    let server = |ordinal| {
        let address = inputs.addresses.get(&id.member(component, ordinal))?;
        Some(Server {
            name: format!("{}-{ordinal}", component.suffix()),
            address: format!(
                "{}:{}",
                address.ip,
                if kind == Kind::Apps {
                    MARATHON_PORT
                } else {
                    kind.port()
                }
            ),
        })
    };
    let members = 0..inputs.cloud.size(component).members;
    let servers: Option<Vec<_>> = members.map(server).collect();
    let prefix = format!("{}-", id.name);
    let leader = leader
        .as_ref()
        .and_then(|leader| leader.name.strip_prefix(&prefix));
    // ZooKeeper's Services, as far as they have an address yet.
    let ensemble = (0..inputs.cloud.size(Component::ZooKeeper).members).filter_map(|n| {
        let service = inputs.addresses.get(&id.member(Component::ZooKeeper, n))?;
        Some(format!("{}:{ZOOKEEPER_PORT}", service.ip))
    });
    let mut following = following(inputs, ensemble.collect(), path);
    if kind == Kind::Marathon && inputs.cloud.is_changing_marathon && following.hold_timeout_ms > 0 {
        following.hold_timeout_ms = TAKEOVER_HOLD_MS;
    }
    let config = haproxy::config(
        kind,
        &servers?,
        leader,
        following,
        Access::of(&spec.proxies),
        None,
    );
    Some(apps::complete(inputs, config, None))
}

/// Where the members elect: below `path` in this ensemble. ZooKeeper's own proxy has no path.
pub fn following(inputs: &Inputs<'_>, ensemble: Vec<String>, path: Option<&String>) -> Following {
    let cloud = inputs.cloud;
    Following {
        place: path.filter(|_| !ensemble.is_empty()).map(|path| Place {
            ensemble,
            path: path.clone(),
            cloud: cloud.id.name.clone(),
        }),
        hold_timeout_ms: u32::try_from(cloud.spec.proxies.hold_timeout).unwrap_or_default(),
    }
}

/// The number of a proxy's pods: the specified one, or a larger one that an autoscaler has set since the spec last changed.
fn replicas(specified: i32, live: Option<&Deployment>) -> i32 {
    let number = specified.to_string();
    let is_current = |live: &&Deployment| live.annotations().get(MEMBERS_ANNOTATION) == Some(&number);
    let present = live
        .filter(is_current)
        .and_then(|live| live.spec.as_ref()?.replicas);
    present.unwrap_or_default().max(specified)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_autoscaler_may_have_more_proxies_but_not_fewer() {
        let table = [
            (1, None, 1),
            (1, Some((1, 3)), 3),
            (2, Some((2, 0)), 2),
            // The spec has changed since.
            (2, Some((3, 5)), 2),
        ];
        for (specified, live, expected) in table {
            let live = live.map(|(members, replicas)| -> Deployment {
                let annotations = json!({MEMBERS_ANNOTATION: members.to_string()});
                let spec = json!({"replicas": replicas, "selector": {}, "template": {}});
                let live = json!({"metadata": {"annotations": annotations}, "spec": spec});
                serde_json::from_value(live).unwrap()
            });
            assert_eq!(replicas(specified, live.as_ref()), expected, "{live:?}");
        }
    }
}
