//! Compares this Marathon's settings with what the original and its apps need.

use std::path::Path;
use std::time::Duration;

use mesoscloud_marathon_api::app::{ANY_ROLE, App};
use mesoscloud_marathon_api::error::excerpt;
use mesoscloud_marathon_api::takeover::{Obstacle, Original, ShownSettings};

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
    let ignored = settings.ignored().into_iter();
    let ignored =
        ignored.map(|what| Obstacle::lasting(format!("{what}; to accept that, remove it from the settings")));
    let differences = differences(settings, &original.info.settings);
    other_role
        .into_iter()
        .chain(differences)
        .chain(ignored)
        .chain(without_secrets)
        .collect()
}

/// The settings that the original shows and this Marathon lacks. More origins, more features and longer timeouts take nothing away.
fn differences(own: &Settings, shown: &ShownSettings) -> impl Iterator<Item = Obstacle> {
    let policy = own.policy();
    let other_text = |shown: &Option<String>, own: &str| shown.clone().filter(|shown| shown != own);
    let other_port = |shown: Option<u32>, own| shown.filter(|it| *it != own).map(|it| it.to_string());
    let is_allowed = |origin: &String| {
        origin.is_empty()
            || own
                .allowed_origins()
                .any(|own| own == "*" || own.eq_ignore_ascii_case(origin))
    };
    let origins = shown.access_control_allow_origin.as_ref();
    let enforcement = shown.new_group_enforce_role.as_deref().map(str::to_lowercase);
    let kill_events = shown.features.iter().flatten().find(|it| *it == "task_killing");
    let failover = shown.failover_timeout.filter(|it| *it > own.failover_timeout);
    let launch = shown
        .task_launch_timeout
        .filter(|it| Duration::from_millis(*it) > own.task_launch_timeout);
    let other_ports =
        "apps would get service ports from another range, and could lose the ones that they have";
    let rows = [
        (
            "local_port_min",
            other_port(shown.local_port_min, policy.service_ports.start),
            other_ports,
        ),
        (
            "local_port_max",
            other_port(shown.local_port_max, policy.service_ports.end),
            other_ports,
        ),
        (
            "new_group_enforce_role",
            other_text(
                &enforcement,
                if policy.new_groups_enforce_role {
                    "top"
                } else {
                    "off"
                },
            ),
            "apps in new groups would get another role",
        ),
        (
            "access_control_allow_origin",
            origins
                .filter(|it| !it.iter().all(is_allowed))
                .map(|it| it.join(",")),
            "the web pages of those origins could not use the API",
        ),
        (
            "mesos_bridge_name",
            other_text(&shown.mesos_bridge_name, &policy.bridge_name),
            "Mesos containers on the bridge would join another network",
        ),
        (
            "mesos_user",
            other_text(&shown.mesos_user, &own.mesos_user),
            "tasks could run as another user",
        ),
        (
            "framework_name",
            other_text(&shown.framework_name, &own.framework_name),
            "the framework would be renamed, and with it the apps' names in Mesos-DNS",
        ),
        (
            "enable_features",
            kill_events.filter(|_| !own.has_task_killing()).cloned(),
            "load balancers would get no event before a task is killed",
        ),
        (
            "failover_timeout",
            failover.map(|it| it.to_string()),
            "Mesos would kill all tasks sooner when no Marathon runs",
        ),
        (
            "task_launch_timeout",
            launch.map(|it| it.to_string()),
            "tasks that start slowly would be killed sooner",
        ),
    ];
    rows.into_iter().filter_map(|(flag, value, effect)| {
        Some(Obstacle::lasting(format!(
            "the original runs with --{flag} {}, but this Marathon does not, so {effect}; give it the same setting",
            excerpt(value?)
        )))
    })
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

    use mesoscloud_marathon_api::takeover::Info;

    use super::*;
    use crate::api::info::describe;

    fn settings(flags: &str) -> Settings {
        let flags = format!("--master m --mesos_user root {flags}");
        Settings::read(std::iter::empty(), flags.split_whitespace().map(str::to_owned)).unwrap()
    }

    /// The obstacles for a Marathon with these flags, if the original shows `config` in `/v2/info`.
    fn reasons(flags: &str, config: &serde_json::Value) -> Vec<String> {
        let info = Info {
            settings: serde_json::from_value(config.clone()).unwrap(),
            ..Info::default()
        };
        let original = Original {
            info,
            ..Original::default()
        };
        let found = setting_obstacles(&settings(flags), &original);
        found.into_iter().map(|obstacle| obstacle.reason).collect()
    }

    /// The original's response is imitated by this Marathon's own, which therefore has to show each of these settings.
    #[test]
    fn a_setting_that_only_the_original_has_is_an_obstacle() {
        let shown = |flags| describe(&settings(flags), None)["marathon_config"].take();
        for (flag, effect, does_harm_alone) in [
            ("--local_port_min 15000", "service ports", true),
            ("--local_port_max 21899", "service ports", true),
            ("--new_group_enforce_role top", "another role", true),
            (
                "--access_control_allow_origin http://a.org,http://b.org",
                "web pages",
                false,
            ),
            ("--mesos_bridge_name cni0", "another network", true),
            ("--mesos_user nobody", "another user", true),
            ("--framework_name shop", "Mesos-DNS", true),
            ("--enable_features task_killing", "no event", false),
            ("--failover_timeout 6048000", "all tasks sooner", false),
            ("--task_launch_timeout 600000", "start slowly", false),
        ] {
            let found = reasons("", &shown(flag));
            assert!(
                matches!(&found[..], [reason] if reason.contains(flag) && reason.contains(effect)),
                "{flag}: {found:?}"
            );
            assert_eq!(reasons(flag, &shown(flag)), [""; 0], "{flag}");
            assert_eq!(
                reasons(flag, &shown("")).len(),
                usize::from(does_harm_alone),
                "{flag}"
            );
        }
    }

    #[test]
    fn a_flag_that_would_be_ignored_is_an_obstacle() {
        assert_eq!(
            reasons("--max_apps 5 --zk_timeout 5", &serde_json::json!({})),
            [
                "--max_apps is ignored: the number of apps is not limited; to accept that, remove it from the settings"
            ]
        );
    }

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
