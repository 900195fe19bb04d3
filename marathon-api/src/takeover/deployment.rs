//! A deployment that the original has not finished, as `/v2/deployments` shows it.

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// A deployment of the original, which MesosCloud's Marathon continues.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OriginalDeployment {
    /// The id, which it keeps.
    pub id: String,
    /// The version that it leads to.
    pub version: Timestamp,
    /// All its steps, including the completed ones.
    pub steps: Vec<OriginalStep>,
    /// The number of the step that it has reached, counted from 1.
    pub current_step: usize,
}

/// Actions that happen at the same time.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct OriginalStep {
    /// At most one for each app.
    pub actions: Vec<OriginalAction>,
}

/// What a step does with one app or pod.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct OriginalAction {
    /// For example `RestartApplication`. Version 1.1 names the field `type`.
    #[serde(alias = "type")]
    pub action: String,
    /// The action of a pod has none.
    pub app: Option<String>,
}

impl OriginalDeployment {
    /// The id of the app of each action.
    pub fn apps(&self) -> impl Iterator<Item = &String> {
        let actions = self.steps.iter().flat_map(|step| &step.actions);
        actions.filter_map(|action| action.app.as_ref())
    }
}
