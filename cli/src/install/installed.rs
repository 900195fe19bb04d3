//! What an installed operator has that an upgrade must not lose.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{DynamicObject, Patch, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};

use super::clouds::{clouds, count, names};
use super::error::api_error;
use super::manifests::{NAME, NAMESPACE, kind};
use crate::output::json::{fields, items};

const WATCHED: &str = "MESOSCLOUD_WATCH_NAMESPACE";
const NETWORKS: &str = "MESOSCLOUD_EXTERNAL_NETWORKS";

/// The installed operator.
pub struct Installed {
    deployment: Value,
}

impl From<&Deployment> for Installed {
    fn from(deployment: &Deployment) -> Self {
        let deployment = json!(deployment);
        Self { deployment }
    }
}

impl Installed {
    /// Finds it.
    pub async fn find(client: &Client) -> Result<Option<Self>> {
        let found = deployments(client).get_opt(NAME).await.map_err(api_error)?;
        Ok(found.as_ref().map(Self::from))
    }

    /// Its image.
    pub fn image(&self) -> &str {
        let container = &self.deployment["spec"]["template"]["spec"]["containers"][0];
        container["image"].as_str().unwrap_or_default()
    }

    /// The only namespace whose clouds it looks after, if it does not look after all.
    pub fn watched(&self) -> Option<&str> {
        self.variable(WATCHED).filter(|name| !name.is_empty())
    }

    /// The value of a variable, which is empty if the variable has none.
    fn variable(&self, name: &str) -> Option<&str> {
        let container = &self.deployment["spec"]["template"]["spec"]["containers"][0];
        let variable = items(&container["env"]).find(|variable| variable["name"] == name)?;
        Some(variable["value"].as_str().unwrap_or_default())
    }

    /// Makes sure that no cloud loses its operator when this one looks after another namespace.
    pub async fn keeps_clouds(&self, client: &Client, watched: &str) -> Result<()> {
        let mut left = clouds(client).await?;
        left.retain(|cloud| {
            let namespace = cloud.namespace();
            namespace.as_deref() != Some(watched)
                && self
                    .watched()
                    .is_none_or(|name| namespace.as_deref() == Some(name))
        });
        ensure!(
            left.is_empty(),
            "this would leave {} without an operator, because the operator manages either one namespace or all of them: {}. If you want \
             that, run `kubectl mesos uninstall` first",
            count(left.len()),
            names(&left)
        );
        Ok(())
    }

    /// Takes over what was set with `kubectl scale` and `kubectl set env`.
    pub fn keep_settings(&self, objects: &mut [DynamicObject]) {
        let replicas = &self.deployment["spec"]["replicas"];
        let networks = self.variable(NETWORKS).filter(|value| !value.is_empty());
        for object in objects.iter_mut().filter(|object| kind(object) == "Deployment") {
            let spec = &mut object.data["spec"];
            // An operator that was stopped is to run.
            if *replicas != 0 {
                spec["replicas"] = replicas.clone();
            }
            let variables = &mut spec["template"]["spec"]["containers"][0]["env"];
            if let (Some(value), Some(variables)) = (networks, variables.as_array_mut()) {
                variables.push(json!({"name": NETWORKS, "value": value}));
            }
        }
    }
}

/// Removes the empty variable that `kubectl apply` has left from release 0.1.0: it would hide the value in the ConfigMap.
pub async fn remove_empty_setting(client: &Client) -> Result<()> {
    let installed = Installed::find(client).await?;
    if installed.is_some_and(|installed| installed.variable(NETWORKS) == Some("")) {
        let variable = json!({"name": NETWORKS, "$patch": "delete"});
        let container = json!({"name": "operator", "env": [variable]});
        let patch = json!({"spec": {"template": {"spec": {"containers": [container]}}}});
        let patch = Patch::Strategic(patch);
        let patched = deployments(client)
            .patch(NAME, &PatchParams::default(), &patch)
            .await;
        patched.map_err(api_error)?;
    }
    Ok(())
}

fn deployments(client: &Client) -> Api<Deployment> {
    Api::namespaced(client.clone(), NAMESPACE)
}

/// Makes sure that the installed definitions have no field that these lack: the API server would delete it from every object.
pub async fn no_newer_definition(client: &Client) -> Result<()> {
    let definitions = Api::<CustomResourceDefinition>::all(client.clone());
    for ours in [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()] {
        let installed = definitions.get_opt(&ours.name_any()).await.map_err(api_error)?;
        let lost = lost_fields(&json!(installed), &json!(ours));
        ensure!(
            lost.is_empty(),
            "a newer release is installed, and this one would delete fields of every {}: {}. Use the newer release of this program",
            ours.spec.names.kind,
            lost.join(", ")
        );
    }
    Ok(())
}

/// The fields of a spec that one definition has and another lacks.
pub fn lost_fields(installed: &Value, ours: &Value) -> Vec<String> {
    let all = |definition: &Value| {
        let mut found = BTreeSet::new();
        for version in items(&definition["spec"]["versions"]) {
            let spec = &version["schema"]["openAPIV3Schema"]["properties"]["spec"];
            add_fields(spec, "spec", &mut found);
        }
        found
    };
    all(installed).difference(&all(ours)).cloned().collect()
}

fn add_fields(schema: &Value, path: &str, found: &mut BTreeSet<String>) {
    for (name, field) in fields(&schema["properties"]) {
        let path = format!("{path}.{name}");
        add_fields(field, &path, found);
        found.insert(path);
    }
    for inner in ["items", "additionalProperties"] {
        if let Some(inner) = schema.get(inner) {
            add_fields(inner, path, found);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_found_at_any_depth() {
        let definition = |spec: Value| json!({"spec": {"versions": [{"schema": {"openAPIV3Schema": {"properties": {"spec": spec}}}}]}});
        let leaf = json!({"type": "string"});
        let inner = json!({"properties": {"a": leaf, "b": leaf}});
        let newer = json!({"properties": {"list": {"items": inner}, "map": {"additionalProperties": inner}, "x": leaf}});
        let older = json!({"properties": {"list": {"items": inner}, "map": {"additionalProperties": {"properties": {"a": leaf}}}}});
        let (newer, older) = (definition(newer), definition(older));
        assert_eq!(lost_fields(&newer, &older), ["spec.map.b", "spec.x"]);
        assert_eq!(lost_fields(&older, &newer), [""; 0]);
        assert_eq!(lost_fields(&Value::Null, &newer), [""; 0]);
    }
}
