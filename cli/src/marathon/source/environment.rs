//! Divides a repository into environments, such as production and staging, which have different versions of the same apps.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};

use super::group::settle;
use crate::marathon::apps::App;

/// A file with apps.
pub struct File {
    pub path: PathBuf,
    /// No two of them have the same id.
    pub apps: Vec<App>,
}

/// Apps that belong together. No two of them have the same id.
#[derive(Debug, Default)]
pub struct Environment {
    /// The file or folder that contains all of them, and no other environment.
    pub source: PathBuf,
    /// Its own folder below the one that was read; empty if there is only one environment.
    pub folder: PathBuf,
    /// Sorted by id.
    pub apps: Vec<App>,
}

/// Divides the files below `root` by folders, until no environment has two versions of an app.
pub fn divide(root: &Path, files: Vec<File>) -> Vec<Environment> {
    let mut environments = Vec::new();
    let mut rest = vec![(root.to_owned(), PathBuf::new(), files)];
    while let Some((source, folder, files)) = rest.pop() {
        if let Some(apps) = merge(&files) {
            environments.push(Environment { source, folder, apps });
            continue;
        }
        let depth = folder.components().count() + 1;
        let mut parts = BTreeMap::<PathBuf, Vec<File>>::new();
        for file in files {
            let path = file.path.strip_prefix(root).unwrap_or(&file.path);
            let part = path.components().take(depth).collect();
            parts.entry(part).or_default().push(file);
        }
        // A file's folder has no extension, unless another part has the same name then.
        let shortened = |part: &Path, files: &[File]| {
            let is_file = files.iter().any(|file| file.path == root.join(part));
            is_file.then(|| part.with_extension(""))
        };
        let mut names = BTreeMap::<PathBuf, usize>::new();
        for (part, files) in &parts {
            for name in shortened(part, files).into_iter().chain([part.clone()]) {
                *names.entry(name).or_default() += 1;
            }
        }
        rest.extend(parts.into_iter().rev().map(|(part, files)| {
            let short = shortened(&part, &files).filter(|name| names[name] == 1);
            (root.join(&part), short.unwrap_or(part), files)
        }));
    }
    environments
}

/// All apps of these files, unless there are two versions of one.
fn merge(files: &[File]) -> Option<Vec<App>> {
    let mut apps = BTreeMap::new();
    for app in files.iter().flat_map(|file| &file.apps) {
        if apps.insert(app.id(), app).is_some_and(|known| known != app) {
            return None;
        }
    }
    let mut apps: Vec<_> = apps.into_values().cloned().collect();
    settle(&mut apps);
    Some(apps)
}

/// The apps of the only environment. If there are several, the message names two of them.
pub fn only(mut environments: Vec<Environment>) -> Result<Vec<App>> {
    let mut known = BTreeMap::new();
    for environment in &environments {
        for app in &environment.apps {
            let (first, version) = known.entry(app.id()).or_insert((&environment.source, app));
            if *version != app {
                let (first, source) = (first.display(), environment.source.display());
                bail!(
                    "{first} and {source} contain different versions of {}: choose one of them, for example --from {first}",
                    app.id()
                );
            }
        }
    }
    Ok(environments.pop().unwrap_or_default().apps)
}
