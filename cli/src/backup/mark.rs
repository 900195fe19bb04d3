//! The record of a restore that has stopped a cloud's Marathon: an annotation, which is written before each step. It says what is left
//! to do, and never permits a loss.

use std::collections::BTreeSet;

use anyhow::Result;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::names::PAUSED_ANNOTATION;
use mesoscloud_crds::MesosCloud;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::cluster::annotations::{annotate, is_paused};
use crate::cluster::cloud::Cloud;

/// The name of the annotation.
pub const RESTORING: &str = "mesoscloud.io/restoring";
/// How many subtrees it lists. An annotation has little room.
const MAX_TOUCHED: usize = 100;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Mark {
    pub step: Step,
    /// What is restored.
    pub archive: Named,
    /// Which part of it.
    pub path: String,
    /// What ZooKeeper had before.
    pub copy: Option<Named>,
    /// The subtrees of ZooKeeper that are changed; `/` if they are too many.
    pub touched: BTreeSet<String>,
    /// A checksum of the archive's apps, by which later changes are noticed.
    pub apps: String,
    /// The frameworks that Marathon has been. Their tasks would run beside those of the restored one.
    pub former_frameworks: BTreeSet<String>,
    /// Whether somebody had paused the cloud before.
    pub stays_paused: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// ZooKeeper is unchanged.
    #[default]
    Stopping,
    Writing,
    /// ZooKeeper has all of the archive.
    Starting,
}

/// An archive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Named {
    pub name: String,
    pub checksum: String,
}

impl Mark {
    /// That of a cloud. It no longer counts once somebody has ended the pause, because the operator has started Marathon again.
    pub fn of(cloud: &MesosCloud) -> Option<Self> {
        let text = cloud.annotations().get(RESTORING).filter(|_| is_paused(cloud))?;
        // The first release wrote only the id of the former framework.
        let of_first_release = || Self {
            step: Step::Writing,
            former_frameworks: BTreeSet::from_iter((!text.is_empty()).then(|| text.clone())),
            ..Self::default()
        };
        Some(serde_json::from_str(text).unwrap_or_else(|_| of_first_release()))
    }

    /// Writes it, and pauses the cloud.
    pub async fn write(&self, cloud: &Cloud) -> Result<()> {
        annotate(
            cloud,
            json!({PAUSED_ANNOTATION: "true", RESTORING: serde_json::to_string(self)?}),
        )
        .await
    }

    /// Removes it, and ends the pause that the restore has begun.
    pub async fn remove(&self, cloud: &Cloud) -> Result<()> {
        let paused = if self.stays_paused {
            json!("true")
        } else {
            Value::Null
        };
        annotate(cloud, json!({PAUSED_ANNOTATION: paused, RESTORING: null})).await
    }

    /// Notes that these subtrees are changed too.
    pub fn touch(&mut self, subtrees: BTreeSet<String>) {
        self.touched.extend(subtrees);
        if self.touched.len() > MAX_TOUCHED {
            self.touched = BTreeSet::from(["/".to_owned()]);
        }
    }

    /// The subtrees that are changed, if they are known.
    pub fn touched(&self) -> Option<Vec<String>> {
        (!self.touched.contains("/")).then(|| self.touched.iter().cloned().collect())
    }

    /// What is unfinished.
    pub fn problem(&self) -> String {
        match self.archive.name.as_str() {
            "" => "a restore has not finished".to_owned(),
            archive => format!("the restore of {archive} has not finished"),
        }
    }

    pub const REMEDY: &str =
        "repeat that `kubectl mesos restore` to finish it, or abort it with `kubectl mesos restore --abort`";
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_counts_while_the_cloud_is_paused_and_in_the_form_of_the_first_release_too() {
        let starting = json!({"step": "Starting", "ofALaterRelease": 1}).to_string();
        for (annotations, expected) in [
            (json!({PAUSED_ANNOTATION: "true"}), None),
            (json!({RESTORING: starting}), None),
            (
                json!({PAUSED_ANNOTATION: "true", RESTORING: starting}),
                Some((Step::Starting, 0)),
            ),
            (
                json!({PAUSED_ANNOTATION: "true", RESTORING: "7dcd1a22-0012"}),
                Some((Step::Writing, 1)),
            ),
            (
                json!({PAUSED_ANNOTATION: "true", RESTORING: ""}),
                Some((Step::Writing, 0)),
            ),
        ] {
            let mut cloud = MesosCloud::default();
            cloud.metadata.annotations = serde_json::from_value(annotations.clone()).unwrap();
            let found = Mark::of(&cloud).map(|mark| (mark.step, mark.former_frameworks.len()));
            assert_eq!(found, expected, "{annotations}");
        }
    }
}
