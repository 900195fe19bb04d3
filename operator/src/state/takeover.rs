//! How far a change of `spec.marathon.implementation` has come.
//!
//! Each step is a Job that runs `mesoscloud-marathon takeover`. Its [`Record`] is an annotation of Marathon's StatefulSet, so one write
//! notes a step and stops or starts the Marathons for it. Whose data counts is decided in ZooKeeper, by those commands.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Container, Pod};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::hash::content_hash;
use mesoscloud_common::cloud::takeover::COMPONENT;
use mesoscloud_crds::spec::Implementation;
use mesoscloud_marathon_api::takeover::{Outcome, Report};
use serde::{Deserialize, Serialize};

use super::member::program_of;
use super::world::Objects;

/// Annotation of Marathon's StatefulSet with the [`Record`].
pub const RECORD_ANNOTATION: &str = "mesoscloud.io/takeover";
/// A variable that every release has set for the original, and that no spec may name.
pub const ORIGINALS_VARIABLE: &str = "LIBPROCESS_IP";
/// The longest output of a command without a report that is quoted, in characters.
const MAX_OUTPUT_CHARACTERS: usize = 600;

/// A step of the takeover, or of the way back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// The original serves, while its apps are checked and copied.
    Prepare,
    /// No Marathon runs, while the copy is verified and the original is fenced.
    Commit,
    /// Our Marathon serves, while it is found out what the way back would undo.
    Preview,
    /// No Marathon runs, while it is verified that no change has been added to the approved ones.
    Confirm,
    /// No Marathon runs, while the fence is removed.
    Revert {
        /// Whether the user has approved that changes of apps are undone.
        discards_changes: bool,
    },
}

impl Step {
    /// Whether the Marathons are stopped for it.
    pub fn stops_marathon(self) -> bool {
        matches!(self, Self::Commit | Self::Confirm | Self::Revert { .. })
    }
}

/// The present attempt at a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Record {
    /// The step.
    pub step: Step,
    /// When the attempt was noted.
    pub since: Timestamp,
    /// How many seconds after that it begins.
    pub pause: u32,
    /// How often the Marathons were stopped in vain.
    pub outages: u32,
    /// Why the last attempt did not succeed.
    pub setback: Option<Setback>,
}

/// Why an attempt did not succeed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Setback {
    /// For the status.
    pub message: String,
    /// Whether it stays until a person acts.
    pub needs_person: bool,
    /// The code that approves the way back, if only that is missing.
    pub code: Option<String>,
}

/// What a plan has decided about the change.
#[derive(Clone, Debug, Default)]
pub enum Takeover {
    /// The implementation stays.
    #[default]
    None,
    /// The Marathons keep their pod template.
    UnderWay {
        /// What their StatefulSet notes.
        record: Record,
        /// Whether the attempt has a Job.
        has_job: bool,
    },
    /// They get the other implementation now.
    Switching,
}

impl Takeover {
    /// The record, while the change is under way.
    pub fn record(&self) -> Option<&Record> {
        match self {
            Self::UnderWay { record, .. } => Some(record),
            Self::None | Self::Switching => None,
        }
    }
}

impl Record {
    /// That of a StatefulSet. Without a readable one, the change begins again, which every step allows.
    pub fn of(set: &StatefulSet) -> Option<Self> {
        serde_json::from_str(set.annotations().get(RECORD_ANNOTATION)?).ok()
    }

    /// The name of the attempt's Job.
    pub fn job(&self, cloud: &str) -> String {
        let hash = content_hash(&(self.step, self.since, self.pause));
        format!("{cloud}-{COMPONENT}-{hash:.8}")
    }
}

/// The container of Marathon in a StatefulSet.
pub fn marathon_of(set: &StatefulSet) -> Option<&Container> {
    program_of(Component::Marathon, set.spec.as_ref()?.template.spec.as_ref()?)
}

/// Which Marathon runs in a container.
pub fn implementation_of(marathon: &Container) -> Implementation {
    let mut variables = marathon.env.iter().flatten();
    if variables.any(|variable| variable.name == ORIGINALS_VARIABLE) {
        Implementation::Mesosphere
    } else {
        Implementation::MesosCloud
    }
}

/// How the Job of this name has ended, if it has.
pub fn result(live: &Objects, name: &str) -> Option<Report> {
    let job = live.jobs.iter().find(|job| job.name_any() == name)?;
    let is_its = |pod: &&Pod| {
        let mut owners = pod.owner_references().iter();
        owners.any(|owner| Some(&owner.uid) == job.metadata.uid.as_ref())
    };
    let pod = live.pods.iter().map(AsRef::as_ref).find(is_its);
    let statuses = pod.and_then(|pod| pod.status.as_ref()?.container_statuses.as_ref());
    if let Some(ended) = statuses.and_then(|all| all.first()?.state.as_ref()?.terminated.as_ref()) {
        let output = ended.message.as_deref().unwrap_or_default().trim();
        return Some(serde_json::from_str(output).unwrap_or_else(|_| {
            let output: String = output.chars().take(MAX_OUTPUT_CHARACTERS).collect();
            let message = format!("the command exited with code {}: {output}", ended.exit_code);
            Report::new(Outcome::Failed, message)
        }));
    }
    // The watch of pods may lag behind that of Jobs. So a pod that it still shows is waited for, unless it is being deleted.
    let mut conditions = job
        .status
        .iter()
        .flat_map(|status| status.conditions.iter().flatten());
    let end = conditions
        .find(|end| ["Failed", "Complete"].contains(&end.type_.as_str()) && end.status == "True")?;
    let is_running = |pod: &Pod| {
        let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
        pod.metadata.deletion_timestamp.is_none() && phase != Some("Failed")
    };
    let why = end.message.as_deref().unwrap_or("its pod is gone");
    let message = format!("the Job {name} finished without a result: {why}");
    (!pod.is_some_and(is_running)).then(|| Report::new(Outcome::Failed, message))
}
