//! Checks whether a cluster suits a cloud, and then the cloud itself. Nothing is changed.

mod compatibility;
mod operator;
mod state;
mod takeover;

use std::path::PathBuf;

use anyhow::{Result, anyhow, ensure};
use clap::Args;

use crate::cluster::cloud::Selection;
use crate::inspect::answer::answer;
use crate::inspect::cluster;
use crate::inspect::finding::Finding;
use crate::inspect::subject::Subject;
use crate::output::text::escaped;

/// Options of `check`.
#[derive(Debug, Args)]
pub struct Check {
    /// Checks whether the cluster can run the MesosCloud in this YAML file; the cloud need not exist yet. Default: the selected cloud, or a
    /// cloud with the default settings. Images are not checked: a cloud's conditions report images that cannot be pulled.
    #[arg(short, long)]
    file: Option<PathBuf>,
}

impl Check {
    /// Prints what is as it should be and what is not. Fails if something keeps a cloud from working.
    pub async fn run(&self, selection: &Selection) -> Result<()> {
        let client = selection.client().await?;
        let version = answer(client.apiserver_version()).await;
        let version = version.map_err(|why| anyhow!("the cluster does not respond: {why}"))?;
        let subject = match &self.file {
            Some(file) => Subject::in_file(file, &client, selection).await?,
            None => Subject::in_cluster(&client, selection).await?,
        };

        let mut findings = vec![cluster::version(&version)];
        findings.extend(Box::pin(cluster::check(&client, &subject)).await);
        let (mut all, mut bad) = (0, 0);
        let mut print = |title: &str, findings: Vec<Finding>| {
            if all > 0 {
                println!();
            }
            println!("{}", escaped(title));
            for finding in findings {
                println!("{finding}");
                all += 1;
                bad += usize::from(matches!(finding, Finding::Bad(..)));
            }
        };
        print(&format!("the cluster, for {}", subject.name), findings);
        print("the operator", operator::check(&client, &subject.namespace).await);
        match subject.live {
            Ok(None) => {}
            Ok(Some(cloud)) => {
                let title = format!("{} in namespace {}", subject.name, subject.namespace);
                print(
                    &title,
                    Box::pin(state::check(&client, cloud, &subject.spec)).await,
                );
            }
            Err(why) => print(
                "the cloud",
                vec![Finding::unknown("the state of the cloud", &why)],
            ),
        }
        ensure!(bad == 0, "{bad} of {all} checks failed");
        Ok(())
    }
}
