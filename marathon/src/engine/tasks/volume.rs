//! The id of a persistent volume.

use mesoscloud_marathon_api::app::App;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The id by which Mesos knows a volume: `shop_db#data#<uuid>` (`LocalVolume.scala`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeId(pub String);

/// A volume as the API shows it.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct VolumeView<'a> {
    run_spec_id: &'a str,
    container_path: &'a str,
    uuid: &'a str,
    persistence_id: &'a str,
}

impl VolumeId {
    pub fn new(app: &App, container_path: &str, uuid: Uuid) -> Self {
        Self(format!("{}#{container_path}#{uuid}", app.task_prefix()))
    }

    /// The volume's path in the sandbox, and its UUID.
    fn parts(&self) -> (&str, &str) {
        let parts = self.0.split_once('#').and_then(|(_, rest)| rest.rsplit_once('#'));
        parts.unwrap_or_default()
    }

    pub fn container_path(&self) -> &str {
        self.parts().0
    }

    pub fn view<'a>(&'a self, app: &'a str) -> VolumeView<'a> {
        let (container_path, uuid) = self.parts();
        VolumeView {
            run_spec_id: app,
            container_path,
            uuid,
            persistence_id: &self.0,
        }
    }
}
