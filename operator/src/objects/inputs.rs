//! What the objects of a cloud are built from, and what they have in common.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::{Resource, ResourceExt};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::DEFAULT_CLUSTER_DOMAIN;
use mesoscloud_common::cloud::zk_url::zk_hosts;
use mesoscloud_crds::status::Leaders;
use serde::Serialize;
use serde_json::json;

use super::literal::object;
use super::update::{ChosenTemplate, LivePods, Updates, cause_hash};
use crate::state::action::Desired;
use crate::state::addresses::ServiceAddress;
use crate::state::compare::desired;
use crate::state::takeover::Takeover;
use crate::state::validate::ValidatedCloud;
use crate::state::world::Objects;

/// Clients that connect.
#[derive(Clone, Debug)]
pub enum Peers {
    These(Vec<NetworkPolicyPeer>),
    All,
}

/// What the objects are built from.
pub struct Inputs<'a> {
    pub cloud: &'a ValidatedCloud,
    /// Known addresses of the cloud's Services, by name.
    pub addresses: &'a BTreeMap<String, ServiceAddress>,
    pub leaders: &'a Leaders,
    /// The live workloads' pod templates, by workload.
    pub live_pods: &'a BTreeMap<String, LivePods<'a>>,
    /// Which pods may be recreated although the spec has not changed.
    pub updates: Updates<'a>,
    pub live: &'a Objects,
    /// Whether slaves get a Docker client from another image.
    pub docker_client: bool,
    pub operator_namespace: &'a str,
    /// The slaves and their tasks, as NetworkPolicies identify them.
    pub slaves: Peers,
}

impl Inputs<'_> {
    /// The pod template of a component: the `built` one, or the live one.
    pub fn template(&self, component: Component, built: PodTemplateSpec) -> ChosenTemplate {
        self.template_of(component, &self.cloud.id.object(component), built)
    }

    /// The same for one of several workloads of a component.
    pub fn template_of(
        &self,
        component: Component,
        workload: &str,
        built: PodTemplateSpec,
    ) -> ChosenTemplate {
        // Nothing is left of the other implementation's pods.
        let is_replaced =
            component == Component::Marathon && matches!(self.cloud.takeover, Takeover::Switching);
        let live = self.live_pods.get(workload).filter(|_| !is_replaced);
        let cause_in = |domain| cause_hash(self.cloud, component, self.docker_client, domain);
        let domain = &self.cloud.id.cluster_domain;
        // Pods of an operator that did not know the cluster's domain are replaced when their update is approved.
        let before = live
            .filter(|_| domain != DEFAULT_CLUSTER_DOMAIN)
            .and_then(|live| live.cause.clone());
        let cause = before.filter(|cause| *cause == cause_in(DEFAULT_CLUSTER_DOMAIN));
        let cause = cause.unwrap_or_else(|| cause_in(domain));
        ChosenTemplate::new(live, self.updates.terms(component), cause, built)
    }

    /// The name of a member's own Service, for its environment after `POD_NAME`.
    pub fn own_host(&self) -> String {
        format!(
            "$(POD_NAME).{}.svc.{}",
            self.cloud.id.namespace, self.cloud.id.cluster_domain
        )
    }

    /// ZooKeeper's members, for the guards.
    pub fn zk_hosts(&self) -> String {
        zk_hosts(&self.cloud.id, self.cloud.size(Component::ZooKeeper).members)
    }
}

/// The live workloads' pod templates, by workload.
pub fn live_pods(live: &Objects) -> BTreeMap<String, LivePods<'_>> {
    let sets = live.stateful_sets.iter().filter_map(|set| {
        let (spec, status) = (set.spec.as_ref()?, set.status.clone().unwrap_or_default());
        let is_rolled_out =
            status.observed_generation == set.metadata.generation && status.updated_replicas >= spec.replicas;
        Some(pods(live, set.as_ref(), &spec.template, is_rolled_out))
    });
    let proxies = live.deployments.iter().filter_map(|proxy| {
        let (spec, status) = (proxy.spec.as_ref()?, proxy.status.clone().unwrap_or_default());
        let is_rolled_out = status.observed_generation == proxy.metadata.generation
            && status.updated_replicas >= spec.replicas;
        Some(pods(live, proxy.as_ref(), &spec.template, is_rolled_out))
    });
    let slaves = live.daemon_sets.iter().filter_map(|set| {
        let (spec, status) = (set.spec.as_ref()?, set.status.clone().unwrap_or_default());
        let is_rolled_out = status.observed_generation == set.metadata.generation
            && status.updated_number_scheduled >= Some(status.desired_number_scheduled);
        Some(pods(live, set.as_ref(), &spec.template, is_rolled_out))
    });
    sets.chain(proxies).chain(slaves).collect()
}

fn pods<'a>(
    live: &Objects,
    workload: &impl ResourceExt,
    template: &'a PodTemplateSpec,
    is_rolled_out: bool,
) -> (String, LivePods<'a>) {
    let mut pods = LivePods::of(workload.annotations(), template, is_rolled_out);
    // What a webhook makes of a template is no change by hand, which would let the operator recreate the pods.
    pods.is_untouched |= live.is_altered(workload);
    (workload.name_any(), pods)
}

/// Every object of a cloud.
#[derive(Clone, Debug, Default)]
pub struct Resources {
    all: Vec<Desired>,
    /// Names of ConfigMaps that are held back if they exist, because the pods that read them are, or because they cannot be
    /// built yet.
    pub held_back_config_maps: BTreeSet<String>,
}

impl Resources {
    pub fn add<K: Resource<DynamicType = ()> + Serialize>(&mut self, object: &K) {
        self.all.push(desired(object));
    }

    /// Those of one kind.
    pub fn of<K: Resource<DynamicType = ()>>(&self) -> impl Iterator<Item = &Desired> {
        self.all
            .iter()
            .filter(|object| object.resource.kind == K::kind(&()))
    }

    /// Leaves out the workloads whose pods stay as they are, because their part of the spec is refused.
    pub fn leave_out_refused(&mut self, cloud: &ValidatedCloud) {
        let is_refused =
            |object: &Desired| object.component.is_some_and(|component| cloud.refuses(component));
        self.all
            .retain(|object| !(object.is_workload() && is_refused(object)));
    }
}

/// Name, labels and owner of one object.
pub fn metadata(cloud: &ValidatedCloud, component: Component, name: String) -> ObjectMeta {
    ObjectMeta {
        name: Some(name),
        namespace: Some(cloud.id.namespace.clone()),
        labels: Some(cloud.id.labels(component)),
        owner_references: Some(vec![cloud.owner.clone()]),
        ..ObjectMeta::default()
    }
}

/// Lets a node drain evict one pod of a component at a time, because it does not know which members a quorum needs.
pub fn disruption_budget(inputs: &Inputs<'_>, component: Component) -> PodDisruptionBudget {
    let cloud = inputs.cloud;
    object(json!({
        "metadata": metadata(cloud, component, cloud.id.object(component)),
        "spec": {
            "maxUnavailable": 1,
            "selector": {"matchLabels": cloud.id.labels(component)},
            // A member that does not serve must not block the drain of its node.
            "unhealthyPodEvictionPolicy": "AlwaysAllow",
        },
    }))
}
