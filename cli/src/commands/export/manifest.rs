//! The objects that `export` prints.

use mesoscloud_common::app::ports::Port;
use mesoscloud_common::cloud::names::MANAGER;
use mesoscloud_crds::app::{AppService, DeletionPolicy, Drift};
use mesoscloud_marathon_api::ports::PortFields;
use serde_json::{Value, json};

use crate::install::manifests::NAMESPACE;
use crate::marathon::apps::App;
use crate::marathon::secrets::Secret;

/// Allows the operator, in its default namespace, to read a Secret. Each Secret has its own Role, so that exporting other apps later does
/// not revoke it.
pub fn access(secret: &Secret) -> [Value; 2] {
    let name = &secret.name;
    let api = "rbac.authorization.k8s.io";
    let rule = json!({"apiGroups": [""], "resources": ["secrets"], "resourceNames": [name], "verbs": ["list", "watch"]});
    let operator = json!({"kind": "ServiceAccount", "name": MANAGER, "namespace": NAMESPACE});
    [
        json!({"apiVersion": format!("{api}/v1"), "kind": "Role", "metadata": {"name": name}, "rules": [rule]}),
        json!({
            "apiVersion": format!("{api}/v1"), "kind": "RoleBinding", "metadata": {"name": name},
            "roleRef": {"apiGroup": api, "kind": "Role", "name": name}, "subjects": [operator],
        }),
    ]
}

/// The MarathonApp of an app. If one exists, its other settings are kept.
pub fn manifest(app: &App, definition: Value, secret: Option<&Secret>, name: &str, cloud: &str) -> Value {
    let ports = Port::all(&PortFields::of(&definition));
    let has_tcp_port = ports.iter().any(|port| port.protocols.contains(&"TCP"));
    let mut spec = json!({"cloudRef": {"name": cloud}, "app": definition});
    let declared = app.declared.as_ref().map(|declared| &declared.spec);
    let sources = declared.map_or(&[][..], |declared| &declared.config_from).iter();
    let mut sources: Vec<_> = sources.map(|source| json!(source)).collect();
    // The app's own variables take precedence, and so does the last source.
    let own = secret.map(|secret| json!(secret.source()));
    sources.extend(own.filter(|own| !sources.contains(own)));
    if !sources.is_empty() {
        spec["configFrom"] = json!(sources);
    }
    match declared.map_or(has_tcp_port.then(AppService::default), |declared| {
        declared.service
    }) {
        Some(service) if service == AppService::default() => spec["service"] = json!({}),
        Some(service) => spec["service"] = json!(service),
        None => {}
    }
    if let Some(declared) = declared {
        if declared.deletion_policy != DeletionPolicy::default() {
            spec["deletionPolicy"] = json!(declared.deletion_policy);
        }
        if declared.drift != Drift::default() {
            spec["drift"] = json!(declared.drift);
        }
    }
    json!({"apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": name}, "spec": spec})
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::marathon::definition::definition;

    #[test]
    fn values_of_a_secret_are_not_exported() {
        let declared = json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": "web"},
            "spec": {
                "cloudRef": {"name": "blue"}, "configFrom": [{"secretRef": {"name": "db"}}], "drift": "Report",
                "app": {"id": "/web", "env": {"LEVEL": "info"}},
            },
        });
        let shown = json!({"id": "/web", "env": {"LEVEL": "debug", "PASSWORD": "sesame"}});
        let secret = Secret {
            name: "web-env".to_owned(),
            entries: [].into(),
        };
        let declared = serde_json::from_value(declared).unwrap();
        let app = App { shown, declared };
        let expected = json!({
            "cloudRef": {"name": "blue"}, "drift": "Report", "app": {"id": "/web", "env": {"LEVEL": "debug"}},
            "configFrom": [{"secretRef": {"name": "db"}}, {"secretRef": {"name": "web-env"}}],
        });
        let manifest = manifest(&app, definition(&app), Some(&secret), "web", "blue");
        assert_eq!(manifest["spec"], expected);
    }
}
