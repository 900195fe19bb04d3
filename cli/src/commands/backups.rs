//! Lists the archives of `spec.backup`.

use std::fmt::Write as _;

use anyhow::Result;
use clap::Args;

use crate::backup::storage::retention::Entry;
use crate::backup::storage::store::Store;
use crate::cluster::cloud::Cloud;
use crate::output::format::Output;
use crate::output::text::escaped;

/// Options of `backups`.
#[derive(Debug, Args)]
#[command(
    after_help = "Fields of `-o json`, for each archive: time, name, bytes, own (whether this cloud wrote it, rather than another one with \
         the same name), and expires (whether spec.backup.keep applies to it)"
)]
pub struct List {
    #[command(flatten)]
    output: Output,
}

impl List {
    /// Prints them, the oldest first.
    pub async fn run(&self, cloud: &Cloud) -> Result<()> {
        let store = Store::of(cloud, false)?;
        let entries = store.list().await?;
        self.output.print(&entries, || text(&store.to_string(), &entries))
    }
}

fn text(store: &str, entries: &[Entry]) -> String {
    let store = escaped(store);
    if entries.is_empty() {
        return format!("{store} has no archives yet\n");
    }
    let mut text = format!("{store}:\n");
    for entry in entries {
        let time = entry.time.strftime("%F %T UTC");
        let note = match (entry.own, entry.expires) {
            (_, true) => "",
            (true, false) => "  from an earlier framework, so it never expires",
            (false, false) => "  from another cloud with this name, so it never expires",
        };
        let _ = writeln!(
            text,
            "{}  {time}  {:>6} KiB{note}",
            escaped(&entry.name),
            entry.bytes.div_ceil(1024)
        );
    }
    text
}
