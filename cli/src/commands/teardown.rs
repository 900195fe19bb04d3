//! Ends a framework that Marathon no longer is, with all its tasks.

use anyhow::{Result, ensure};
use clap::Args;

use crate::backup::marathon;
use crate::backup::teardown::tear_down;
use crate::cluster::cloud::Cloud;

/// Options of `teardown`.
#[derive(Debug, Args)]
pub struct Teardown {
    /// Id of the framework, as shown in the message of the `Stalled` condition.
    #[arg(value_parser = id)]
    framework: String,
}

fn id(text: &str) -> Result<String, &'static str> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if text.is_empty() || !text.chars().all(is_allowed) {
        return Err("a framework id can only contain letters, digits, '-', '_' and '.'");
    }
    Ok(text.to_owned())
}

impl Teardown {
    /// Ends the framework, unless it is the one that Marathon manages.
    pub async fn run(&self, cloud: &Cloud) -> Result<()> {
        let framework = &self.framework;
        ensure!(
            cloud.object.spec.external.is_none(),
            "this command does not change an external cluster: send POST /master/teardown with frameworkId={framework} to its leading master"
        );
        ensure!(
            marathon::framework(cloud).await?.as_ref() != Some(framework),
            "{framework} is the framework of the cloud's Marathon, which manages its tasks: delete or scale the apps instead"
        );
        ensure!(
            tear_down(cloud, framework).await?,
            "Mesos has no framework {framework}"
        );
        println!("the framework {framework} was torn down, and Mesos is stopping its tasks");
        Ok(())
    }
}
