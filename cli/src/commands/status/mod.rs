//! Shows clouds: one on a whole screen, or all of them in one line each.

mod screen;
mod state;

use std::io::{Write as _, stdout};
use std::pin::pin;
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::Args;
use futures::stream::select;
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use kube::Api;
use kube::api::ListParams;
use kube::runtime::{WatchStreamExt as _, watcher};
use mesoscloud_crds::{MarathonApp, MesosCloud};
use tokio::time::sleep;

use self::screen::{overview, screen};
pub use self::state::FIELDS;
use self::state::State;
use crate::cluster::cloud::{Cloud, Selection};
use crate::output::format::Output;
use crate::output::text::{described, escaped};

/// Pause after the API server has not answered.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// Clears the screen of a terminal.
const CLEAR: &str = "\x1b[2J\x1b[H";

/// Options of `status`.
#[derive(Debug, Args)]
pub struct Status {
    /// Refreshes the screen whenever something changes.
    #[arg(short, long, conflicts_with = "output")]
    watch: bool,
    /// Shows the clouds in all namespaces, one per line, and their problems.
    #[arg(short = 'A', long)]
    all_namespaces: bool,
    #[command(flatten)]
    output: Output,
}

impl Status {
    /// Prints the state of the cloud, or of all; with `watch`, again whenever a cloud or an app changes.
    pub async fn run(&self, selection: &Selection) -> Result<()> {
        ensure!(
            !self.all_namespaces || selection.cloud.is_none(),
            "--all-namespaces shows every cloud: leave out --cloud"
        );
        let client = selection.client().await?;
        let (clouds, apps) = if self.all_namespaces {
            (
                Api::<MesosCloud>::all(client.clone()),
                Api::<MarathonApp>::all(client.clone()),
            )
        } else {
            (
                Api::default_namespaced(client.clone()),
                Api::default_namespaced(client.clone()),
            )
        };
        let find = async || {
            let found = if self.all_namespaces {
                clouds.list(&ListParams::default()).await?.items
            } else {
                vec![Cloud::find(&client, selection).await?.object]
            };
            let apps = apps.list(&ListParams::default()).await?.items;
            let states = found.iter().map(|cloud| State::new(cloud, &apps));
            anyhow::Ok(states.collect::<Vec<_>>())
        };
        let text = |states: &[State]| match states {
            [state] if !self.all_namespaces => screen(state),
            states => overview(states),
        };
        if !self.watch {
            let states = find().await?;
            return match &states[..] {
                [state] if !self.all_namespaces => self.output.print(state, || text(&states)),
                states => self.output.print(&states, || text(states)),
            };
        }

        let config = watcher::Config::default();
        let cloud_changes = watcher(clouds.clone(), config.clone())
            .default_backoff()
            .touched_objects();
        let app_changes = watcher(apps.clone(), config).default_backoff().touched_objects();
        let mut changes = pin!(select(cloud_changes.map_ok(drop), app_changes.map_ok(drop)));
        loop {
            let found = find().await;
            let has_failed = found.is_err();
            let shown = found.map(|states| text(&states));
            let shown = shown.unwrap_or_else(|error| format!("{}\n", escaped(&described(&error))));
            print!("{CLEAR}{shown}");
            stdout().flush()?;
            if has_failed {
                sleep(RETRY_INTERVAL).await;
                continue;
            }
            // An interrupted watch restarts automatically. Changes that arrive together are shown together.
            changes.next().await;
            while changes.next().now_or_never().flatten().is_some() {}
        }
    }
}
