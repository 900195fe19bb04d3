//! What the cluster has for the Mesos slaves.

mod engine;
pub mod mesos_resources;
pub mod node_folders;
pub mod objects;
mod pod;

use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::SLAVE_RUN_DIR;

pub const COMPONENT: Component = Component::Slave;
/// The container that copies a Docker client from another image.
pub const DOCKER_CLIENT: &str = "docker-client";
/// Where the volume is mounted that a slave shares with the containers that prepare its start.
pub const RUN_DIR: &str = SLAVE_RUN_DIR;
/// A copy of this program in it.
pub const PROGRAM: &str = "/run/mesoscloud/mesoscloud-operator";
/// The volume of the slave's state and its tasks' sandboxes.
pub const WORK_VOLUME: &str = "work-dir";
