//! Exports the apps of a Marathon as MarathonApps.

use anyhow::{Context as _, Result, ensure};
use clap::Args;
use kube::ResourceExt as _;
use mesoscloud_common::app::ports::PortFields;
use mesoscloud_crds::app::{AppService, DeletionPolicy, Drift};
use serde_json::{Value, json};

use crate::apps::{App, Names, apps_of, pods_of, taken_names};
use crate::cloud::{Cloud, Selection};
use crate::json::{is_empty, items, remove_null};
use crate::newer::{restrict, unify_network};
use crate::schema::is_pod;
use crate::secrets::{Secrets, secret_name, unify_variables, warning};
use crate::source::{Source, list_others};
use crate::text::escaped;
use crate::yaml::{comment, document};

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
/// Fields that Marathon computes, and does not accept from clients.
const COMPUTED: [&str; 12] = [
    "version",
    "versionInfo",
    "tasks",
    "tasksStaged",
    "tasksRunning",
    "tasksHealthy",
    "tasksUnhealthy",
    "taskStats",
    "deployments",
    "lastTaskFailure",
    "readinessCheckResults",
    "storeUrls",
];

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
    let operator =
        json!({"kind": "ServiceAccount", "name": "mesoscloud-operator", "namespace": "mesoscloud-system"});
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

/// An app as a person would write it, without defaults, and without variables that come from ConfigMaps and Secrets.
pub fn definition(app: &App) -> Value {
    let mut definition = without_computed(&app.shown);
    let declared = app.declared.as_ref().map(|declared| &declared.spec);
    if let Some(declared) = declared.filter(|declared| !declared.config_from.is_empty()) {
        let own = declared.app.get("env").and_then(Value::as_object);
        if let Some(Value::Object(env)) = definition.get_mut("env") {
            env.retain(|name, _| own.is_some_and(|own| own.contains_key(name)));
        }
    }
    definition
}

/// An app without what Marathon has computed and what is its default (Marathon 1.1.1, Formats.scala and AppDefinition.scala; what 1.11.24
/// shows).
fn without_computed(shown: &Value) -> Value {
    let unreachable =
        |inactive, expunge| json!({"inactiveAfterSeconds": inactive, "expungeAfterSeconds": expunge});
    let upgrade = json!({"minimumHealthCapacity": 1, "maximumOverCapacity": 1});
    let is_newer = !shown["networks"].is_null();
    let defaults = [
        // The image's own program runs.
        ("cmd", json!("")),
        ("cpus", json!(1)),
        ("mem", json!(128)),
        ("disk", json!(0)),
        ("executor", json!("")),
        ("requirePorts", json!(false)),
        ("backoffSeconds", json!(1)),
        ("backoffFactor", json!(1.15)),
        ("maxLaunchDelaySeconds", json!(if is_newer { 300 } else { 3600 })),
        ("upgradeStrategy", upgrade),
        ("gpus", json!(0)),
        ("killSelection", json!("YOUNGEST_FIRST")),
        ("networks", json!([{"mode": "host"}])),
        ("role", json!("*")),
        ("tty", json!(false)),
        ("unreachableStrategy", unreachable(0, 0)),
        ("unreachableStrategy", unreachable(300, 600)),
        ("unreachableStrategy", unreachable(900, 604_800)),
    ];
    let mut app = shown.clone();
    remove_null(&mut app);
    // Up to three fields describe the ports. Without any of them the app would get one port.
    let container = &shown["container"];
    // On the node's network, which is Mesos' default, ports are not mapped.
    let is_apart = container["docker"]["network"]
        .as_str()
        .is_some_and(|network| network != "HOST");
    let is_mapped =
        !is_empty(&container["portMappings"]) || is_apart && !is_empty(&container["docker"]["portMappings"]);
    // Newer versions name an unnamed port `default`, but treat that like any other name.
    let is_named = |port: &Value| {
        port["name"]
            .as_str()
            .is_some_and(|name| is_newer || name != "default")
    };
    let is_tcp = |port: &Value| port["protocol"].as_str().is_none_or(|protocol| protocol == "tcp");
    let says_more = |port: &Value| !is_tcp(port) || is_named(port) || !is_empty(&port["labels"]);
    let says_more = items(&shown["portDefinitions"]).any(says_more);
    if shown["portDefinitions"].is_array() && !says_more && shown["ports"].is_null() {
        let ports = items(&shown["portDefinitions"]).map(|port| port["port"].as_u64().unwrap_or_default());
        app["ports"] = ports.collect();
    }
    let is_needed = |field: &str, value: &Value| match field {
        "ports" | "portDefinitions" if is_mapped => false,
        "ports" => !says_more,
        "portDefinitions" => says_more,
        "uris" if !is_empty(&shown["fetch"]) => false,
        field if COMPUTED.contains(&field) => false,
        _ => !is_empty(value),
    };
    if let Value::Object(fields) = &mut app {
        fields.retain(|field, value| {
            let mut defaults = defaults.iter().filter(|(name, _)| name == field);
            is_needed(field, value) && !defaults.any(|(_, default)| is_same(default, value))
        });
    }
    app
}

/// Removes empty fields, except `ports`: an empty list means no ports, a missing one means a default port.
fn remove_empty(app: &mut Value) {
    remove_null(app);
    if let Value::Object(fields) = app {
        fields.retain(|field, value| field == "ports" || !is_empty(value));
    }
}

/// Whether two values are equal, as 1 and 1.0 are.
fn is_same(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => a.as_f64() == b.as_f64(),
        (Value::Object(a), Value::Object(b)) => {
            let is_in_b = |(field, a): (&String, &Value)| b.get(field).is_some_and(|b| is_same(a, b));
            a.len() == b.len() && a.iter().all(is_in_b)
        }
        _ => a == b,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_and_computed_fields_are_left_out() {
        let shown = json!({
            "id": "/shop/web", "cmd": "run", "args": null, "user": null, "env": {}, "instances": 2, "cpus": 1.0, "mem": 64.0,
            "disk": 0.0, "executor": "", "constraints": [], "uris": ["http://x"], "fetch": [{"uri": "http://x", "extract": true}],
            "storeUrls": [], "ports": [10001], "portDefinitions": [{"port": 10001, "protocol": "tcp", "labels": {}}],
            "requirePorts": false, "backoffSeconds": 1, "backoffFactor": 1.15, "maxLaunchDelaySeconds": 3600, "container": null,
            "healthChecks": [], "readinessChecks": [], "dependencies": [], "labels": {}, "acceptedResourceRoles": null,
            "upgradeStrategy": {"minimumHealthCapacity": 1.0, "maximumOverCapacity": 1.0}, "ipAddress": null, "residency": null,
            "version": "2016-05-01T10:00:00.000Z", "versionInfo": {}, "tasksStaged": 0, "tasksRunning": 2, "tasksHealthy": 0,
            "tasksUnhealthy": 0, "deployments": [],
        });
        let expected = json!({
            "id": "/shop/web", "cmd": "run", "instances": 2, "mem": 64.0, "fetch": [{"uri": "http://x", "extract": true}],
            "ports": [10001],
        });
        assert_eq!(without_computed(&shown), expected);
        let newer = json!({
            "id": "/web", "gpus": 0, "killSelection": "YOUNGEST_FIRST", "role": "*", "networks": [{"mode": "host"}],
            "unreachableStrategy": {"inactiveAfterSeconds": 0, "expungeAfterSeconds": 0},
        });
        assert_eq!(without_computed(&newer), json!({"id": "/web"}));
    }

    /// What the original Marathons have answered about the same app.
    #[test]
    fn a_recorded_app_is_exported_as_it_was_defined() {
        let ports = json!([{"name": "default", "port": 10000, "protocol": "tcp"}]);
        for (recorded, ports) in [
            (
                include_str!("../../operator/src/apps/recorded/1.1.1.json"),
                json!({"ports": [10000]}),
            ),
            (
                include_str!("../../operator/src/apps/recorded/1.11.24.json"),
                json!({"portDefinitions": ports}),
            ),
        ] {
            let recorded: Value = serde_json::from_str(recorded).unwrap();
            let exported = without_computed(&recorded["GET /v2/apps"][1]["apps"][0]);
            let mut expected =
                json!({"id": "/t", "cmd": "sleep 1000", "instances": 1, "cpus": 0.1, "mem": 32});
            expected
                .as_object_mut()
                .unwrap()
                .extend(ports.as_object().unwrap().clone());
            assert!(is_same(&exported, &expected), "{exported}");
        }
    }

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

    #[test]
    fn ports_are_exported_once() {
        let plain = json!([{"port": 1, "protocol": "tcp", "labels": {}}]);
        let named = json!([{"port": 1, "protocol": "udp", "labels": {}}]);
        let default = json!([{"port": 1, "protocol": "tcp", "name": "default"}]);
        let app = |ports: Value, definitions: &Value, docker: Value| {
            let mut app =
                json!({"ports": ports, "portDefinitions": definitions, "container": {"docker": docker}});
            remove_null(&mut app);
            app
        };
        let mapped = |network: &str| json!({"network": network, "portMappings": [{"containerPort": 80}]});
        let none = json!(null);
        let both = |ports: Value, definitions: &Value| app(ports, definitions, json!({"image": "web:1"}));
        let table = [
            (both(json!([]), &json!([])), both(json!([]), &none)),
            (both(json!([1]), &plain), both(json!([1]), &none)),
            (both(json!([1]), &named), both(json!(null), &named)),
            (both(json!(null), &default), both(json!([1]), &none)),
            (both(json!(null), &json!([])), both(json!([]), &none)),
            (
                app(json!([1]), &plain, mapped("BRIDGE")),
                app(json!(null), &none, mapped("BRIDGE")),
            ),
            (
                app(json!([1]), &none, mapped("HOST")),
                app(json!([1]), &none, mapped("HOST")),
            ),
        ];
        for (shown, expected) in table {
            assert_eq!(without_computed(&shown), expected, "{shown}");
        }
        let uris = json!({"uris": ["x"]});
        assert_eq!(without_computed(&uris), uris);
    }
}
