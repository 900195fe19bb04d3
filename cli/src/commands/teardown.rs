//! Ends a framework that Marathon no longer is, with all its tasks.

use anyhow::{Result, ensure};
use clap::Args;

use crate::backup::marathon;
use crate::backup::teardown::tear_down;
use crate::cluster::cloud::Cloud;

/// Options of `teardown`.
#[derive(Debug, Args)]
pub struct Teardown {
    /// The id of the framework, as the condition `Stalled` names it.
    #[arg(value_parser = id)]
    framework: String,
}

fn id(text: &str) -> Result<String, &'static str> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if text.is_empty() || !text.chars().all(is_allowed) {
        return Err("the id of a framework consists of letters, digits and '-'");
    }
    Ok(text.to_owned())
}

impl Teardown {
    /// Ends the framework, unless it is the one that Marathon manages.
    pub async fn run(&self, cloud: &Cloud) -> Result<()> {
        let framework = &self.framework;
        ensure!(
            cloud.object.spec.external.is_none(),
            "the masters of an external cluster are not changed from here: send POST /master/teardown with frameworkId={framework} to \
             the leading one"
        );
        ensure!(
            marathon::framework(cloud).await?.as_ref() != Some(framework),
            "{framework} is the framework of the cloud's Marathon, which manages its tasks: delete or scale the apps instead"
        );
        ensure!(
            tear_down(cloud, framework).await?,
            "Mesos has no framework {framework}"
        );
        println!("the framework {framework} is torn down, and its tasks end");
        Ok(())
    }
}
