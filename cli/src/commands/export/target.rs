//! The Marathon that `export` writes for.

use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use anyhow::anyhow;
use clap::ValueEnum;
use kube::config::InferConfigError;
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::spec::Implementation;
use mesoscloud_marathon_api::app::App as Model;
use serde_json::Value;
use tokio::time::timeout;

use super::{downgrade, supported};
use crate::cluster::cloud::{Cloud, Selection};
use crate::marathon::addresses::replace;
use crate::marathon::apps::App;
use crate::marathon::definition::{definition, without_defaults};
use crate::marathon::secrets::unify_variables;
use crate::marathon::template::image_warning;
use crate::output::text::{described, escaped};

/// How long the cluster can take to find the cloud. Files are also exported on machines that do not reach their cluster.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// An implementation of Marathon.
#[derive(Clone, Copy, Debug, ValueEnum)]
#[value(rename_all = "verbatim")]
pub enum Target {
    /// The original Marathon. Apps are written in the format of version 1.1, which every version accepts.
    Mesosphere,
    /// MesosCloud's own Marathon, with the API of version 1.11.
    MesosCloud,
}

impl Target {
    /// The Marathon of a cloud.
    pub fn of(cloud: &MesosCloud) -> Self {
        match cloud.spec.marathon.implementation {
            Implementation::Mesosphere => Self::Mesosphere,
            Implementation::MesosCloud => Self::MesosCloud,
        }
    }

    /// Asks the cluster for the selected cloud's Marathon. If that fails, it says so on standard error, and returns the spec's default.
    pub async fn find(selection: &Selection) -> Self {
        let lookup = async { Cloud::find(&selection.client().await?, selection).await };
        let found = timeout(LOOKUP_TIMEOUT, Box::pin(lookup)).await;
        match found.unwrap_or_else(|_| Err(anyhow!("the cluster does not respond"))) {
            Ok(cloud) => Self::of(&cloud.object),
            Err(error) => {
                let cause = match error.downcast_ref() {
                    Some(InferConfigError { .. }) => "no cluster is configured".to_owned(),
                    None => escaped(&described(&error)),
                };
                eprintln!(
                    "exporting for {}, because the cloud's Marathon implementation is unknown ({cause}): for MesosCloud's own Marathon, \
                     add --implementation MesosCloud",
                    Self::Mesosphere
                );
                Self::Mesosphere
            }
        }
    }

    /// The definition of an app that this Marathon runs already.
    pub fn shorten(self, app: &App) -> Value {
        let implementation = match self {
            Self::Mesosphere => Implementation::Mesosphere,
            Self::MesosCloud => Implementation::MesosCloud,
        };
        without_defaults(&definition(app), &implementation)
    }

    /// The definition of any app for this Marathon, and a comment on everything that has another meaning now, or will not work.
    pub fn translate(self, app: &App) -> (Value, Vec<String>) {
        let (mut definition, mut comments) = match self {
            Self::Mesosphere => downgrade::translate(definition(app)),
            Self::MesosCloud => supported::translate(definition(app)),
        };
        unify_variables(&mut definition);
        let mut model = Model::read_unchecked(&definition).unwrap_or_default();
        comments.extend(image_warning(&model));
        for (address, found) in replace(&mut model, |_, _| None) {
            let places = found.places.into_iter().collect::<Vec<_>>().join(", ");
            comments.push(format!(
                "{places}: {address} does not resolve in a cloud by default: for names of Mesos-DNS, apply \
                 manifests/mesos-dns/mesos-dns.yaml as docs/apps-proxy.md explains, or use the address that kubectl mesos apps shows"
            ));
        }
        (definition, comments)
    }
}

impl Display for Target {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Mesosphere => "Marathon 1.1",
            Self::MesosCloud => "MesosCloud's Marathon",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::marathon::schema::{is_pod, malformed};

    #[test]
    fn a_malformed_app_is_exported_with_its_id() {
        for app in malformed().into_iter().filter(|app| !is_pod(app)).map(App::from) {
            for target in [Target::Mesosphere, Target::MesosCloud] {
                assert_eq!(target.translate(&app).0["id"], app.shown["id"]);
            }
        }
    }
}
