//! `spec.updates`.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::common::without_default;

/// When the pods of a running cloud are recreated because a newer operator generates different pods from the same spec. Slaves are
/// never recreated automatically, because that stops their tasks.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    cel,
    validation = Rule::new("self.policy == 'Automatic' || size(self.windows) == 0")
        .message("updates.windows require updates.policy Automatic")
)]
pub struct Updates {
    /// What starts an update.
    ///
    /// - `OnDemand`: the command in the condition `UpdateAvailable`.
    /// - `Automatic`: the operator. It updates one cloud after another, and begins only with clouds that are ready.
    #[serde(default)]
    pub policy: UpdatePolicy,
    /// Times at which automatic updates can start, in UTC. If left out, they can start at any time.
    #[serde(default)]
    #[schemars(length(max = 14))]
    pub windows: Vec<UpdateWindow>,
}

/// What starts an update.
#[derive(JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum UpdatePolicy {
    /// A command.
    #[default]
    OnDemand,
    /// The operator.
    Automatic,
}

/// Hours in which updates can start. All times are in UTC.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UpdateWindow {
    /// Days on which the window opens, by default every day.
    #[serde(default)]
    #[schemars(length(max = 7), transform = without_default)]
    pub days: Vec<Day>,
    /// Time at which the window opens, such as `02:30`.
    #[schemars(length(max = 5))]
    #[x_kube(validation = Rule::new("self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')")
        .message("updates.windows.from must be a time of day such as 02:30"))]
    pub from: String,
    /// Hours for which it stays open.
    #[schemars(range(min = 1, max = 24))]
    pub hours: i32,
}

/// A day of the week.
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub enum Day {
    Monday,
    Tuesday,
    Wednesday,
    Thursday,
    Friday,
    Saturday,
    Sunday,
}
