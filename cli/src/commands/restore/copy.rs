//! The copy of what ZooKeeper holds before a restore changes it.

use std::fmt::Write as _;

use anyhow::{Context as _, Result, anyhow};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

use crate::backup::mark::Named;
use crate::backup::save;
use crate::backup::snapshot::Snapshot;
use crate::backup::storage::place::Place;
use crate::cluster::cloud::{Cloud, Selection};
use crate::output::text::escaped;

pub struct Copier<'a> {
    cloud: &'a Cloud,
    selection: &'a Selection,
    /// The archive beside which copies belong.
    archive: Option<Place>,
}

impl<'a> Copier<'a> {
    pub fn new(cloud: &'a Cloud, selection: &'a Selection, archive: Option<Place>) -> Self {
        Self {
            cloud,
            selection,
            archive,
        }
    }

    /// Writes a copy beside the archive, or else into the current or the temporary directory, and prints the way back at once.
    pub async fn save(&self, path: &str, nodes: &Snapshot, app: Option<&str>) -> Result<Named> {
        let time = Timestamp::now().strftime("%Y%m%d-%H%M%S-%3f");
        let name = format!("{}-before-restore-{time}.tar.gz", self.cloud.object.name_any());
        let beside = self.archive.as_ref().and_then(|archive| archive.sibling(&name));
        let elsewhere = [name.clone().into(), std::env::temp_dir().join(&name)].map(Place::File);
        let mut failure = None;
        for place in beside.into_iter().chain(elsewhere).map(Place::absolute) {
            match save::write(&place, self.cloud, path, nodes, false).await {
                Ok((checksum, _)) => {
                    let way_back = format!("To return to the previous state: {}", self.way_back(&place, app));
                    eprintln!("{}", escaped(&way_back));
                    let name = place.to_string();
                    return Ok(Named { name, checksum });
                }
                Err(error) => drop(failure.get_or_insert(error)),
            }
        }
        Err(failure.unwrap_or_else(|| anyhow!("there is nowhere to write the copy")))
            .context("nothing was replaced, because ZooKeeper's current data cannot be saved")
    }

    /// The command that restores a copy.
    fn way_back(&self, copy: &Place, app: Option<&str>) -> String {
        let quoted = |text: &str| format!("'{}'", text.replace('\'', r"'\''"));
        let mut command = "kubectl mesos restore".to_owned();
        let kubeconfig = self.selection.kubeconfig.as_ref();
        for (option, value) in [
            ("--kubeconfig", &kubeconfig.map(|file| file.display().to_string())),
            ("--context", &self.selection.context),
            ("--namespace", &self.cloud.object.metadata.namespace),
            ("--cloud", &self.cloud.object.metadata.name),
            ("--app", &app.map(str::to_owned)),
        ] {
            if let Some(value) = value {
                let _ = write!(command, " {option} {}", quoted(value));
            }
        }
        format!("{command} --replace {}", quoted(&copy.to_string()))
    }
}
