//! The objects that ZooKeeper, the masters and Marathon have in common: a StatefulSet, a disruption budget, and a Service for each member.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{DATA_VOLUME, MEMBERS_ANNOTATION, SIZED_FOR_ANNOTATION};
use serde_json::json;

use super::inputs::{Inputs, Resources, disruption_budget, metadata};
use super::literal::object;
use super::update::ChosenTemplate;
use crate::state::size::Size;
use crate::state::takeover::RECORD_ANNOTATION;

/// Adds what ZooKeeper, the masters and Marathon have in common. Members listen on these `ports`.
pub fn add_members(
    inputs: &Inputs<'_>,
    resources: &mut Resources,
    component: Component,
    ports: &[(&str, i32)],
    template: ChosenTemplate,
) {
    let ordinals = 0..inputs.cloud.size(component).members;
    ordinals.for_each(|ordinal| resources.add(&service(inputs, component, ordinal, ports)));
    resources.add(&stateful_set(inputs, component, template));
    resources.add(&disruption_budget(inputs, component));
}

fn stateful_set(inputs: &Inputs<'_>, component: Component, template: ChosenTemplate) -> StatefulSet {
    let cloud = inputs.cloud;
    let labels = cloud.id.labels(component);
    let Size { members, sized_for } = cloud.size(component);
    let ChosenTemplate {
        mut template,
        mut annotations,
        ..
    } = template;
    let sized_for = sized_for.to_string();
    annotations.insert(MEMBERS_ANNOTATION.to_owned(), members.to_string());
    annotations.insert(SIZED_FOR_ANNOTATION.to_owned(), sized_for.clone());
    if component != Component::Marathon {
        // The size that a pod is configured for. It is no part of the template's hash.
        let metadata = template.metadata.get_or_insert_default();
        let annotations = metadata.annotations.get_or_insert_default();
        annotations.insert(SIZED_FOR_ANNOTATION.to_owned(), sized_for);
    }
    let record = cloud
        .takeover
        .record()
        .filter(|_| component == Component::Marathon);
    if let Some(record) = record {
        annotations.insert(RECORD_ANNOTATION.to_owned(), json!(record).to_string());
    }
    let is_stopped = record.is_some_and(|record| record.step.stops_marathon());
    let disk = cloud.storage(component).map(|storage| {
        // The template of the claims cannot change in a live StatefulSet, which therefore keeps the size that it was created with, while
        // the disks themselves are enlarged.
        let size = inputs.live.stateful_set(component).and_then(claimed_size);
        json!({
            "metadata": {"name": DATA_VOLUME, "labels": labels},
            "spec": {
                "accessModes": ["ReadWriteOnce"],
                "storageClassName": storage.storage_class_name,
                "resources": {"requests": {"storage": size.unwrap_or(&storage.size)}},
            },
        })
    });
    let mut set: StatefulSet = object(json!({
        "metadata": ObjectMeta {
            annotations: Some(annotations),
            ..metadata(cloud, component, cloud.id.object(component))
        },
        "spec": {
            "replicas": if is_stopped { 0 } else { members },
            "selector": {"matchLabels": labels},
            // A single member is neither a ZooKeeper quorum nor able to start the masters' log.
            "podManagementPolicy": "Parallel",
            // The operator replaces pods itself, because Kubernetes does not know which members a quorum needs.
            "updateStrategy": {"type": "OnDelete"},
            "volumeClaimTemplates": disk.as_ref().map(|disk| [disk]),
            // Disks are deleted with the cloud, or with a member that the spec removes (`plan/members/retention.rs`); not if a user scales or
            // deletes the StatefulSet.
            "persistentVolumeClaimRetentionPolicy":
                disk.as_ref().map(|_| json!({"whenDeleted": "Retain", "whenScaled": "Retain"})),
        },
    }));
    set.spec.get_or_insert_default().template = template;
    set
}

/// The size of the claims that a StatefulSet creates.
fn claimed_size(set: &StatefulSet) -> Option<&Quantity> {
    let claim = set.spec.as_ref()?.volume_claim_templates.as_ref()?.first()?;
    let resources = claim.spec.as_ref()?.resources.as_ref()?;
    resources.requests.as_ref()?.get("storage")
}

/// A member's own Service: an address that exists before its pod and after it. All lists of members consist of these.
fn service(inputs: &Inputs<'_>, component: Component, ordinal: i32, ports: &[(&str, i32)]) -> Service {
    let cloud = inputs.cloud;
    let name = cloud.id.member(component, ordinal);
    let mut selector = cloud.id.labels(component);
    selector.insert("statefulset.kubernetes.io/pod-name".to_owned(), name.clone());
    let ports = ports
        .iter()
        .map(|(name, port)| json!({"name": name, "port": port, "targetPort": port, "protocol": "TCP"}));
    object(json!({
        "metadata": metadata(cloud, component, name.clone()),
        "spec": {
            "type": "ClusterIP",
            // A deleted Service is recreated at its old address: Marathon 1.1.1 resolves each name only once.
            "clusterIP": inputs.addresses.get(&name).map(|address| &address.ip),
            "selector": selector,
            "ports": ports.collect::<Vec<_>>(),
            "publishNotReadyAddresses": true,
        },
    }))
}
