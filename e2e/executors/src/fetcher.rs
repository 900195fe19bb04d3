//! Brings a task's URIs into its sandbox, as `MESOS_FETCHER_INFO` says (`mesos/fetcher/fetcher.proto`).

use std::fs::{self, File, Permissions};
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use reqwest::Client;
use serde::Deserialize;

/// What unpacks an archive into the current folder, by the end of its name. The owners in an archive are ignored.
const UNPACKING: [(&str, &str); 9] = [
    (".tar", "tar -xof \"$0\""),
    (".tgz", "tar -xof \"$0\""),
    (".tar.gz", "tar -xof \"$0\""),
    (".tbz2", "tar -xof \"$0\""),
    (".tar.bz2", "tar -xof \"$0\""),
    (".txz", "tar -xof \"$0\""),
    (".tar.xz", "tar -xof \"$0\""),
    (".zip", "unzip -o \"$0\""),
    (".gz", "gzip -dc \"$0\" >\"$(basename \"$0\" .gz)\""),
];

#[derive(Deserialize)]
struct FetcherInfo {
    sandbox_directory: PathBuf,
    cache_directory: PathBuf,
    items: Vec<Item>,
    user: Option<String>,
}

#[derive(Deserialize)]
struct Item {
    uri: Uri,
    action: String,
    /// Only of what the agent keeps in its cache.
    cache_filename: Option<String>,
}

#[derive(Deserialize)]
struct Uri {
    value: String,
    executable: bool,
    extract: bool,
    /// Marathon's `destPath`.
    output_file: Option<String>,
}

pub async fn run() -> Result<()> {
    let info = std::env::var("MESOS_FETCHER_INFO").context("MESOS_FETCHER_INFO")?;
    let info: FetcherInfo = serde_json::from_str(&info).context("MESOS_FETCHER_INFO")?;
    for item in &info.items {
        let uri = &item.uri.value;
        let fetched = info.fetch(item).await;
        fetched.with_context(|| format!("Failed to fetch '{uri}'"))?;
        eprintln!("Fetched '{uri}'");
    }
    if let Some(user) = &info.user {
        // With a colon, to the group of the user, too.
        let owner = format!("{user}:");
        run_program(
            Command::new("chown")
                .args(["-R", "-h", &owner])
                .arg(&info.sandbox_directory),
        )?;
    }
    Ok(())
}

impl FetcherInfo {
    async fn fetch(&self, item: &Item) -> Result<()> {
        let uri = &item.uri;
        let name = uri.value.rsplit('/').next().unwrap_or_default();
        let target = self
            .sandbox_directory
            .join(uri.output_file.as_deref().unwrap_or(name));
        fs::create_dir_all(target.parent().context("The file has no name")?)?;
        let mut source = target.clone();
        if let Some(name) = &item.cache_filename {
            fs::create_dir_all(&self.cache_directory)?;
            source = self.cache_directory.join(name);
        }
        if item.action != "RETRIEVE_FROM_CACHE" {
            download(&uri.value, &source).await?;
        }
        // The name of the downloaded file decides, and the content goes to the top of the sandbox, wherever that file is.
        let downloaded = source.to_string_lossy();
        let unpacking = UNPACKING.iter().find(|(end, _)| downloaded.ends_with(end));
        if let Some((_, script)) = unpacking.filter(|_| uri.extract && !uri.executable) {
            let mut shell = Command::new("sh");
            shell.args(["-c", script]).arg(&source);
            return run_program(shell.current_dir(&self.sandbox_directory));
        }
        if source != target {
            fs::copy(&source, &target)?;
        }
        if uri.executable {
            fs::set_permissions(&target, Permissions::from_mode(0o755))?;
        }
        Ok(())
    }
}

async fn download(uri: &str, target: &Path) -> Result<()> {
    if !uri.starts_with("http") {
        fs::copy(uri.trim_start_matches("file://"), target)?;
        return Ok(());
    }
    let mut client = Client::builder();
    if !uri.starts_with("https:") {
        // The machine needs no certificates then.
        client = client.tls_certs_only([]);
    }
    let mut answer = client.build()?.get(uri).send().await?;
    ensure!(
        answer.status() == 200,
        "The server responds with {}",
        answer.status()
    );
    let mut file = File::create(target)?;
    while let Some(chunk) = answer.chunk().await? {
        file.write_all(&chunk)?;
    }
    Ok(())
}

fn run_program(command: &mut Command) -> Result<()> {
    let status = command.status()?;
    ensure!(status.success(), "{command:?} ended with {status}");
    Ok(())
}
