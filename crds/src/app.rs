//! The `MarathonApp` custom resource: an app that a cloud's Marathon keeps running.

use k8s_openapi::api::core::v1::EnvFromSource;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::status::is_ready;

/// The app, and the cloud that runs it.
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[expect(clippy::duplicated_attributes, reason = "each column has a type")]
#[kube(
    group = "mesoscloud.io",
    version = "v1alpha1",
    kind = "MarathonApp",
    doc = "An app that a cloud's Marathon keeps running. The operator creates the app in Marathon, keeps it in sync with this object, and \
           deletes it with this object.",
    plural = "marathonapps",
    shortname = "mapp",
    category = "mesos",
    namespaced,
    status = "MarathonAppStatus",
    derive = "PartialEq",
    scale(
        spec_replicas_path = ".spec.app.instances",
        status_replicas_path = ".status.instances",
        label_selector_path = ".status.selector"
    ),
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status"
    ),
    printcolumn(
        name = "Reason",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].reason"
    ),
    printcolumn(name = "App", type_ = "string", json_path = ".spec.app.id"),
    printcolumn(name = "Instances", type_ = "string", json_path = ".status.summary"),
    printcolumn(name = "Address", type_ = "string", json_path = ".status.address"),
    printcolumn(
        name = "Cloud",
        type_ = "string",
        json_path = ".spec.cloudRef.name",
        priority = 1
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
pub struct MarathonAppSpec {
    /// The cloud whose Marathon runs the app (immutable).
    #[x_kube(validation = Rule::new("self.name == oldSelf.name")
        .message("cloudRef cannot change: delete the MarathonApp and create one for the other cloud"))]
    pub cloud_ref: CloudRef,
    /// The app, in the format of Marathon's `POST /v2/apps`. `null` counts as left out. A field that you remove gets Marathon's
    /// default again. But with Marathon up to 1.3, `cmd`, `args`, `user`, `container`, `ports`, `upgradeStrategy`,
    /// `acceptedResourceRoles`, `ipAddress` and `residency` keep their last value.
    #[schemars(schema_with = "app")]
    #[x_kube(
        validation = Rule::new("self.id == oldSelf.id")
            .message("app.id cannot change: for Marathon a new id is a new app, so create another MarathonApp"),
        validation = Rule::new("!self.id.matches('/(tasks|versions|restart)$')")
            .message("app.id cannot end with /tasks, /versions or /restart: these paths are reserved in Marathon's API"),
        validation = Rule::new("has(self.cmd) || has(self.args) || has(self.container) || !(has(self.apps) || has(self.groups))")
            .message("this is a group: write a MarathonApp for each of its apps, as kubectl mesos export --from FILE does"),
        validation = Rule::new("has(self.cmd) || has(self.args) || has(self.container) || !has(self.containers)")
            .message("MarathonApps cannot be pods: write a MarathonApp for each of its containers")
    )]
    pub app: Map<String, Value>,
    /// ConfigMaps and Secrets whose entries become variables of the app, as in a pod's `envFrom`. `app.env` takes precedence over
    /// them, and a later source over an earlier one. When one changes, Marathon replaces the tasks. Marathon shows the values to
    /// anyone who can use it. The operator needs permission to read a Secret:
    /// <https://github.com/mesoscloud/operator/blob/HEAD/docs/apps.md>
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    #[x_kube(validation = Rule::new("self.all(source, has(source.configMapRef) != has(source.secretRef))")
        .message("each entry of configFrom must name either a ConfigMap or a Secret"))]
    pub config_from: Vec<EnvFromSource>,
    /// What happens to the app when this object is deleted.
    ///
    /// - `Delete`: Marathon deletes the app and stops its tasks.
    /// - `Orphan`: it keeps running.
    #[serde(default)]
    pub deletion_policy: DeletionPolicy,
    /// What happens to changes that others make in Marathon.
    ///
    /// - `Correct`: they are reverted.
    /// - `Report`: they stay, and the status reports them.
    #[serde(default)]
    pub drift: Drift,
    /// A Service for the app, with the name of this object and the same ports as the Service that `kubectl mesos convert`
    /// generates. `service: {}` is enough. The cloud needs `spec.proxies.apps`:
    /// <https://github.com/mesoscloud/operator/blob/HEAD/docs/apps-proxy.md>
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<AppService>,
}

impl MarathonApp {
    /// The absolute id of its app, as Marathon returns it.
    pub fn app_id(&self) -> String {
        let id = self
            .spec
            .app
            .get("id")
            .and_then(Value::as_str)
            .unwrap_or_default();
        format!("/{}", id.trim_matches('/'))
    }
}

/// The Service of an app.
#[derive(KubeSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppService {
    /// What the Service routes to. The operator switches only when the new target is ready, and the Service keeps its address.
    ///
    /// - `Marathon`: the app's tasks.
    /// - `Deployment`: the Deployment with the Service's name. The Service then outlives this object.
    #[serde(default)]
    pub target: ServiceTarget,
}

/// What the Service of an app routes to.
#[derive(JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServiceTarget {
    /// To the app's tasks.
    #[default]
    Marathon,
    /// To the Deployment with the Service's name.
    Deployment,
}

/// A MesosCloud in the same namespace.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CloudRef {
    /// Name of a MesosCloud in this namespace.
    pub name: String,
}

/// What happens to an app when its MarathonApp is deleted.
#[derive(JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeletionPolicy {
    /// Marathon deletes the app and stops its tasks.
    #[default]
    Delete,
    /// It keeps running.
    Orphan,
}

/// What happens to changes that others make to an app in Marathon.
#[derive(JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Drift {
    /// They are reverted.
    #[default]
    Correct,
    /// They stay, and the status reports them.
    Report,
}

/// The state of an app, as Marathon reports it.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MarathonAppStatus {
    /// The `metadata.generation` that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Conditions of the app: `Ready`, `Reconciling`, `Stalled` and `AddressReady`. Reasons and remedies:
    /// <https://github.com/mesoscloud/operator/blob/HEAD/docs/apps.md>
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Time of the app's last change in Marathon, which Marathon calls its version.
    #[serde(default)]
    pub version: String,
    /// Running instances.
    #[serde(default)]
    pub instances: i32,
    /// Running instances that are healthy, if the app has health checks.
    #[serde(default)]
    pub healthy: i32,
    /// Instances that Mesos is starting.
    #[serde(default)]
    pub staged: i32,
    /// A label selector that matches nothing, because instances are Mesos tasks, not pods. A HorizontalPodAutoscaler requires it.
    #[serde(default)]
    pub selector: String,
    /// Ready and desired instances, such as `2/3`.
    #[serde(default)]
    pub summary: String,
    /// Where pods reach the app's first port, as `host:port`: at its Service, or else at its service port of the apps proxy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// Addresses of the app's first ten tasks, as `host:port`. `kubectl mesos apps` shows all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<String>,
    /// The last failure of a task since the app was last changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_failure: Option<TaskFailure>,
}

impl MarathonAppStatus {
    /// Whether the app is ready, according to this status.
    pub fn is_ready(&self) -> bool {
        is_ready(&self.conditions)
    }
}

/// How a task failed.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskFailure {
    /// Mesos' message.
    #[serde(default)]
    pub message: String,
    /// Id of the task. `kubectl mesos logs APP --previous` prints its output.
    #[serde(default, rename = "taskId")]
    pub task_id: String,
    /// Host of the task's slave.
    #[serde(default)]
    pub host: String,
    /// Time of the failure, in ISO 8601.
    #[serde(default)]
    pub timestamp: String,
}

/// The most common fields of Marathon 1.1.1; others are accepted too. Marathon decides which values are valid. As in Marathon, `null`
/// counts as left out.
fn app(_: &mut SchemaGenerator) -> Schema {
    let texts = json_schema!({"type": "array", "items": {"type": "string"}});
    let named_texts = json_schema!({"type": "object", "additionalProperties": {"type": "string"}});
    // A value is a string or `{secret: NAME}`. A CRD cannot express that, so the chart's admission policy checks it.
    let variables = json_schema!({"type": "object", "additionalProperties": {"x-kubernetes-preserve-unknown-fields": true}});
    let object = json_schema!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    let objects = json_schema!({"type": "array", "items": object});
    let amount = json_schema!({"type": "number", "minimum": 0});
    let mut app = json_schema!({
        "type": "object",
        "required": ["id"],
        "x-kubernetes-preserve-unknown-fields": true,
        "properties": {
            "id": {
                "type": "string", "maxLength": 1024,
                "pattern": "^/?[a-z0-9]([-a-z0-9.]*[a-z0-9])?(/[a-z0-9]([-a-z0-9.]*[a-z0-9])?)*$",
            },
            "instances": {"type": "integer", "format": "int32", "minimum": 0, "default": 1},
            "cpus": amount, "mem": amount, "disk": amount,
            "cmd": {"type": "string"}, "args": texts, "user": {"type": "string"},
            "env": variables, "labels": named_texts,
            "container": object, "healthChecks": objects,
            "constraints": {"type": "array", "items": texts},
            "dependencies": texts, "uris": texts, "fetch": objects,
            "upgradeStrategy": object,
            // Only groups and pods have these; an app that has them is accepted.
            "apps": objects, "groups": objects, "containers": objects,
        },
    });
    let fields = app.pointer_mut("/properties").and_then(Value::as_object_mut);
    for (field, schema) in fields.into_iter().flatten() {
        // Every app needs an id, and autoscalers read the number of instances.
        if !["id", "instances"].contains(&field.as_str()) {
            schema["nullable"] = Value::Bool(true);
        }
    }
    app
}
