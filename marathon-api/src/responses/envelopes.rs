//! The small responses, and the objects around apps.

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::beginning::Beginning;

/// The path of all apps, with everything that tells which of their tasks serve.
pub const APPS: &str =
    "/v2/apps?embed=apps.counts&embed=apps.deployments&embed=apps.tasks&embed=apps.readiness";
/// Adds the last failure of each app to [`APPS`].
pub const WITH_FAILURES: &str = "&embed=apps.lastTaskFailure";
/// The path of the [`Pod`]s, which exist since Marathon 1.4.
pub const PODS: &str = "/v2/pods/::status";
/// The largest number of apps that are read.
pub const MAX_APPS: usize = 100_000;

/// The response for [`APPS`]. Each app is parsed separately, so that a reader can keep only a part of it.
#[derive(Deserialize)]
pub struct Apps<'a> {
    #[serde(borrow)]
    pub apps: Option<Beginning<&'a RawValue, { MAX_APPS + 1 }>>,
}

/// The path of one app, with the same details as [`APPS`].
pub fn app_path(id: &str) -> String {
    format!("/v2/apps{id}?embed=app.tasks&embed=app.deployments&embed=app.readiness")
}

/// The response for one app.
#[derive(Deserialize)]
pub struct One<T> {
    pub app: T,
}

/// An app or a deployment of which only the id is read.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Identified {
    pub id: String,
}

/// The response to a change of an app.
#[derive(Deserialize)]
pub struct Changed {
    pub version: String,
}

/// The response for `/v2/apps/ID/versions`.
#[derive(Deserialize)]
pub struct Versions {
    pub versions: Beginning<String, 100_000>,
}

/// An item of `/v2/deployments`.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Deployment {
    pub affected_apps: Beginning<String, MAX_APPS>,
}

/// The status of a pod: containers that run side by side.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Pod {
    pub id: String,
    /// The pod as it was defined. Only the command line reads it.
    pub spec: Value,
    instances: Beginning<PodInstance, 100_000>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct PodInstance {
    status: String,
}

impl Pod {
    /// How many instances serve, and how many should.
    pub fn counts(&self) -> (i64, i64) {
        let stable = self.instances.iter().map(|it| i64::from(it.status == "STABLE"));
        (
            stable.sum(),
            self.spec["scaling"]["instances"].as_i64().unwrap_or_default(),
        )
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn instances_of_a_pod_serve_when_they_are_stable() {
        let pod = json!({"spec": {"scaling": {"instances": 3}}, "instances": [{"status": "STABLE"}, {"status": "DEGRADED"}]});
        assert_eq!(Pod::deserialize(pod).unwrap().counts(), (1, 3));
    }
}
