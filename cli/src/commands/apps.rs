//! Lists and restarts the apps of a cloud.

use anyhow::Result;
use kube::ResourceExt;
use reqwest::Method;
use serde::Serialize;

use crate::cluster::cloud::Cloud;
use crate::marathon::apps::{apps_of, pods_of};
use crate::output::format::Output;
use crate::output::table::table;

/// An app or pod in the list for programs.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Listed {
    id: String,
    is_pod: bool,
    ready: i64,
    desired: i64,
    marathon_app: Option<String>,
    addresses: Vec<String>,
}

/// What `--help` says about the fields of an app.
pub const FIELDS: &str = "\
Fields of `-o json`, for each app and pod:
  id              its id in Marathon
  isPod           whether it is a Marathon pod, true or false
  ready, desired  how many instances are serving, and how many there should be
  marathonApp     the name of its MarathonApp, or null
  addresses       the first port of each serving task, as host:port";

/// Prints the apps and pods of a cloud, including those without a MarathonApp.
pub async fn print(cloud: &Cloud, output: Output) -> Result<()> {
    let listed = |id: &str, (ready, desired)| Listed {
        id: id.to_owned(),
        ready,
        desired,
        ..Listed::default()
    };
    let mut all = Vec::new();
    for app in apps_of(cloud).await? {
        all.push(Listed {
            marathon_app: app.declared.as_ref().map(ResourceExt::name_any),
            addresses: app.addresses()?,
            ..listed(app.id(), app.counts()?)
        });
    }
    all.extend(pods_of(cloud).await?.iter().map(|pod| Listed {
        is_pod: true,
        ..listed(&pod.id, pod.counts())
    }));
    output.print(&all, || {
        let mut rows = vec![["APP", "READY", "MARATHONAPP", "ADDRESSES"].map(str::to_owned)];
        rows.extend(all.iter().map(|listed| {
            let kind = if listed.is_pod { " (pod)" } else { "" };
            [
                format!("{}{kind}", listed.id),
                format!("{}/{}", listed.ready, listed.desired),
                listed.marathon_app.clone().unwrap_or_default(),
                listed.addresses.join(" "),
            ]
        }));
        table(&rows)
    })
}

/// Makes Marathon replace the tasks of an app.
pub async fn restart(cloud: &Cloud, id: &str) -> Result<()> {
    let path = format!("/v2/apps/{id}/restart");
    cloud.request_marathon(Method::POST, &path).await?;
    println!("Marathon is replacing the tasks of /{id}");
    Ok(())
}
