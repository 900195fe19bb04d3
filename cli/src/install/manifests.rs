//! The operator's own objects, as the chart of this release renders them. The binary contains them.

use anyhow::{Context as _, Result};
use kube::api::{ApiResource, DynamicObject};
use kube::core::GroupVersionKind;
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::yaml::documents;
use serde_json::json;

/// For the clouds of all namespaces.
const EVERYWHERE: &str = include_str!("../../../manifests/operator/operator.yaml");
/// For the clouds of one namespace.
const IN_NAMESPACE: &str = include_str!("../../../manifests/operator-in-namespace/operator.yaml");
/// The namespace that the second has in place of the chosen one.
const WATCHED: &str = "mesoscloud";

/// Namespace of the operator.
pub const NAMESPACE: &str = "mesoscloud-system";
/// Name of its Deployment.
pub const NAME: &str = "mesoscloud-operator";
/// Selects its own objects, of whatever release.
pub const SELECTOR: &str = "app.kubernetes.io/part-of=mesoscloud-operator";

/// The same as that of `kubectl apply --server-side`, so that what it applied from an earlier release goes with a later one.
pub const FIELD_MANAGER: &str = "kubectl";

/// What is installed: first the namespace and the definitions, then what needs them.
pub fn objects(image: &str, watched: Option<&str>) -> Result<Vec<DynamicObject>> {
    let mut objects = vec![
        serde_json::from_value(json!(mesoscloud_crds::definition()))?,
        serde_json::from_value(json!(mesoscloud_crds::app_definition()))?,
    ];
    for mut object in read(watched.map_or(EVERYWHERE, |_| IN_NAMESPACE))? {
        if let Some(watched) = watched.filter(|_| object.namespace().as_deref() == Some(WATCHED)) {
            object.metadata.namespace = Some(watched.to_owned());
        }
        if kind(&object) == "Deployment" {
            let container = &mut object.data["spec"]["template"]["spec"]["containers"][0];
            container["image"] = image.into();
            for variable in container["env"].as_array_mut().into_iter().flatten() {
                if variable["name"] == "MESOSCLOUD_WATCH_NAMESPACE" {
                    variable["value"] = watched.unwrap_or_default().into();
                }
            }
        }
        objects.push(object);
    }
    objects.sort_by_key(|object| kind(object) != "Namespace");
    Ok(objects)
}

/// What any way of installing it creates, without the definitions.
pub fn all_objects() -> Result<Vec<DynamicObject>> {
    Ok([read(EVERYWHERE)?, read(IN_NAMESPACE)?].concat())
}

fn read(manifest: &str) -> Result<Vec<DynamicObject>> {
    Ok(serde_json::from_value(documents(manifest)?.into())?)
}

pub fn kind(object: &DynamicObject) -> &str {
    object.types.as_ref().map_or("", |types| &types.kind)
}

/// The API for objects of this kind.
pub fn resource(object: &DynamicObject) -> Result<ApiResource> {
    let types = object.types.as_ref().context("an object has no kind")?;
    Ok(ApiResource::from_gvk(&GroupVersionKind::try_from(types)?))
}

/// The API for this object, in its namespace.
pub fn api(client: &Client, object: &DynamicObject) -> Result<Api<DynamicObject>> {
    let resource = resource(object)?;
    Ok(match object.namespace() {
        Some(namespace) => Api::namespaced_with(client.clone(), &namespace, &resource),
        None => Api::all_with(client.clone(), &resource),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::json::items;

    fn names(objects: &[DynamicObject], namespace: Option<&str>) -> Vec<String> {
        let there = objects
            .iter()
            .filter(|object| object.namespace().as_deref() == namespace);
        there
            .map(|object| format!("{} {}", kind(object), object.name_any()))
            .collect()
    }

    #[test]
    fn the_image_and_the_watched_namespace_are_filled_in() {
        let everywhere = objects("registry.example/operator:1", None).unwrap();
        assert_eq!(kind(&everywhere[0]), "Namespace");
        assert!(names(&everywhere, None).contains(&"ClusterRoleBinding mesoscloud-operator".to_owned()));
        let watching = objects("registry.example/operator:1", Some("estate: 1")).unwrap();
        assert!(!names(&watching, None).contains(&"ClusterRoleBinding mesoscloud-operator".to_owned()));
        let binding = ["RoleBinding mesoscloud-operator"];
        assert_eq!(names(&watching, Some("estate: 1")), binding);
        assert_eq!(names(&watching, Some(WATCHED)), [""; 0]);

        let deployment = watching.iter().find(|object| kind(object) == "Deployment");
        let container = &deployment.unwrap().data["spec"]["template"]["spec"]["containers"][0];
        assert_eq!(container["image"], "registry.example/operator:1");
        let watched = json!({"name": "MESOSCLOUD_WATCH_NAMESPACE", "value": "estate: 1"});
        assert!(
            items(&container["env"]).any(|variable| *variable == watched),
            "{container}"
        );
    }
}
