//! The rules for secrets and their uses (`SecretValidation.scala`).

use std::path::Path;

use super::report::Report;
use crate::app::App;
use crate::definition::ContainerKind;
use crate::error::excerpt;
use crate::limits::{MAX_PATH_CHARS, MAX_SECRET_SOURCE_BYTES, MAX_SECRETS};

const UNDEFINED: &str = "references an undefined secret";

pub(super) fn check(app: &App, report: &mut Report<'_>) {
    report.limit("/secrets", app.secrets.len(), MAX_SECRETS);
    for (name, secret) in app.secrets.iter().filter(|(_, secret)| secret.path().is_none()) {
        let error = format_args!(
            "must be the path of a file in the secrets directory, of at most {MAX_SECRET_SOURCE_BYTES} bytes: no path component can be \
             empty, be a single dot, or begin with two dots"
        );
        report.require(
            false,
            format_args!("/secrets/{}/source", excerpt(name)),
            error,
            secret,
        );
    }
    for (variable, secret) in app.secret_variables() {
        let is_defined = app.secrets.contains_key(secret);
        report.require(
            is_defined,
            format_args!("/env/{}/secret", excerpt(variable)),
            UNDEFINED,
            secret,
        );
    }
    let mut paths: Vec<_> = app
        .volumes()
        .iter()
        .map(|volume| Path::new(&volume.container_path))
        .collect();
    paths.sort_unstable();
    for (index, volume) in app.volumes().iter().enumerate() {
        if let Some(secret) = &volume.secret {
            let (place, path) = (format!("/container/volumes({index})"), &volume.container_path);
            report.require(
                app.secrets.contains_key(secret),
                format_args!("{place}/secret"),
                UNDEFINED,
                secret,
            );
            report.add(
                file_problem(app, path).or_else(|| overlap(&paths, Path::new(path))),
                format_args!("{place}/containerPath"),
                path,
            );
            report.require(
                app.cmd.is_some() || app.docker().is_none(),
                &place,
                "a secret's file is written by the task's shell, so an app with an image needs cmd; put the image's entrypoint there",
                path,
            );
        }
    }
    if let Some(secret) = app.pull_secret() {
        let path = "/container/docker/pullConfig";
        let is_supported = app.container_kind() == Some(ContainerKind::Mesos);
        report.require(
            is_supported,
            path,
            "pullConfig is not supported with Docker containerizer",
            (),
        );
        report.require(
            app.secrets.contains_key(secret),
            format_args!("{path}/secret"),
            UNDEFINED,
            secret,
        );
    }
}

/// Why a secret cannot be written to this path.
fn file_problem(app: &App, path: &str) -> Option<&'static str> {
    let mut names = path.strip_prefix('/').unwrap_or(path).split('/');
    if path.chars().count() > MAX_PATH_CHARS {
        Some("error.maxLength")
    } else if path.contains(char::is_control) || names.any(|name| matches!(name, "" | "." | "..")) {
        Some("must be the path of a file, without . and ..")
    } else if matches!(path, "stdout" | "stderr") {
        Some("must not be stdout or stderr, which contain the task's output")
    } else if path.starts_with('/') && app.docker().is_none() {
        Some(
            "must be relative to the sandbox, because a task without an image uses the file system of its agent",
        )
    } else {
        None
    }
}

/// The same if the file would be in another of these sorted paths of volumes, where it outlives the task, or in the way of one.
fn overlap(paths: &[&Path], file: &Path) -> Option<&'static str> {
    let mut directories = file.ancestors().skip(1);
    let is_inside = directories.any(|directory| paths.binary_search(&directory).is_ok());
    // The first path that is not before the file's is its own.
    let next = paths.get(paths.partition_point(|other| *other < file) + 1);
    (is_inside || next.is_some_and(|next| next.starts_with(file)))
        .then_some("must not be in another volume, or contain one")
}
