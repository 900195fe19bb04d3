//! The Job that carries out a step of a takeover, with the settings of the cloud's Marathon.

use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{Container, PodTemplateSpec};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::takeover::COMPONENT;
use serde_json::json;

use super::inputs::{Inputs, Resources};
use super::literal::object;
use super::update::with_image;
use crate::state::takeover::{Record, Step};

/// After this time an attempt has failed. The commands wait for two minutes until the Marathons have stopped.
const TIMEOUT_SECONDS: i64 = 300;

/// Adds the Job of an attempt. `template` is that of MesosCloud's own Marathon.
pub fn add_job(inputs: &Inputs<'_>, resources: &mut Resources, record: &Record, template: PodTemplateSpec) {
    let id = &inputs.cloud.id;
    let mut template = with_image(template, inputs.updates.image);
    let labels = &mut template.metadata.get_or_insert_default().labels;
    labels.get_or_insert_default().extend(id.labels_of(COMPONENT));
    let pod = template.spec.get_or_insert_default();
    pod.restart_policy = Some("Never".to_owned());
    pod.topology_spread_constraints = None;
    // The guard, and the user's containers that never end, are left out.
    pod.init_containers = pod.init_containers.take().map(|mut all| {
        all.retain(|container| container.name != "guard");
        all
    });
    pod.containers
        .retain(|container| container.name == Component::Marathon.container());
    // A rule that keeps Marathons apart may leave no node for another pod.
    if let Some(affinity) = &mut pod.affinity {
        affinity.pod_anti_affinity = None;
    }
    for container in &mut pod.containers {
        *container = command(container.clone(), record.step);
    }
    resources.add::<Job>(&object(json!({
        "metadata": {
            "name": record.job(&id.name), "namespace": id.namespace,
            "labels": id.labels_of(COMPONENT), "ownerReferences": [inputs.cloud.owner],
        },
        // The plan decides about further attempts.
        "spec": {"backoffLimit": 0, "activeDeadlineSeconds": TIMEOUT_SECONDS, "template": template},
    })));
}

/// Marathon's container, if it runs a step instead of serving.
fn command(marathon: Container, step: Step) -> Container {
    let step: &[&str] = match step {
        Step::Prepare => &["prepare"],
        Step::Commit => &["commit"],
        Step::Preview | Step::Confirm => &["revert", "--dry_run"],
        Step::Revert {
            discards_changes: false,
        } => &["revert"],
        Step::Revert {
            discards_changes: true,
        } => &["revert", "--discard_changes"],
    };
    let args = [&["takeover"], step, &["--report", "/dev/termination-log"]].concat();
    let args = args.into_iter().map(str::to_owned);
    let mut resources = marathon.resources.clone().unwrap_or_default();
    // It runs beside the Marathons, whose requests may be those of a JVM.
    resources.requests = object(json!({"cpu": "10m", "memory": "32Mi"}));
    Container {
        args: Some(args.chain(marathon.args.clone().unwrap_or_default()).collect()),
        resources: Some(resources),
        ports: None,
        lifecycle: None,
        liveness_probe: None,
        readiness_probe: None,
        startup_probe: None,
        ..marathon
    }
}
