//! Creates the objects of Kubernetes that replace an app or pod of Marathon.

use std::collections::BTreeSet;

use mesoscloud_common::app::service::service_ports;
use mesoscloud_common::cloud::names::NAME_LABEL;
use serde_json::{Value, json};

use super::constraints::set_constraints;
use super::container::container;
use super::credentials::{Credentials, set_pull_secrets};
use super::ingress::ingress;
use super::ports::Port;
use super::remarks::{annotations, on_fields, on_network, on_ports};
use super::strategy::strategy;
use super::volumes::Volumes;
use super::workload::Workload;
use crate::marathon::secrets::warning;

/// The result for one app or pod.
#[derive(Debug)]
pub struct Converted {
    pub objects: Vec<Value>,
    /// Remarks on everything that has no equivalent, or another meaning.
    pub remarks: Vec<String>,
}

/// The objects that replace an app or pod. They have this name.
pub fn convert(workload: &Workload, name: &str) -> Result<Converted, String> {
    let app = &workload.app;
    let mut remarks: Vec<_> = workload
        .lost
        .iter()
        .map(|field| format!("{field} is left out"))
        .collect();
    let parts = || workload.containers.iter().map(|container| &container.app);
    remarks.extend([app].into_iter().chain(parts()).flat_map(on_fields));
    remarks.extend(on_network(workload));
    remarks.extend(on_ports(workload));
    remarks.extend(parts().filter_map(|part| warning(&part.to_json())));
    let credentials = Credentials::new(app, name);
    let labels = json!({NAME_LABEL: name});
    // Marathon's apps have no variables of other apps, such as REDIS_PORT=tcp://10.96.0.7:6379.
    let mut pod = json!({"enableServiceLinks": false});
    let (mut containers, mut volumes) = (Vec::new(), Volumes::default());
    for part in &workload.containers {
        let ports = &workload.ports[part.ports.clone()];
        let mut container = container(part, ports, &credentials, &mut remarks)?;
        let mounts = volumes.mount(part, &credentials, &mut remarks)?;
        if !mounts.is_empty() {
            container["volumeMounts"] = json!(mounts);
        }
        set_pull_secrets(&mut pod, part, &mut remarks);
        containers.push(container);
    }
    pod["containers"] = json!(containers);
    let periods = workload
        .containers
        .iter()
        .filter_map(|part| part.app.task_kill_grace_period_seconds);
    if let Some(longest) = periods.max() {
        pod["terminationGracePeriodSeconds"] = json!(longest);
    }
    if !volumes.sources.is_empty() {
        pod["volumes"] = json!(volumes.sources);
    }
    set_constraints(&mut pod, app, &labels, &mut remarks);

    let instances = app.instances;
    let mut object = json!({
        "apiVersion": "apps/v1", "kind": "Deployment",
        "metadata": {"name": name, "labels": labels, "annotations": annotations(app, &mut remarks)},
        "spec": {
            "replicas": instances, "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        },
    });
    let spec = &mut object["spec"];
    if volumes.templates.is_empty() {
        spec["strategy"] = strategy(app, !volumes.claims.is_empty(), &mut remarks);
    } else {
        spec["serviceName"] = json!(name);
        spec["volumeClaimTemplates"] = json!(volumes.templates);
        // As Marathon starts them.
        spec["podManagementPolicy"] = json!("Parallel");
        object["kind"] = json!("StatefulSet");
    }
    let mut objects = vec![object];
    objects.extend(volumes.claims);
    if workload.has_service {
        remarks.push(format!(
            "its MarathonApp has the Service {name}: apply this file in the same namespace, and then set spec.service.target of the \
             MarathonApp to Deployment"
        ));
    } else {
        objects.extend(service(&workload.ports, name, &labels));
    }
    objects.extend(ingress(app, &workload.ports, name, &labels, &mut remarks));
    if instances > 1 {
        objects.push(json!({
            "apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": name, "labels": labels},
            "spec": {"maxUnavailable": 1, "selector": {"matchLabels": labels}},
        }));
    }
    let mut known = BTreeSet::new();
    remarks.retain(|remark| known.insert(remark.clone()));
    Ok(Converted { objects, remarks })
}

fn service(ports: &[Port], name: &str, labels: &Value) -> Option<Value> {
    let ports = service_ports(ports).into_iter().map(|port| {
        json!({"name": port.name, "port": port.port, "targetPort": port.container, "protocol": port.protocol})
    });
    let ports: Vec<_> = ports.collect();
    let service = json!({
        "apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "labels": labels},
        "spec": {"selector": labels, "ports": ports},
    });
    (!ports.is_empty()).then_some(service)
}
