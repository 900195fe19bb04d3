//! What else is in the operator's namespace, which goes with the namespace.

use anyhow::Result;
use kube::api::{DynamicObject, ListParams, ObjectMeta};
use kube::discovery::{ApiGroup, Discovery, Scope, verbs};
use kube::{Api, Client, Error};

use super::error::api_error;
use super::manifests::{NAME, NAMESPACE};

/// Name of the operator's record of ports. Without it, the next operator learns them from the clouds.
const HOST_PORTS: &str = "mesoscloud-host-ports";
/// Kinds of which people make no objects. The last comes from a server beside Kubernetes', which may not answer.
const AUTOMATIC: [&str; 3] = ["Event", "Endpoints", "PodMetrics"];

/// Everything in the operator's namespace that somebody has put there, as kind and name.
pub async fn others(client: &Client) -> Result<Vec<String>> {
    let discovery = Discovery::new(client.clone()).run_aggregated().await;
    let discovery = discovery.map_err(api_error)?;
    let mut others = Vec::new();
    for (resource, capabilities) in discovery.groups().flat_map(ApiGroup::recommended_resources) {
        let is_here = capabilities.scope == Scope::Namespaced && capabilities.supports_operation(verbs::LIST);
        if !is_here || AUTOMATIC.contains(&resource.kind.as_str()) {
            continue;
        }
        let objects = Api::<DynamicObject>::namespaced_with(client.clone(), NAMESPACE, &resource);
        let listed = match objects.list_metadata(&ListParams::default()).await {
            // The definition has been deleted meanwhile.
            Err(Error::Api(status)) if status.code == 404 => continue,
            listed => listed.map_err(api_error)?,
        };
        let of_somebody = listed.items.iter().map(|object| &object.metadata);
        let of_somebody = of_somebody.filter(|metadata| !is_automatic(&resource.kind, metadata));
        others.extend(of_somebody.filter_map(|metadata| {
            let name = metadata.name.as_deref()?;
            Some(format!("{} {name}", resource.kind))
        }));
    }
    Ok(others)
}

/// Whether Kubernetes, OpenShift or the operator makes this object by itself.
fn is_automatic(kind: &str, metadata: &ObjectMeta) -> bool {
    let name = metadata.name.as_deref().unwrap_or_default();
    let has_owner = metadata
        .owner_references
        .as_ref()
        .is_some_and(|owners| !owners.is_empty());
    let mut annotations = metadata.annotations.iter().flatten();
    has_owner
        || metadata.deletion_timestamp.is_some()
        || match kind {
            "Lease" => name == NAME,
            "ConfigMap" => ["kube-root-ca.crt", "openshift-service-ca.crt", HOST_PORTS].contains(&name),
            "ServiceAccount" => ["default", "builder", "deployer"].contains(&name),
            "RoleBinding" => name.starts_with("system:"),
            // The token of a ServiceAccount.
            "Secret" => annotations.any(|(name, _)| name.ends_with("/service-account.name")),
            _ => false,
        }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_what_somebody_has_made_counts() {
        let owned = json!({"name": "a", "ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "a", "uid": "1"}]});
        let token = json!({"name": "a", "annotations": {"kubernetes.io/service-account.name": "default"}});
        let named = |name: &str| json!({"name": name});
        for (kind, metadata, expected) in [
            ("Pod", owned, true),
            ("Pod", named("a"), false),
            ("Secret", token, true),
            ("Secret", named("a"), false),
            ("ConfigMap", named("kube-root-ca.crt"), true),
            ("ConfigMap", named(HOST_PORTS), true),
            ("ConfigMap", named(NAME), false),
            ("Lease", named(NAME), true),
            ("MesosCloud", named("a"), false),
        ] {
            let read = serde_json::from_value::<ObjectMeta>(Value::clone(&metadata)).unwrap();
            assert_eq!(is_automatic(kind, &read), expected, "{kind} {metadata}");
        }
    }
}
