//! What Marathon accepts in an app, but a cloud's slaves cannot do. Such an app is still sent to Marathon: it may have run like this for
//! years, and a custom image can have settings that the spec does not show.

use std::path::Path;

use k8s_openapi::api::core::v1::PodTemplateSpec;
use mesoscloud_crds::spec::{Containerizer, Engine, MesosCloudSpec, Slaves};
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::ContainerKind;
use mesoscloud_marathon_api::error::excerpt;
use serde::Deserialize as _;
use serde_json::{Map, Value};

use crate::cloud::disk_usage::DOCKER_DATA_DIR;
use crate::cloud::names::{POD_ENGINE_CONTAINER, POD_ENGINE_DIR};

/// Reason: the slaves cannot start the app's container.
pub const CONTAINER_NOT_SUPPORTED: &str = "ContainerNotSupported";
/// Reason: the app runs, but a volume is not the node's directory that it names.
pub const HOST_PATH_NOT_MOUNTED: &str = "HostPathNotMounted";
/// The flag without which Mesos' own containerizer runs no image.
pub const IMAGE_PROVIDERS: &str = "image_providers";

/// Why an app does not work as it is defined.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incompatibility {
    /// The reason of the app's conditions.
    pub reason: &'static str,
    /// What is wrong.
    pub problem: String,
    /// What to do about it.
    pub remedy: String,
}

impl Incompatibility {
    /// The most serious one of an app in a cloud. Nothing is known of the slaves of an external cluster.
    pub fn of(definition: &Map<String, Value>, cloud: &MesosCloudSpec) -> Option<Self> {
        let slaves = Some(&cloud.slaves).filter(|_| cloud.external.is_none())?;
        // The other fields may be large, or only valid for the original Marathon.
        let fields = ["container", "networks", "ipAddress"].into_iter();
        let fields = fields.filter_map(|name| Some((name, definition.get(name)?.clone())));
        let app = App::read(None, Some("/app"), &fields.collect()).ok()?;
        unsupported_container(&app, slaves).or_else(|| unmounted_host_path(&app, slaves))
    }

    /// Whether no task starts.
    pub fn is_fatal(&self) -> bool {
        self.reason != HOST_PATH_NOT_MOUNTED
    }
}

/// Whether the spec sets this flag of the slaves, as a variable or in `podOverrides`.
pub fn has_flag(slaves: &Slaves, flag: &str) -> bool {
    let variable = format!("MESOS_{}", flag.to_uppercase());
    let overrides = slaves.pod.pod_overrides.as_ref().map(Value::to_string);
    slaves.pod.env.iter().any(|it| it.name == variable)
        || overrides.is_some_and(|text| text.contains(&variable) || text.contains(&format!("--{flag}")))
}

fn unsupported_container(app: &App, slaves: &Slaves) -> Option<Incompatibility> {
    let unsupported = |problem, remedy| {
        Some(Incompatibility {
            reason: CONTAINER_NOT_SUPPORTED,
            problem,
            remedy,
        })
    };
    let containerizer = match app.container_kind() {
        Some(ContainerKind::Docker) => Containerizer::Docker,
        _ => Containerizer::Mesos,
    };
    if !slaves.containerizers.contains(&containerizer) && !has_flag(slaves, "containerizers") {
        let name = containerizer.as_str();
        return unsupported(
            format!("the slaves lack the containerizer {name}"),
            format!("add {name} to slaves.containerizers"),
        );
    }
    let has_host_path = app.volumes().iter().any(|volume| volume.host_path.is_some());
    let (feature, remedy) = if containerizer == Containerizer::Docker {
        return None;
    } else if app.docker().is_some() && !has_flag(slaves, IMAGE_PROVIDERS) {
        (
            "an image",
            match (app.pull_secret(), slaves.engine) {
                (None, _) => "",
                (Some(_), Engine::Pod) => ", and replace pullConfig with slaves.imagePullSecrets",
                (Some(_), Engine::Node) => {
                    ", and replace pullConfig with a fetched archive that has .docker/config.json"
                }
            },
        )
    } else if has_host_path && !has_flag(slaves, "isolation") {
        (
            "a hostPath",
            " with an image, or use a directory of slaves.extraMounts without a volume",
        )
    } else if !app.is_on_host_network() && !has_flag(slaves, "network_cni_config_dir") {
        (
            "a network of its own",
            " with an image, or use the network mode host",
        )
    } else {
        return None;
    };
    unsupported(
        format!("the slaves cannot run a container of type MESOS with {feature}"),
        format!("set container.type to DOCKER{remedy}"),
    )
}

/// The engine in a slave's pod resolves a path in its own container, and creates it there if it is missing.
fn unmounted_host_path(app: &App, slaves: &Slaves) -> Option<Incompatibility> {
    if slaves.engine != Engine::Pod || app.container_kind() != Some(ContainerKind::Docker) {
        return None;
    }
    let parameters = app
        .docker()?
        .parameters
        .iter()
        .filter_map(|it| match it.key.as_str() {
            "volume" => Some(it.value.split_once(':')?.0),
            "mount" => it
                .value
                .split(',')
                .find_map(|field| field.strip_prefix("src=").or(field.strip_prefix("source="))),
            _ => None,
        });
    let mut paths = app
        .volumes()
        .iter()
        .filter_map(|it| it.host_path.as_deref())
        .chain(parameters);
    let is_mounted = |path: &str| {
        engine_mounts(slaves)
            .iter()
            .any(|mount| Path::new(path).starts_with(mount))
    };
    let path = paths.find(|path| path.starts_with('/') && !is_mounted(path))?;
    Some(Incompatibility {
        reason: HOST_PATH_NOT_MOUNTED,
        problem: format!(
            "the hostPath {} is not the node's, but a temporary one in the slave's pod",
            excerpt(path)
        ),
        remedy: if path.ends_with("/docker.sock") {
            format!("use {POD_ENGINE_DIR}/docker.sock, the socket of the slave's Docker engine")
        } else {
            "add it to slaves.extraMounts as both hostPath and mountPath, or use a relative hostPath for temporary files".to_owned()
        },
    })
}

/// Whether the engine in a slave's pod gets the one of `extraMounts` with this path. It has its own data directory.
pub fn is_mounted_in_engine(path: &str) -> bool {
    !Path::new(path).starts_with(DOCKER_DATA_DIR)
}

/// The paths in the engine's container that are what an app expects. A privileged container has the node's devices.
fn engine_mounts(slaves: &Slaves) -> Vec<String> {
    let overrides = slaves
        .pod
        .pod_overrides
        .iter()
        .filter_map(|it| PodTemplateSpec::deserialize(it).ok()?.spec?.init_containers);
    let engine = overrides
        .flatten()
        .filter(|container| container.name == POD_ENGINE_CONTAINER);
    let overridden = engine
        .filter_map(|engine| engine.volume_mounts)
        .flatten()
        .map(|it| it.mount_path);
    let extra = slaves.extra_mounts.iter().map(|it| it.mount_path.clone());
    overridden
        .chain(extra.filter(|path| is_mounted_in_engine(path)))
        .chain(["/dev", "/sys", POD_ENGINE_DIR].map(str::to_owned))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_the_slaves_cannot_do_is_named_with_its_remedy() {
        let image =
            json!({"container": {"type": "MESOS", "docker": {"image": "i", "pullConfig": {"secret": "s"}}}});
        let volume = |path: &str| json!([{"containerPath": "/in", "hostPath": path, "mode": "RW"}]);
        let docker = |path: &str| json!({"container": {"docker": {"image": "i"}, "volumes": volume(path)}});
        let parameter = |key: &str, value: &str| json!({"container": {"docker": {"image": "i", "parameters": [{"key": key, "value": value}]}}});
        let (node, pod) = (
            json!({}),
            json!({"engine": "Pod", "extraMounts": [{"hostPath": "/mnt/a", "mountPath": "/srv/"}]}),
        );
        let engine = json!({"name": "docker", "volumeMounts": [{"name": "nfs", "mountPath": "/nfs"}]});
        let overridden = json!({"engine": "Pod", "podOverrides": {"spec": {"initContainers": [engine]}}});
        let provider = json!({"env": [{"name": "MESOS_IMAGE_PROVIDERS", "value": "docker"}]});
        for (app, slaves, expected) in [
            (json!({"cmd": "x", "container": null}), &pod, ""),
            (json!({"container": 5}), &pod, ""),
            (
                image.clone(),
                &pod,
                "with an image: set container.type to DOCKER, and replace pullConfig with slaves.imagePullSecrets",
            ),
            (image.clone(), &node, ".docker/config.json"),
            (image, &provider, ""),
            (
                json!({"container": {"type": "MESOS", "volumes": volume("/srv")}}),
                &pod,
                "MESOS with a hostPath",
            ),
            (
                json!({"container": {"type": "MESOS", "volumes": [{"containerPath": "k", "secret": "s"}]}}),
                &pod,
                "",
            ),
            (
                json!({"container": {"type": "MESOS"}, "networks": [{"mode": "container/bridge"}]}),
                &node,
                "a network",
            ),
            (
                docker("data"),
                &json!({"containerizers": ["mesos"]}),
                "add docker to slaves.containerizers",
            ),
            (
                json!({"cmd": "x"}),
                &json!({"containerizers": ["docker"]}),
                "add mesos",
            ),
            (docker("/data"), &node, ""),
            (docker("/data"), &pod, "the hostPath /data is not the node's"),
            (docker("data"), &pod, ""),
            (docker("/srv/a"), &pod, ""),
            (docker("/srv2"), &pod, "slaves.extraMounts"),
            (docker("/mnt/a"), &pod, "slaves.extraMounts"),
            (docker("/nfs/a"), &overridden, ""),
            (
                docker("/var/run/docker.sock"),
                &pod,
                "use /run/docker-engine/docker.sock",
            ),
            (parameter("volume", "/data:/in:ro"), &pod, "the hostPath /data"),
            (
                parameter("mount", "type=bind,src=/tmp,dst=/m"),
                &pod,
                "the hostPath /tmp",
            ),
            (parameter("volume", "/anonymous"), &pod, ""),
        ] {
            let find =
                |spec| Incompatibility::of(app.as_object().unwrap(), &serde_json::from_value(spec).unwrap());
            let found = find(json!({"slaves": slaves})).map(|it| format!("{}: {}", it.problem, it.remedy));
            assert_eq!(found.is_some(), !expected.is_empty(), "{app}: {found:?}");
            assert!(found.unwrap_or_default().contains(expected), "{app}");
            assert_eq!(
                find(json!({"slaves": slaves, "external": {"zookeeper": ["z:2181"]}})),
                None
            );
        }
    }
}
