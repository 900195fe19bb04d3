//! What the agent of the apps proxy reports to the operator.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::cloud::message::Message;

/// The path at which the agent serves [`Routes`].
pub const ROUTES_PATH: &str = "/routes";

/// How the proxy serves the apps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Routes {
    /// Every app of Marathon that has ports, by its id.
    pub apps: BTreeMap<String, AppRoutes>,
}

impl Message for Routes {
    const VERSION: u32 = 1;
}

/// How the proxy serves one app.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppRoutes {
    /// The port on which the proxy listens, by the index of the app's port.
    pub ports: BTreeMap<usize, u16>,
    /// The first few hosts that lead to the app on the HTTP port, each with its path unless that is `/`.
    pub hosts: Vec<String>,
    /// How many of its tasks get requests.
    pub tasks: usize,
    /// What the app asks for and does not get, and why.
    pub refusals: Vec<String>,
    /// Its labels for marathon-lb that have no effect.
    pub ignored_labels: Vec<String>,
}

impl AppRoutes {
    /// The warning about ignored labels, if there are any.
    pub fn label_warning(&self) -> Option<String> {
        let labels = self.ignored_labels.join(", ");
        (!labels.is_empty()).then(|| format!("the apps proxy ignores these labels of marathon-lb: {labels}"))
    }
}
