//! Exports the apps of a Marathon as MarathonApps.

use anyhow::{Context as _, Result, ensure};
use clap::Args;
use kube::ResourceExt as _;
use mesoscloud_common::app::ports::PortFields;
use mesoscloud_common::cloud::names::MANAGER;
use mesoscloud_crds::app::{AppService, DeletionPolicy, Drift};
use serde_json::{Value, json};

use crate::cluster::cloud::{Cloud, Selection};
use crate::install::manifests::NAMESPACE;
use crate::marathon::apps::{App, apps_of, pods_of, taken_names};
use crate::marathon::definition::definition;
use crate::marathon::downgrade::{restrict, unify_network};
use crate::marathon::names::Names;
use crate::marathon::schema::is_pod;
use crate::marathon::secrets::{Secrets, secret_name, unify_variables, warning};
use crate::marathon::source::{Source, list_others};
use crate::output::json::{is_empty, remove_null};
use crate::output::text::escaped;
use crate::output::yaml::{comment, document};

/// Options of `export`.
#[derive(Debug, Args)]
pub struct Export {
    #[command(flatten)]
    source: Source,
    #[command(flatten)]
    secrets: Secrets,
}

/// Most Secrets that the apps of a cloud may use. Beyond that, variables stay in the apps, with a warning.
const MOST_SECRETS: usize = 300;

impl Export {
    /// Prints the Secrets and then the MarathonApps, as YAML documents; nothing, if one of the named apps does not exist.
    pub async fn run(&self, selection: &Selection) -> Result<()> {
        let is_own = self.source.is_cloud();
        let (cloud, mut apps, taken) = if is_own {
            let cloud = Cloud::find(&selection.client().await?, selection).await?;
            let (apps, taken) = (apps_of(&cloud).await?, taken_names(&cloud).await?);
            let advice = "there are no MarathonApps for these, so keep what Marathon shows at /v2/pods";
            let pods = pods_of(&cloud).await?;
            self.list_pods(pods.iter().map(|pod| pod.id.as_str()), advice);
            (cloud.object.name_any(), apps, taken)
        } else {
            let cloud = selection.cloud.clone();
            let cloud = cloud.context("name the cloud that will run the apps with --cloud")?;
            let all = self.source.apps(selection).await?;
            let (pods, apps): (Vec<_>, Vec<_>) = all.into_iter().partition(|app| is_pod(&app.shown));
            let advice = "Marathon 1.1 does not support these: write an app for each of its containers, or use kubectl mesos convert";
            self.list_pods(pods.iter().map(App::id), advice);
            (cloud, apps, Vec::new())
        };
        let unknown = self.source.unknown(apps.iter());
        ensure!(unknown.is_empty(), "{}", unknown.join("\n"));
        let mut names = Names::new(&apps, taken);
        let (mut printed, mut secrets, mut remarked) = (String::new(), Vec::new(), 0);
        for app in &mut apps {
            let name = names.of(app);
            if !self.source.has(app) {
                continue;
            }
            // The cloud's own Marathon accepts its own format.
            let (mut definition, remarks) = if is_own {
                (definition(app), Vec::new())
            } else {
                unify_network(&mut app.shown);
                let mut definition = definition(app);
                let remarks = restrict(&mut definition);
                unify_variables(&mut definition);
                (definition, remarks)
            };
            let is_room = secrets.len() < MOST_SECRETS;
            let read = app.declared.as_ref().map(|declared| &declared.spec.config_from);
            let secret_name = secret_name(&name, read.map_or(&[], Vec::as_slice));
            let take = || self.secrets.take(&mut definition, &secret_name);
            let secret = is_room.then(take).flatten();
            remove_empty(&mut definition);
            if let Some(warning) = warning(&definition) {
                eprintln!("{}", escaped(&format!("{}: {warning}", app.id())));
            }
            remarked += remarks.len();
            for remark in remarks {
                printed += &comment(&format!("{}: {remark}", app.id()));
            }
            printed += &document(&manifest(app, definition, secret.as_ref(), &name, &cloud));
            secrets.extend(secret);
        }
        let access: Vec<_> = secrets.iter().flat_map(access).collect();
        secrets.extend(access);
        self.secrets.write(&secrets)?;
        print!("{printed}");
        if remarked > 0 {
            eprintln!(
                "Marathon 1.1 does not support everything that these apps use: see the comments in the output"
            );
        }
        Ok(())
    }
}

impl Export {
    /// Lists the pods on standard error, which are left out. Users who name certain apps know that there are others.
    fn list_pods<'a>(&self, ids: impl Iterator<Item = &'a str>, advice: &str) {
        if self.source.has_all() {
            let pods: Vec<_> = ids.map(|id| format!("{id} is a pod: {advice}")).collect();
            list_others(&pods);
        }
    }
}

/// Allows the operator, in its default namespace, to read a Secret. Each Secret has its own Role, so that exporting other apps later does
/// not revoke it.
fn access(secret: &Value) -> [Value; 2] {
    let name = &secret["metadata"]["name"];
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
fn manifest(app: &App, definition: Value, secret: Option<&Value>, name: &str, cloud: &str) -> Value {
    let ports = PortFields::of(&definition).ports();
    let has_tcp_port = ports.iter().any(|port| port.protocols.contains(&"TCP"));
    let mut spec = json!({"cloudRef": {"name": cloud}, "app": definition});
    let declared = app.declared.as_ref().map(|declared| &declared.spec);
    let sources = declared.map_or(&[][..], |declared| &declared.config_from).iter();
    let mut sources: Vec<_> = sources.map(|source| json!(source)).collect();
    // The app's own variables take precedence, and so does the last source.
    let own = secret.map(|secret| json!({"secretRef": {"name": secret["metadata"]["name"]}}));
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

/// Removes empty fields, except `ports`: an empty list means no ports, a missing one means a default port.
fn remove_empty(app: &mut Value) {
    remove_null(app);
    if let Value::Object(fields) = app {
        fields.retain(|field, value| field == "ports" || !is_empty(value));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
        let secret = json!({"metadata": {"name": "web-env"}});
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
