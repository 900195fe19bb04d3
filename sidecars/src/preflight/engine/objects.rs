//! Containers and images, as Docker's API returns them.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::lenient::or_default;
use serde::{Deserialize, Serialize};
use serde_json::Value;

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Container {
    pub id: String,
    pub name: String,
    /// The id of its image.
    pub image: String,
    pub state: State,
    pub config: Config,
    pub host_config: HostConfig,
    /// Only Mesos reads it.
    pub network_settings: Value,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct State {
    pub running: bool,
    pub pid: u32,
    started_at: String,
}

/// The fields that Mesos reads (`Docker::Container::create` in src/docker/docker.cpp).
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub struct HostConfig {
    network_mode: String,
    #[serde(deserialize_with = "or_default")]
    devices: Vec<Value>,
    #[serde(deserialize_with = "or_default")]
    dns: Vec<String>,
    #[serde(deserialize_with = "or_default")]
    dns_options: Vec<String>,
    #[serde(deserialize_with = "or_default")]
    dns_search: Vec<String>,
}

/// The settings of a container, or the defaults of an image.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub struct Config {
    /// `USER[:GROUP]`, each a name or a number; empty for root.
    pub user: String,
    pub stop_signal: Option<String>,
    #[serde(deserialize_with = "or_default")]
    pub labels: BTreeMap<String, String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Image {
    pub id: String,
    /// The list of images leaves it out.
    #[serde(default, deserialize_with = "or_default")]
    pub config: Config,
}

/// A container in the list of all.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct ListedContainer {
    #[serde(rename = "Names", deserialize_with = "or_default")]
    pub names: Vec<String>,
    #[serde(rename = "ImageID")]
    pub image_id: String,
}
