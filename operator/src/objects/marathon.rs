//! What the cluster has for the Marathons. [`super::pod`] completes their pods as it does all others.

use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::ResourceExt as _;
use mesoscloud_common::app::compatibility::{IMAGE_PROVIDERS, has_flag};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{MARATHON_LIBPROCESS_PORT, MARATHON_METRICS_PORT, MARATHON_PORT};
use mesoscloud_crds::spec::{Engine, Implementation, Marathon};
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
/// Where the keys of `appSecrets` are files.
const SECRETS_DIR: &str = "/run/app-secrets";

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
    if inputs.cloud.spec.marathon.is_own() {
        admitted.push(admit(network::clients(inputs), &[port(MARATHON_METRICS_PORT)]));
    } else {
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
    let secrets = spec.app_secrets.as_ref().filter(|_| is_own);
    // The work directory of such a slave is an emptyDir.
    let has_ephemeral_agents = is_own && cloud.spec.slaves.engine == Engine::Pod;
    // The task would fail anyway, but the master would have published the registry's password.
    let withholds_pull_configs = secrets.is_some() && !has_flag(&cloud.spec.slaves, IMAGE_PROVIDERS);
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
                is_own.then(|| json!({"name": "MARATHON_METRICS_PORT", "value": MARATHON_METRICS_PORT.to_string()})),
                secrets.map(|_| json!({"name": "MARATHON_SECRETS_DIRECTORY", "value": SECRETS_DIR})),
                withholds_pull_configs.then(|| json!({"name": "MARATHON_WITHHOLD_PULL_CONFIGS", "value": "true"})),
                has_ephemeral_agents.then(|| json!({"name": "MARATHON_EPHEMERAL_AGENTS", "value": "true"})),
                of_original(json!({"name": "JAVA_OPTS", "value": java::options(&spec.resources, 512)})),
            ],
            "ports": [
                {"name": "http", "containerPort": MARATHON_PORT},
                is_own.then(|| json!({"name": "metrics", "containerPort": MARATHON_METRICS_PORT})),
                of_original(json!({"name": "libprocess", "containerPort": MARATHON_LIBPROCESS_PORT})),
            ],
            "resources": spec.needed_resources(),
            "volumeMounts": [
                {"name": "tmp", "mountPath": "/tmp"},
                {"name": "run", "mountPath": RUN_DIR, "readOnly": true},
                secrets.map(|_| json!({"name": "app-secrets", "mountPath": SECRETS_DIR, "readOnly": true})),
            ],
            "readinessProbe": http("/ping", MARATHON_PORT, PROMPT),
            "startupProbe": tcp(MARATHON_PORT, java::START),
            // Not /ping: every Marathon answers that with 503 while none leads, and all would be killed.
            "livenessProbe": if is_own { fails_if_exists_without_shell(FAILING) } else { fails_if_exists(FAILING) },
        }],
        "volumes": [
            {"name": "tmp", "emptyDir": {}},
            {"name": "run", "emptyDir": {"medium": "Memory", "sizeLimit": "1Mi"}},
            secrets.map(|name| json!({"name": "app-secrets", "secret": {"secretName": name, "optional": true}})),
        ],
    }});
    pod::template(inputs, COMPONENT, &spec.pod, template)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use mesoscloud_crds::status::Leaders;

    use super::*;
    use crate::objects::inputs::Peers;
    use crate::objects::update::Updates;
    use crate::state::fixtures::{cloud, valid_cloud};
    use crate::state::member::variable;
    use crate::state::world::Objects;

    #[test]
    fn only_our_marathon_gets_the_apps_secrets_and_is_told_of_slaves_that_lose_their_disks() {
        for (implementation, engine, has_secrets, is_ephemeral) in [
            ("MesosCloud", "Node", true, false),
            ("MesosCloud", "Pod", true, true),
            ("Mesosphere", "Pod", false, false),
        ] {
            let spec = json!({"marathon": {"implementation": implementation, "appSecrets": "apps"}, "slaves": {"engine": engine}});
            let inputs = Inputs {
                cloud: &valid_cloud(spec.clone()),
                addresses: &BTreeMap::new(),
                leaders: &Leaders::default(),
                live_pods: &BTreeMap::new(),
                updates: Updates::new(&cloud(spec), "operator", None),
                live: &Objects::default(),
                docker_client: false,
                operator_namespace: "system",
                slaves: Peers::All,
            };
            let pod = template(&inputs, &inputs.cloud.spec.marathon).spec.unwrap();
            let (marathon, volumes) = (&pod.containers[0], pod.volumes.iter().flatten());
            let secrets: Vec<_> = volumes.filter_map(|volume| volume.secret.as_ref()).collect();
            let expected = has_secrets.then(|| json!({"secretName": "apps", "optional": true}));
            assert_eq!(json!(secrets), json!(expected.as_slice()), "{implementation}");
            let mut mounts = marathon.volume_mounts.iter().flatten();
            let mounted = mounts.find(|mount| mount.name == "app-secrets");
            assert_eq!(
                mounted.map(|mount| mount.mount_path.as_str()),
                variable(marathon, "MARATHON_SECRETS_DIRECTORY")
            );
            assert_eq!(mounted.is_some(), has_secrets);
            assert_eq!(
                variable(marathon, "MARATHON_WITHHOLD_PULL_CONFIGS").is_some(),
                has_secrets
            );
            assert_eq!(
                variable(marathon, "MARATHON_EPHEMERAL_AGENTS").is_some(),
                is_ephemeral,
                "{implementation} {engine}"
            );
        }
    }
}
