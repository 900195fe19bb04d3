//! Writes a file for each app to a folder, where those of an earlier conversion may be.

use std::collections::BTreeSet;
use std::fs::{create_dir_all, read_to_string, write};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use crate::marathon::secrets::Secrets;
use crate::marathon::source::{files_below, list};

/// How each result begins.
pub const TITLE: &str = "Marathon's app ";

/// The result for one app.
pub struct Output {
    /// Name of its Deployment.
    pub name: String,
    pub yaml: String,
    pub secrets: Vec<Value>,
}

/// A folder for the results.
pub struct Folder<'a> {
    path: &'a Path,
    secrets: &'a Secrets,
    /// The files of this conversion, relative to the folder.
    files: BTreeSet<PathBuf>,
}

impl<'a> Folder<'a> {
    pub fn new(path: &'a Path, secrets: &'a Secrets) -> Self {
        let files = BTreeSet::new();
        Self { path, secrets, files }
    }

    /// Writes the result for an app to the folder of its environment, and its Secrets to theirs.
    pub fn write(&mut self, environment: &Path, output: &Output) -> Result<()> {
        let file = environment.join(format!("{}.yaml", output.name));
        self.files.insert(file.clone());
        let secrets = self.secrets.write_below(&file, &output.secrets)?;
        replace_file(&self.path.join(file), &format!("{}{secrets}", output.yaml))
    }

    /// Lists on standard error the files of earlier conversions that this one has not replaced.
    pub fn list_old_files(&self) -> Result<()> {
        let mut old = Vec::new();
        let files = if self.path.is_dir() {
            files_below(self.path)?
        } else {
            Vec::new()
        };
        for path in files {
            let file = path.strip_prefix(self.path).unwrap_or(&path);
            if !self.files.contains(file) && read_to_string(&path).is_ok_and(|text| is_ours(&text)) {
                let secrets = self.secrets.file_below(file).filter(|secrets| secrets.exists());
                old.extend([path.clone()].into_iter().chain(secrets));
            }
        }
        let old: Vec<_> = old.iter().map(|path| path.display().to_string()).collect();
        list(
            "these files are from an earlier conversion: delete those whose apps no longer exist or now have another file, or kubectl \
             apply will create their objects again",
            &old,
        );
        Ok(())
    }
}

/// Whether `convert` has written this text.
fn is_ours(text: &str) -> bool {
    text.starts_with(&format!("# {TITLE}"))
}

/// Writes a file. It only replaces what this command has written before.
fn replace_file(path: &Path, yaml: &str) -> Result<()> {
    let shown = path.display();
    if let Ok(known) = read_to_string(path) {
        ensure!(
            is_ours(&known),
            "{shown} was not written by this command: choose another directory"
        );
    }
    let folder = path.parent().unwrap_or(path);
    let written = create_dir_all(folder).and_then(|()| write(path, yaml));
    written.with_context(|| shown.to_string())
}
