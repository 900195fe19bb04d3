//! `spec.external`.

use kube::KubeSchema;
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::marathon::Marathon;
use super::masters::Masters;
use super::slaves::Slaves;
use super::zookeeper::ZooKeeper;

/// An external cluster: an existing Mesos cluster outside this Kubernetes cluster.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct External {
    /// Addresses of the existing ZooKeeper servers, such as `zk1.example.com:2181`.
    #[schemars(length(min = 1, max = 9), inner(length(max = 260)))]
    #[x_kube(validation = Rule::new(
        "self.all(member, member.matches('^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?:[0-9]{1,5}$'))"
    ).message("each entry of external.zookeeper must be host:port, such as zk1.example.com:2181"))]
    pub zookeeper: Vec<String>,
    /// ZooKeeper path of the masters, as in their `--zk`.
    #[serde(default = "mesos_path")]
    #[schemars(length(min = 2, max = 128))]
    #[x_kube(validation = Rule::new("self.matches('^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$')").message(
        "external.mesosPath must be an absolute ZooKeeper path such as /mesos: it starts with '/' and does not end in '/'"
    ))]
    pub mesos_path: String,
    /// ZooKeeper path of Marathon, as in its `--zk`.
    #[serde(default = "marathon_path")]
    #[schemars(length(min = 2, max = 128))]
    #[x_kube(validation = Rule::new("self.matches('^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$')").message(
        "external.marathonPath must be an absolute ZooKeeper path such as /marathon: it starts with '/' and does not end in '/'"
    ))]
    pub marathon_path: String,
    /// Protocol for requests to Marathon.
    ///
    /// - `HTTP`: unencrypted.
    /// - `HTTPS`: with TLS. The Secret in `credentialsSecret` must have the key `ca.crt`.
    #[serde(default)]
    pub marathon_scheme: Scheme,
    /// Secret with the external cluster's credentials. It must be in this namespace, and can have these keys:
    ///
    /// - `zookeeper`: `user:password` for ZooKeeper's `digest` scheme.
    /// - `marathon`: `user:password` for HTTP Basic authentication.
    /// - `ca.crt`: the CA certificates that signed Marathon's certificate, in PEM format. Required with `marathonScheme: HTTPS`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub credentials_secret: Option<String>,
}

/// Protocol for requests to a program.
#[derive(JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Scheme {
    /// Unencrypted.
    #[default]
    HTTP,
    /// With TLS.
    HTTPS,
}

/// A CEL expression that is true if the blocks of a cloud's own members are not used. The API server adds defaults to these blocks before it
/// evaluates rules, so they are compared with the defaults. When a default changes, stored clouds still have the old one, so both have to be
/// allowed.
pub(super) fn has_no_members_of_its_own() -> String {
    let blocks = [
        is_untouched::<ZooKeeper>("self.zookeeper"),
        is_untouched::<Masters>("self.masters"),
        is_untouched::<Marathon>("self.marathon"),
        is_untouched::<Slaves>("self.slaves"),
    ];
    blocks.concat().join(" && ")
}

fn is_untouched<T: JsonSchema + Default + Serialize>(path: &str) -> Vec<String> {
    let settings = SchemaSettings::openapi3().with(|settings| settings.inline_subschemas = true);
    let schema = SchemaGenerator::new(settings).into_root_schema_for::<T>();
    // The spec's own types always are JSON.
    let default = serde_json::to_value(T::default()).unwrap_or_default();
    let mut conditions = Vec::new();
    compare(path, schema.as_value(), &default, &mut conditions);
    conditions
}

/// Adds the conditions under which a field has its default.
fn compare(path: &str, schema: &Value, default: &Value, conditions: &mut Vec<String>) {
    let properties = schema.get("properties").and_then(Value::as_object);
    match (default, properties) {
        (Value::Object(default), Some(properties)) => {
            for (name, schema) in properties {
                let path = format!("{path}.{name}");
                match default.get(name) {
                    Some(default) => compare(&path, schema, default, conditions),
                    None => conditions.push(format!("!has({path})")),
                }
            }
        }
        (Value::Object(entries), None) => {
            // The API server does not complete what is inside of resources.
            conditions.push(format!("has({path}) && size({path}) == {}", entries.len()));
            for (key, value) in entries {
                conditions.push(format!("'{key}' in {path} && {path}['{key}'] == {value}"));
            }
        }
        _ => conditions.push(format!("{path} == {default}")),
    }
}

fn mesos_path() -> String {
    "/mesos".to_owned()
}

fn marathon_path() -> String {
    "/marathon".to_owned()
}
