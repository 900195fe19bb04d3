//! `render`: prints every object of a cloud, without a cluster.

use std::array::from_fn;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::path::PathBuf;

use clap::Args;
use kube::api::ObjectMeta;
use mesoscloud_common::cloud::names::{APPLIED_HASH_ANNOTATION, DEFAULT_CLUSTER_DOMAIN};
use mesoscloud_common::election::elected::Known;
use mesoscloud_common::yaml::documents;
use mesoscloud_crds::MesosCloud;
use serde_json::{Map, Value};

use super::schema;
use super::yaml::document;
use crate::external::estate::{Estate, Group};
use crate::plan::{Settings, Step, external, plan};
use crate::state::action::{Action, Desired};
use crate::state::host_ports::{Record, assign};
use crate::state::validate::validate;
use crate::state::world::World;

/// Options of `render`.
#[derive(Debug, Args)]
pub struct Render {
    /// YAML file with at least one MesosCloud. Other objects are ignored.
    file: PathBuf,
    /// Also prints the proxies' first configuration. Addresses from 192.0.2.0/24 stand for those that a cluster gives the Services.
    #[arg(long)]
    all: bool,
    /// Image of this program in the cloud's pods.
    #[arg(long, env = "MESOSCLOUD_OPERATOR_IMAGE", default_value = DEFAULT_IMAGE)]
    operator_image: String,
    /// DNS domain of the cluster.
    #[arg(long, env = "MESOSCLOUD_CLUSTER_DOMAIN", default_value = DEFAULT_CLUSTER_DOMAIN)]
    cluster_domain: String,
    /// Namespace of the operator, for the cloud's NetworkPolicies.
    #[arg(long, env = "POD_NAMESPACE", default_value = "mesoscloud-system")]
    operator_namespace: String,
}

const DEFAULT_IMAGE: &str = concat!("mesoscloud-operator:", env!("CARGO_PKG_VERSION"));

/// The cloud's objects as one YAML stream.
///
/// Information that only a cluster has is missing: the addresses of Services and nodes, the leaders, and the members of an external cluster.
///
/// # Errors
/// A message for the user, if the file cannot be read or is invalid.
pub fn render(options: &Render) -> Result<String, String> {
    let file = options.file.display();
    let text = std::fs::read_to_string(&options.file);
    let text = text.map_err(|error| format!("failed to read {file}: {error}"))?;
    let invalid = |error: &dyn Display| format!("invalid file {file}: {error}");
    let mut yaml = String::new();
    let mut found = false;
    for value in documents(&text).map_err(|error| invalid(&error))? {
        if value["kind"] != "MesosCloud" {
            continue;
        }
        found = true;
        let mut cloud: MesosCloud =
            serde_json::from_value(without_empty_blocks(value)).map_err(|error| invalid(&error))?;
        // The API server sets these for every object.
        let ObjectMeta { namespace, uid, .. } = &mut cloud.metadata;
        namespace.get_or_insert_with(|| "default".to_owned());
        uid.get_or_insert_with(|| "00000000-0000-0000-0000-000000000000".to_owned());
        render_one(&cloud, options, &mut yaml)?;
    }
    if found {
        Ok(yaml)
    } else {
        Err(format!("{file} contains no MesosCloud"))
    }
}

/// A block without a value, such as `masters:`, counts as left out. The API server drops it too, except in the overrides, which it does not
/// look into.
fn without_empty_blocks(mut value: Value) -> Value {
    if let Value::Object(fields) = &mut value {
        // The spec itself is required.
        if let Some(spec @ Value::Null) = fields.get_mut("spec") {
            *spec = Value::Object(Map::new());
        }
        fields.retain(|_, value| !value.is_null());
        for (_, value) in fields.iter_mut().filter(|(name, _)| *name != "podOverrides") {
            *value = without_empty_blocks(value.take());
        }
    }
    value
}

fn render_one(cloud: &MesosCloud, options: &Render, yaml: &mut String) -> Result<(), String> {
    let mut reasons = schema::violations(cloud);
    if let Err(broken) = cloud.validate_cel() {
        reasons.extend(broken.iter().map(ToString::to_string));
    }
    if !reasons.is_empty() {
        let name = cloud.metadata.name.as_deref().unwrap_or_default();
        return Err(format!("{name} is invalid: {}", reasons.join("; ")));
    }
    if cloud.metadata.name.is_none() {
        return Err("the MesosCloud has no metadata.name".to_owned());
    }
    // As for the first cloud of a cluster.
    let (host_ports, port_conflict) = assign(cloud, &mut Vec::new(), &Record::new());
    let first = World {
        host_ports,
        port_conflict,
        ..World::default()
    };
    let valid = validate(cloud, &options.cluster_domain, &first);
    if !valid.findings.is_empty() {
        let messages = valid.findings.into_iter().map(|finding| finding.message);
        let mut messages: Vec<_> = messages.collect();
        // The proxies have the same settings.
        messages.dedup();
        return Err(messages.join("; "));
    }
    let settings = Settings {
        operator_image: options.operator_image.clone(),
        cluster_domain: options.cluster_domain.clone(),
        operator_namespace: options.operator_namespace.clone(),
        watched_namespace: None,
        concurrent_updates: 0,
    };
    let mut estate = Estate::default();
    if options.all {
        [estate.zookeeper, estate.masters, estate.marathons] = from_fn(|_| Known::Known(Group::default()));
    }
    let plan = |world: &World| match &cloud.spec.external {
        // Whether the operator may connect to the estate is not known here.
        Some(external) => external::plan(cloud, external, Some(&estate), world, &settings),
        None => plan(cloud, world, &settings, &mut None),
    };
    let (mut world, mut printed) = (World::of_new_cloud(), BTreeSet::new());
    // The members, the slaves and the proxies' configuration follow in a second step, when the Services exist.
    for _ in 0..2 {
        let actions = match plan(&world) {
            Step::Change { actions, .. } => actions,
            other if printed.is_empty() => {
                return Err(format!("this cannot be rendered without a cluster: {other:?}"));
            }
            _ => break,
        };
        for action in actions {
            let Action::Apply(desired) = action else { continue };
            let mut live = desired.content.clone();
            if !printed.insert(format!("{} {}", live["kind"], live["metadata"]["name"])) {
                continue;
            }
            if options.all && live["kind"] == "Service" && live["spec"]["clusterIP"].is_null() {
                live["spec"]["clusterIP"] = format!("192.0.2.{}", world.objects.services.len() + 1).into();
            }
            world
                .objects
                .put(serde_json::from_value(live).map_err(|error| error.to_string())?);
            yaml.push_str("---\n");
            yaml.push_str(&document(&readable(desired)));
        }
    }
    Ok(())
}

/// The object without its owner, which only a cluster knows, and without the annotation that only the operator reads.
fn readable(desired: Desired) -> Value {
    let mut object = desired.content;
    if let Some(metadata) = object["metadata"].as_object_mut() {
        metadata.remove("ownerReferences");
        let annotations = metadata.get_mut("annotations").and_then(Value::as_object_mut);
        if let Some(annotations) = annotations {
            annotations.remove(APPLIED_HASH_ANNOTATION);
            if annotations.is_empty() {
                metadata.remove("annotations");
            }
        }
    }
    object
}

#[cfg(test)]
mod tests {
    use mesoscloud_support::manifests::documents;
    use serde_json::json;

    use super::*;

    fn options(file: PathBuf, all: bool) -> Render {
        Render {
            file,
            all,
            operator_image: DEFAULT_IMAGE.to_owned(),
            cluster_domain: DEFAULT_CLUSTER_DOMAIN.to_owned(),
            operator_namespace: "mesoscloud-system".to_owned(),
        }
    }

    /// The objects of the sample cloud.
    fn sample() -> Vec<Value> {
        let sample = concat!(env!("CARGO_MANIFEST_DIR"), "/../manifests/cluster.yaml");
        documents(&render(&options(sample.into(), false)).unwrap())
    }

    /// Renders a cloud whose spec is this YAML.
    fn rendered(spec: &str, all: bool) -> Result<String, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        let start = "apiVersion: mesoscloud.io/v1alpha1\nkind: MesosCloud\nmetadata: {name: blue}\nspec:";
        std::fs::write(file.path(), format!("{start} {spec}")).unwrap();
        render(&options(file.path().into(), all))
    }

    #[test]
    fn the_sample_has_pods_for_linux_and_its_proxies_leave_a_dead_node_soon() {
        let mut kinds = Vec::new();
        for workload in sample().iter().filter(|it| it["spec"]["template"].is_object()) {
            kinds.push(workload["kind"].as_str().unwrap().to_owned());
            let pod = &workload["spec"]["template"]["spec"];
            assert_eq!(pod["nodeSelector"], json!({"kubernetes.io/os": "linux"}));
            let leaves = |taint: &str| {
                json!({"key": format!("node.kubernetes.io/{taint}"), "operator": "Exists", "effect": "NoExecute",
                    "tolerationSeconds": 5})
            };
            let expected = match workload["kind"].as_str() {
                Some("Deployment") => json!([leaves("unreachable"), leaves("not-ready")]),
                _ => Value::Null,
            };
            assert_eq!(pod["tolerations"], expected, "{}", workload["metadata"]["name"]);
        }
        for (kind, expected) in [("StatefulSet", 3), ("Deployment", 3), ("DaemonSet", 2)] {
            assert_eq!(kinds.iter().filter(|k| *k == kind).count(), expected, "{kind}");
        }
    }

    #[test]
    fn with_a_flag_every_proxy_has_its_configuration() {
        for (more, has_servers) in [
            ("", true),
            (", external: {zookeeper: ['zk.example:2181']}", false),
        ] {
            let spec = format!("{{proxies: {{apps: {{}}}}{more}}}");
            let [usual, all] = [false, true].map(|all| rendered(&spec, all).unwrap());
            for added in ["\nkind: ", "\n  haproxy.cfg:"] {
                assert_eq!(
                    all.matches(added).count(),
                    usual.matches(added).count() + 4,
                    "{added}{more}"
                );
            }
            assert_eq!(all.contains("server master-2 192.0.2."), has_servers);
        }
    }

    /// Mesos and Marathon answer HTTP requests one after another, and some take seconds.
    #[test]
    fn no_program_is_killed_because_it_is_busy() {
        let mut judged = Vec::new();
        for object in sample() {
            let containers = object["spec"]["template"]["spec"]["containers"].as_array();
            for container in containers.into_iter().flatten() {
                let name = container["name"].as_str().unwrap();
                let liveness = &container["livenessProbe"];
                if ["master", "marathon", "slave"].contains(&name) {
                    assert!(
                        liveness.is_object() && liveness["httpGet"].is_null(),
                        "{name}: {liveness}"
                    );
                    judged.push(name.to_owned());
                }
            }
        }
        assert_eq!(judged, ["master", "marathon", "slave", "slave"]);
    }

    #[test]
    fn a_block_without_a_value_has_its_defaults() {
        let rendered = |spec: &str| rendered(spec, false).unwrap();
        let expected = rendered(" {}");
        assert_eq!(rendered("\n  masters:\n  marathon:\n    env:\n"), expected);
        assert_eq!(rendered(""), expected);
    }

    #[test]
    fn what_a_cluster_would_refuse_is_refused() {
        for (spec, expected) in [
            ("zookeeper: {tickTime: 0}", "tickTime: 0 is less than 200"),
            ("slaves: {cpus: 5000}", "spec.slaves.cpus: 5000 is more than 4096"),
            ("masters: {image: ''}", "image has fewer than 1 character"),
            (
                "slaves: {containerizers: []}",
                "containerizers has fewer than 1 item",
            ),
            ("slaves: {attributes: {rack: 'a b'}}", "rack must match"),
            ("marathon: {env: [{name: A}, {name: A}]}", "env[1]: another item"),
            ("masters: {replicas: 2}", "masters.replicas must be odd"),
            (
                "masters: {podOverrides: {sepc: {}}}",
                "sepc is not a Kubernetes field",
            ),
            (
                "proxies: {podOverrides: {sepc: {}}}",
                "sepc is not a Kubernetes field",
            ),
        ] {
            let error = rendered(&format!("{{{spec}}}"), false).unwrap_err();
            assert_eq!(error.matches(expected).count(), 1, "{spec}: {error}");
        }
    }
}
