//! A proxy's pod. [`crate::objects::pod`] completes it as it does all others.

use k8s_openapi::api::core::v1::PodTemplateSpec;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::PROXY_AGENT_PORT;
use mesoscloud_crds::spec::AppsProxy;
use mesoscloud_sidecars::haproxy::{self, ADMIN_PORT, CERTIFICATE_VARIABLE, Kind, RUN_DIR, USERS_VARIABLE};
use serde_json::{Value, json};

use crate::objects::inputs::Inputs;
use crate::objects::pod::{self, PATIENT, PROMPT, Pace, http};
use crate::objects::update::OPERATOR_IMAGE;

/// A start takes a second, or longer if the operator has not written the configuration yet.
const START: Pace = Pace {
    period: 1,
    timeout: 2,
    failures: 600,
};
/// How long HAProxy continues as before when its pod is deleted, in seconds. kube-proxy on each node forwards clients to it until it
/// knows of the deletion, which can take seconds, for example while a node is drained. HAProxy closes its port as soon as it has to
/// stop, and would refuse them.
const PRE_STOP_SECONDS: i64 = 10;
/// How long it may then continue with its open connections, in seconds.
const GRACE_SECONDS: i64 = 30;
/// Taints of a node that does not answer, or cannot run pods.
const DEAD_NODE: [&str; 2] = ["node.kubernetes.io/unreachable", "node.kubernetes.io/not-ready"];
/// How long a proxy stays on such a node, in seconds. It has no data there, and clients wait. The default is five minutes.
const DEAD_NODE_SECONDS: i64 = 5;
const TOKEN_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

const SECRETS_DIR: &str = "/run/secrets/mesoscloud";

/// A Secret that the agent reads.
struct Secret<'a> {
    name: &'a str,
    /// Name of its volume, of its folder in [`SECRETS_DIR`], and of the agent's option for that.
    role: &'static str,
    /// The variable that shows HAProxy that it exists, if HAProxy has to know.
    variable: Option<&'static str>,
}

/// One of the proxies.
pub struct Proxy {
    pub component: Component,
    pub kind: Kind,
    /// Port of its Service.
    pub port: i32,
    /// Port of each node, if it is published there.
    pub node_port: Option<i32>,
}

impl Proxy {
    /// Name of each of its objects.
    pub fn name(&self, inputs: &Inputs<'_>) -> String {
        inputs.cloud.id.object(self.component)
    }

    /// Its own settings, if it is the apps proxy.
    pub fn apps<'a>(&self, inputs: &Inputs<'a>) -> Option<&'a AppsProxy> {
        let apps = inputs.cloud.spec.proxies.apps.as_deref();
        apps.filter(|_| self.kind == Kind::Apps)
    }

    /// HAProxy, and its agent.
    ///
    /// The agent starts before HAProxy, whose first configuration it writes, and ends after it. The pod's readiness does not depend on it,
    /// because HAProxy serves without it.
    pub fn pod_template(&self, inputs: &Inputs<'_>) -> PodTemplateSpec {
        let spec = &inputs.cloud.spec.proxies;
        let name = self.name(inputs);
        let secrets = self.secrets(inputs);
        let of_secrets = |part: fn(&Secret<'_>) -> Value| secrets.iter().map(part).collect::<Value>();
        let dead_node = DEAD_NODE.map(|taint| {
            json!({
                "key": taint,
                "operator": "Exists",
                "effect": "NoExecute",
                "tolerationSeconds": DEAD_NODE_SECONDS,
            })
        });
        let is_for_apps = self.kind == Kind::Apps;
        let mut agent_resources = pod::sidecar_resources();
        if is_for_apps {
            // It reads all apps at once.
            agent_resources["limits"]["memory"] = json!("192Mi");
        }
        // Service ports can be below 1024. The Pod Security Standard `restricted` allows this setting.
        let low_ports = json!({"sysctls": [{"name": "net.ipv4.ip_unprivileged_port_start", "value": "0"}]});
        let template = json!({"spec": {
            "securityContext": is_for_apps.then_some(low_ports),
            "tolerations": dead_node,
            "serviceAccountName": name,
            "terminationGracePeriodSeconds": PRE_STOP_SECONDS + GRACE_SECONDS,
            "initContainers": [{
                "name": "proxy-agent",
                "image": OPERATOR_IMAGE,
                "args": [
                    ["proxy-agent", "--namespace", inputs.cloud.id.namespace, "--config-map", name],
                    of_secrets(|Secret { role, .. }| json!([format!("--{role}"), format!("{SECRETS_DIR}/{role}")])),
                ],
                "restartPolicy": "Always",
                "ports": [{"name": "agent", "containerPort": PROXY_AGENT_PORT}],
                "resources": agent_resources,
                "volumeMounts": [
                    {"name": "run", "mountPath": RUN_DIR},
                    {"name": "token", "mountPath": TOKEN_DIR, "readOnly": true},
                    of_secrets(|Secret { role, .. }| {
                        json!({"name": role, "mountPath": format!("{SECRETS_DIR}/{role}"), "readOnly": true})
                    }),
                ],
                "startupProbe": http("/startupz", PROXY_AGENT_PORT, START),
                "livenessProbe": http("/livez", PROXY_AGENT_PORT, PATIENT),
            }],
            "containers": [{
                "name": "haproxy",
                "image": spec.image,
                "imagePullPolicy": spec.pod.image_pull_policy,
                "command": haproxy::command(),
                "env": of_secrets(|secret| match secret.variable {
                    Some(name) => json!({"name": name, "value": "1"}),
                    None => Value::Null,
                }),
                "ports": [
                    {"name": "proxy", "containerPort": self.kind.port()},
                    {"name": "metrics", "containerPort": ADMIN_PORT},
                ],
                "resources": spec.resources,
                "volumeMounts": [{"name": "run", "mountPath": RUN_DIR}, {"name": "tmp", "mountPath": "/tmp"}],
                // The agent reports when HAProxy knows the state of each server. After that it serves with or without the agent.
                "startupProbe": http("/readyz", PROXY_AGENT_PORT, START),
                // Not on its main port: there, each probe would be a client of ZooKeeper.
                "readinessProbe": http("/", ADMIN_PORT, PROMPT),
                "livenessProbe": http("/", ADMIN_PORT, PATIENT),
                "lifecycle": {"preStop": {"exec": {"command": ["sleep", PRE_STOP_SECONDS.to_string()]}}},
            }],
            "volumes": [
                // HAProxy's configuration and sockets, shared with the agent.
                {"name": "run", "emptyDir": {"medium": "Memory", "sizeLimit": "16Mi"}},
                {"name": "tmp", "emptyDir": {}},
                // The agent's token. It is mounted explicitly, so that HAProxy in the same pod has none.
                {"name": "token", "projected": {"sources": [
                    {"serviceAccountToken": {"path": "token", "expirationSeconds": 3600}},
                    {"downwardAPI": {"items": [{
                        "path": "namespace",
                        "fieldRef": {"apiVersion": "v1", "fieldPath": "metadata.namespace"},
                    }]}},
                    {"configMap": {"name": "kube-root-ca.crt", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
                ]}},
                // The agent reports a missing Secret. The kubelet would only do so in an event.
                of_secrets(|Secret { name, role, .. }| {
                    json!({"name": role, "secret": {"secretName": name, "defaultMode": 0o440, "optional": true}})
                }),
            ],
        }});
        pod::template(inputs, self.component, &spec.pod, template)
    }

    fn secrets<'a>(&self, inputs: &Inputs<'a>) -> Vec<Secret<'a>> {
        if self.kind == Kind::ZooKeeper {
            return Vec::new();
        }
        let spec = &inputs.cloud.spec.proxies;
        let external = inputs.cloud.spec.external.as_ref();
        let login = external.and_then(|estate| estate.credentials_secret.as_ref());
        // Apps have their own users and certificates.
        let [users, certificate] = [&spec.users, &spec.certificate].map(|secret| {
            let secret = secret.as_ref().filter(|_| self.kind != Kind::Apps);
            secret.map(|secret| &secret.name)
        });
        let secrets = [
            ("users", Some(USERS_VARIABLE), users),
            ("certificate", Some(CERTIFICATE_VARIABLE), certificate),
            ("estate", None, login),
        ];
        let named = secrets.into_iter().filter_map(|(role, variable, name)| {
            let name = name?;
            Some(Secret { name, role, variable })
        });
        named.collect()
    }
}
