//! What the cluster has for the Marathons. [`super::pod`] completes their pods as it does all others.

use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{MARATHON_LIBPROCESS_PORT, MARATHON_PORT};
use mesoscloud_crds::spec::{Implementation, Marathon};
use serde_json::{Value, json};

use super::inputs::{Inputs, Resources};
use super::network::{self, admit, port};
use super::pod::{self, PROMPT, field, http, tcp};
use super::stateful_set::add_members;
use super::update::{ChosenTemplate, OPERATOR_IMAGE};
use super::verdict::{fails_if_exists, fails_if_exists_without_shell};
use super::{java, takeover};
use crate::state::takeover::{ORIGINALS_VARIABLE, Takeover};

const COMPONENT: Component = Component::Marathon;
/// What a Marathon shares with its guard. It is in memory, because one of the errors is a full disk.
const RUN_DIR: &str = "/run/marathon";
/// While this file exists, the Marathon has to be restarted.
const FAILING: &str = "/run/marathon/failing";

/// The variable with the user as which Marathon's tasks run.
pub const TASK_USER: &str = "MARATHON_MESOS_USER";

/// Adds the Marathons' objects.
pub fn build(inputs: &Inputs<'_>, resources: &mut Resources) {
    let cloud = inputs.cloud;
    // The spec may no longer say which image and settings the Marathon from before a takeover has.
    let live = cloud.takeover.record().and(inputs.live.stateful_set(COMPONENT));
    let kept = live.and_then(|set| {
        Some(ChosenTemplate::kept(
            &set.spec.as_ref()?.template,
            set.annotations(),
        ))
    });
    let chosen = kept.unwrap_or_else(|| inputs.template(COMPONENT, template(inputs, &cloud.spec.marathon)));
    add_members(inputs, resources, COMPONENT, &[("http", MARATHON_PORT)], chosen);
    resources.add(&network_policy(inputs));
    if let Takeover::UnderWay {
        record,
        has_job: true,
    } = &cloud.takeover
    {
        let mut own = cloud.spec.marathon.clone();
        own.implementation = Implementation::MesosCloud;
        takeover::add_job(inputs, resources, record, template(inputs, &own));
    }
}

/// Admits its proxy, the agent of the apps proxy, standbys, which forward requests to the leader, and the masters and slaves that the original's libmesos talks to.
fn network_policy(inputs: &Inputs<'_>) -> NetworkPolicy {
    let clients = network::components(
        inputs,
        &[COMPONENT, Component::MarathonProxy, Component::AppsProxy],
    );
    let mut admitted = vec![admit(clients, &[port(MARATHON_PORT)])];
    if !inputs.cloud.spec.marathon.is_own() {
        let masters = network::components(inputs, &[Component::Master]);
        admitted.push(admit(masters, &[port(MARATHON_LIBPROCESS_PORT)]));
        admitted.push(admit(inputs.slaves.clone(), &[port(MARATHON_LIBPROCESS_PORT)]));
    }
    admitted.push(admit(network::operator(inputs), &[port(MARATHON_PORT)]));
    network::policy(inputs, COMPONENT, &admitted)
}

/// The Marathon, and a guard with this program's image, which also has MesosCloud's own Marathon.
fn template(inputs: &Inputs<'_>, spec: &Marathon) -> PodTemplateSpec {
    let cloud = inputs.cloud;
    // The name of its Service, which identifies the member.
    let host = inputs.own_host();
    let zookeeper = inputs.zk_hosts();
    // The guard watches the folder of newer Marathons too. Another argument would change every pod template.
    let election = format!("{}/leader", spec.zk_path);
    let guard = [
        ["guard", "marathon"],
        ["--zookeeper", &zookeeper],
        ["--path", &election],
        ["--host", &host],
        ["--failing", FAILING],
    ];
    let is_own = spec.is_own();
    let of_original = |part: Value| (!is_own).then_some(part);
    let template = json!({"spec": {
        "initContainers": [pod::guard(guard.as_flattened(), Some(RUN_DIR))],
        "containers": [{
            "name": "marathon",
            "image": if is_own { OPERATOR_IMAGE } else { &spec.image },
            "imagePullPolicy": spec.pod.image_pull_policy,
            "command": is_own.then_some(["/mesoscloud-marathon"]),
            "env": [
                {"name": "POD_NAME", "valueFrom": field("metadata.name")},
                of_original(json!([
                    {"name": ORIGINALS_VARIABLE, "valueFrom": field("status.podIP")},
                    {"name": "LIBPROCESS_PORT", "value": MARATHON_LIBPROCESS_PORT.to_string()},
                ])),
                {"name": "MARATHON_HOSTNAME", "value": host},
                {"name": "MARATHON_MASTER", "value": cloud.zk_url(&cloud.spec.masters.zk_path)},
                {"name": "MARATHON_ZK", "value": cloud.zk_url(&spec.zk_path)},
                {"name": TASK_USER, "value": spec.task_user},
                of_original(json!({"name": "JAVA_OPTS", "value": java::options(&spec.resources, 512)})),
            ],
            "ports": [
                {"name": "http", "containerPort": MARATHON_PORT},
                of_original(json!({"name": "libprocess", "containerPort": MARATHON_LIBPROCESS_PORT})),
            ],
            "resources": spec.needed_resources(),
            "volumeMounts": [
                {"name": "tmp", "mountPath": "/tmp"},
                {"name": "run", "mountPath": RUN_DIR, "readOnly": true},
            ],
            "readinessProbe": http("/ping", MARATHON_PORT, PROMPT),
            "startupProbe": tcp(MARATHON_PORT, java::START),
            // Not /ping: every Marathon answers that with 503 while none leads, and all would be killed.
            "livenessProbe": if is_own { fails_if_exists_without_shell(FAILING) } else { fails_if_exists(FAILING) },
        }],
        "volumes": [
            {"name": "tmp", "emptyDir": {}},
            {"name": "run", "emptyDir": {"medium": "Memory", "sizeLimit": "1Mi"}},
        ],
    }});
    pod::template(inputs, COMPONENT, &spec.pod, template)
}
