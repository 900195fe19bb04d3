//! What Marathon tells Mesos of a task's container.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::{Container, ContainerKind, NetworkMode, SECRET_FILE_LABEL};

use crate::engine::tasks::ports::Assigned;
use crate::engine::tasks::task::Task;
use crate::mesos::{
    ContainerInfo, DockerInfo, DockerNetwork, Empty, Image, ImageName, KeyValue, Labels, MesosInfo,
    NetworkInfo, PortMappingInfo, Secret, VolumeInfo,
};

/// The app's container in the words of Mesos. `bridge` is the CNI network for `container/bridge`.
pub fn container_info(
    app: &App,
    container: &Container,
    task: &Task,
    ports: &[Assigned<'_>],
    pull_config: Option<Secret>,
    bridge: &str,
) -> ContainerInfo {
    let network = app.networks.first().filter(|_| !app.is_on_host_network());
    let mapped = ports.iter().filter(|_| network.is_some());
    let port_mappings = mapped.flat_map(|port| {
        let protocols = port.port.protocol.names().iter();
        protocols.filter_map(|protocol| {
            Some(PortMappingInfo {
                host_port: port.host?,
                container_port: port.own,
                protocol,
            })
        })
    });
    let port_mappings = port_mappings.collect();
    // Mesos mounts persistent volumes because they are among the task's resources.
    let volumes = container
        .volumes
        .iter()
        .filter(|it| it.persistent.is_none() && it.secret.is_none());
    let volumes = volumes.map(|volume| VolumeInfo {
        container_path: volume.container_path.clone(),
        host_path: volume.host_path.clone(),
        mode: volume.mode.unwrap_or_default(),
    });
    let mut info = ContainerInfo {
        kind: container.kind,
        volumes: volumes.collect(),
        docker: None,
        mesos: None,
        network_infos: Vec::new(),
        tty_info: None,
    };
    let name = network.and_then(|network| network.name.clone());
    if container.kind == ContainerKind::Docker {
        info.docker = container.docker.as_ref().map(|docker| {
            let parameters = docker
                .parameters
                .iter()
                .map(|it| (it.key.clone(), it.value.clone()));
            let files = app
                .secret_files()
                .filter(|(path, _)| path.starts_with('/'))
                .enumerate();
            let files = files.map(|(index, (path, _))| format!("{SECRET_FILE_LABEL}{index}={path}"));
            let labels = files.chain([format!("MESOS_TASK_ID={}", task.id)]);
            DockerInfo {
                image: docker.image.clone(),
                network: match network.map(|network| network.mode) {
                    None | Some(NetworkMode::Host) => DockerNetwork::Host,
                    Some(NetworkMode::Container) => DockerNetwork::User,
                    Some(NetworkMode::Bridge) => DockerNetwork::Bridge,
                },
                port_mappings,
                parameters: parameters
                    .chain(labels.map(|label| ("label".to_owned(), label)))
                    .map(|(key, value)| KeyValue { key, value })
                    .collect(),
                privileged: docker.privileged,
                force_pull_image: docker.force_pull_image,
            }
        });
        info.network_infos.extend(name.map(|name| NetworkInfo {
            name,
            ..NetworkInfo::default()
        }));
    } else {
        let image = container.docker.as_ref().map(|docker| Image::Docker {
            docker: ImageName {
                name: docker.image.clone(),
                config: pull_config,
            },
            cached: !docker.force_pull_image,
        });
        info.mesos = Some(MesosInfo { image });
        info.network_infos.extend(network.map(|network| NetworkInfo {
            name: name.unwrap_or_else(|| bridge.to_owned()),
            ip_addresses: vec![Empty {}],
            labels: Labels::unless_empty(&network.labels),
            port_mappings,
        }));
        info.tty_info = (app.tty == Some(true)).then_some(Empty {});
    }
    info
}
