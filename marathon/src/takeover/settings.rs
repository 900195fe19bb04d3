//! Compares this Marathon's settings with what the original and its apps need.

use std::path::Path;

use mesoscloud_marathon_api::app::{ANY_ROLE, App};
use mesoscloud_marathon_api::takeover::{Obstacle, Original};

use crate::leader::secrets;
use crate::settings::Settings;

/// The settings with which this Marathon would not go on as the original does.
pub fn setting_obstacles(settings: &Settings, original: &Original) -> Vec<Obstacle> {
    let role = original.info.role.as_deref().unwrap_or(ANY_ROLE);
    let other_role = (settings.mesos_role != role).then(|| {
        Obstacle::lasting(format!(
            "the original has the role {role}, but this Marathon has {}; use the original's --mesos_role",
            settings.mesos_role
        ))
    });
    let apps = original.apps.iter().map(|it| &it.app);
    let without_secrets = apps.filter_map(|app| missing_secret(settings.secrets_directory.as_deref(), app));
    other_role.into_iter().chain(without_secrets).collect()
}

/// The first secret of an app that cannot be read from this directory.
fn missing_secret(directory: Option<&Path>, app: &App) -> Option<Obstacle> {
    let sources = app.secrets.values().map(|secret| secret.source.clone());
    let mut secrets = secrets::read_all(directory, sources.collect()).0.into_iter();
    let (source, why) = secrets.find_map(|(source, value)| Some((source, value.err()?)))?;
    let reason = format!(
        "its next task could not start without the secret {source}: {why}; provide it with --secrets_directory, or in a cloud, with \
         spec.marathon.appSecrets"
    );
    Some(Obstacle::lasting(reason).of(&app.id))
}

#[cfg(test)]
mod tests {
    use mesoscloud_marathon_api::definition::Secret;

    use super::*;

    #[test]
    fn an_app_whose_secret_cannot_be_read_is_an_obstacle() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("db_password"), "sesame").unwrap();
        for (directory, source, expected) in [
            (Some(directory.path()), "/db/password", None),
            (Some(directory.path()), "/other", Some("has no file other")),
            (None, "/db/password", Some("has no --secrets_directory")),
        ] {
            let mut app = App::default();
            app.secrets.insert(
                "s".to_owned(),
                Secret {
                    source: source.to_owned(),
                },
            );
            let reason = missing_secret(directory, &app).map(|obstacle| obstacle.reason);
            assert_eq!(reason.is_some(), expected.is_some(), "{source}");
            assert!(
                reason
                    .zip(expected)
                    .is_none_or(|(reason, expected)| reason.contains(expected))
            );
        }
    }
}
