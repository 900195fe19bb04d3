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
#[derive(Debug, Serialize)]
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
    let apps = apps_of(cloud).await?;
    let apps = apps.iter().map(|app| Listed {
        id: app.id().to_owned(),
        is_pod: false,
        ready: app.serving(),
        desired: app.instances(),
        marathon_app: app.declared.as_ref().map(ResourceExt::name_any),
        addresses: app.addresses(),
    });
    let pods = pods_of(cloud).await?.into_iter().map(|pod| Listed {
        id: pod.id,
        is_pod: true,
        ready: pod.serving,
        desired: pod.instances,
        marathon_app: None,
        addresses: Vec::new(),
    });
    let all: Vec<_> = apps.chain(pods).collect();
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
