use mesoscloud_marathon_api::validate::AcceptedResources;

use super::*;

fn read(name: &str, value: &str) -> Result<Settings, String> {
    let variables = [("MARATHON_MASTER", "zk://zk1:2181/mesos"), (name, value)];
    let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
    Settings::read(variables.into_iter(), std::iter::empty())
}

#[test]
fn variables_of_others_are_ignored_and_wrong_ones_refused() {
    for (name, value, refusal) in [
        ("PATH", "/bin", ""),
        ("MARATHON_APP_ID", "/web", ""),
        ("MARATHON_HTTP_PORT", "8081", ""),
        ("MARATHON_FRAMEWORK_NAME", "two words", ""),
        // A Service named `marathon` or `marathon-http`.
        ("MARATHON_PORT", "tcp://10.0.0.1:8080", ""),
        ("MARATHON_PORT_8080_TCP_ADDR", "10.0.0.1", ""),
        ("MARATHON_SERVICE_HOST", "10.0.0.1", ""),
        ("MARATHON_SERVICE_PORT_HTTP", "8080", ""),
        ("MARATHON_HTTP_PORT", "tcp://10.0.0.1:8080", ""),
        // The original's.
        ("MARATHON_ZK_MAX_VERSIONS", "50", ""),
        ("MARATHON_DISABLE_METRICS", "", ""),
        ("MARATHON_MESOS_ROLE", "team/web_1", ""),
        ("MARATHON_MESOS_ROLE", "a b", "not a valid role name"),
        ("MARATHON_MESOS_ROLE", "a/*", "not a valid role name"),
        ("MARATHON_MESOS_ROLE", "", "not a valid role name"),
        ("MARATHON_EPHEMERAL_AGENTS", "false", ""),
        ("MARATHON_SSL_KEYSTORE_PATH", "/a.jks", "PEM"),
        // Nobody's.
        ("MARATHON_HTPP_PORT", "8080", "MARATHON_HTPP_PORT"),
        ("MARATHON_HTTP_PORT", "many", "'many' for '--http_port"),
    ] {
        let error = read(name, value).err();
        assert_eq!(error.is_some(), !refusal.is_empty(), "{name}: {error:?}");
        assert!(error.unwrap_or_default().contains(refusal), "{name}");
    }
}

#[test]
fn numbers_are_accepted_up_to_the_ends_of_their_ranges() {
    let (max, beyond) = ("18446744073709551615", "18446744073709551616");
    for (name, accepted, refused) in [
        (
            "FAILOVER_TIMEOUT",
            ["0", "9223372036"],
            &["inf", "NaN", "-1", "9223372037", "1e400"][..],
        ),
        ("HTTP_PORT", ["1", "65535"], &["0", "65536"]),
        ("HTTPS_PORT", ["1", "65535"], &["-1", "65536"]),
        ("ZK_SESSION_TIMEOUT", ["0", "2147483647"], &["-1", "2147483648"]),
        ("LEADER_PROXY_CONNECTION_TIMEOUT", ["1", max], &["0", beyond]),
        ("LEADER_PROXY_READ_TIMEOUT", ["1", max], &["0", beyond]),
        ("TASK_LAUNCH_TIMEOUT", ["1", max], &["0", "0.5", beyond]),
        ("MIN_REVIVE_OFFERS_INTERVAL", ["0", max], &["-1", beyond]),
    ] {
        let variable = format!("{PREFIX}{name}");
        for value in accepted {
            assert_eq!(read(&variable, value).err(), None, "{name}={value}");
        }
        for value in refused {
            let error = read(&variable, value).unwrap_err();
            assert!(error.contains(&name.to_lowercase()), "{name}={value}: {error}");
        }
    }
}

#[test]
fn the_command_line_overrides_variables() {
    let variables = [("MARATHON_MASTER", "a"), ("MARATHON_HTTP_PORT", "1")];
    let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
    for (line, expected) in [
        ("--http_port 2", Ok(2)),
        ("--http_port=2 --metrics", Ok(2)),
        ("", Ok(1)),
        (
            "--http_port 2 3",
            Err("unexpected argument '3', which is not the value of any flag".to_owned()),
        ),
    ] {
        let arguments = line.split_whitespace().map(str::to_owned);
        let settings = Settings::read(variables.clone().into_iter(), arguments);
        assert_eq!(settings.map(|settings| settings.http_port), expected, "{line}");
    }
}

fn with_flags(flags: &str) -> Result<Settings, String> {
    let flags = format!("--master m {flags}");
    Settings::read(std::iter::empty(), flags.split_whitespace().map(str::to_owned))
}

/// The file lists the flags in `--help` of Marathon 1.11.24.
#[test]
fn each_flag_of_the_original_is_honoured_harmless_or_named_with_its_effect() {
    let flags: Vec<&str> = include_str!("original-flags.txt").lines().collect();
    assert_eq!(flags.len(), 120);
    let mut command = Settings::command();
    command.build();
    let (mut ignored, mut rejected) = (Vec::new(), Vec::new());
    for name in flags {
        if command.get_arguments().any(|it| it.get_long() == Some(name)) {
            assert_eq!(original::verdict(name), None, "{name}");
            continue;
        }
        match with_flags(&format!("--{name} 1000")).map(|settings| settings.ignored()) {
            Ok(warnings) if warnings.is_empty() => {}
            Ok(warnings) => {
                assert!(warnings[0].starts_with(&format!("--{name} is ignored: ")));
                ignored.push(name);
            }
            Err(error) => {
                assert!(
                    error.starts_with(&format!("--{name} is not supported: ")),
                    "{error}"
                );
                rejected.push(name);
            }
        }
    }
    assert_eq!(
        ignored.join(" "),
        "deprecated_features disable_checkpoint disable_maintenance_mode executor gpu_scheduling_behavior http_realm \
         launch_token_refresh_interval launch_tokens logstash max_apps max_concurrent_marathon_health_checks \
         max_instances_per_offer max_running_deployments metrics_datadog metrics_name_prefix metrics_prometheus metrics_statsd \
         sentry task_launch_confirm_timeout task_lost_expunge_initial_delay task_lost_expunge_interval zk_max_node_size \
         zk_max_versions"
    );
    assert_eq!(
        rejected.join(" "),
        "default_network_name disable_http env_vars_prefix plugin_conf plugin_dir ssl_keystore_password ssl_keystore_path"
    );
}

#[test]
fn a_setting_is_reported_only_if_its_value_is_not_obeyed() {
    for (flags, expected) in [
        (
            "--executor //cmd --gpu_scheduling_behavior restricted --zk_max_versions 5",
            "",
        ),
        (
            "--task_launch_confirm_timeout 600000 --task_launch_timeout 600000",
            "",
        ),
        ("--task_launch_confirm_timeout 600000", "--task_launch_timeout"),
        ("--enable_features vips,task_killing,secrets", ""),
        ("--enable_features vips,gpu_resources", "no agent that has GPUs"),
        // Earlier releases started with these.
        ("--local_port_min many", "'many' for '--local_port_min"),
        ("--local_port_min 30000", "no port from 30000 to below 20000"),
        ("--draining_seconds", "--draining_seconds is ignored"),
        (
            "--new_group_enforce_role all",
            "--new_group_enforce_role is ignored",
        ),
        ("--default_accepted_resource_roles *,other", "it has to list"),
    ] {
        let settings = with_flags(flags).unwrap();
        let found = settings.ignored();
        assert_eq!(found.len(), usize::from(!expected.is_empty()), "{flags}");
        assert!(found.concat().contains(expected), "{flags}: {found:?}");
        let policy = settings.policy();
        assert_eq!(policy.service_ports, 10_000..20_000);
        assert_eq!(policy.default_resources, AcceptedResources::Any);
    }
}

#[test]
fn flags_reach_the_policy() {
    use AcceptedResources::{Any, Reserved, Unreserved};
    let flags = "--local_port_min 21800 --local_port_max 65536 --draining_seconds 3600 --new_group_enforce_role Top \
                 --mesos_bridge_name cni0";
    let policy = with_flags(flags).unwrap().policy();
    assert_eq!(policy.service_ports, 21_800..65_536);
    assert_eq!(policy.draining_time.as_secs(), 3600);
    assert_eq!(
        (policy.new_groups_enforce_role, policy.bridge_name.as_str()),
        (true, "cni0")
    );
    for (flags, expected) in [
        ("", Some(Any)),
        ("--accepted_resource_roles_default_behavior any", Some(Any)),
        (
            "--accepted_resource_roles_default_behavior unreserved",
            Some(Unreserved),
        ),
        (
            "--accepted_resource_roles_default_behavior Reserved",
            Some(Reserved),
        ),
        ("--accepted_resource_roles_default_behavior some", None),
        ("--default_accepted_resource_roles *", Some(Unreserved)),
        ("--default_accepted_resource_roles prod", Some(Reserved)),
        ("--default_accepted_resource_roles prod,*", Some(Any)),
        (
            "--default_accepted_resource_roles * --accepted_resource_roles_default_behavior any",
            None,
        ),
    ] {
        let settings = with_flags(&format!("--mesos_role prod {flags}")).ok();
        assert_eq!(
            settings.map(|it| it.policy().default_resources),
            expected,
            "{flags}"
        );
    }
}

#[test]
fn an_origin_that_no_browser_sends_is_noticed() {
    for origin in [
        "*",
        "https://a.example",
        "http://a.example:8080",
        "https://a.example:80",
    ] {
        assert!(can_match(origin), "{origin}");
    }
    for origin in [
        "a.example",
        "http://a.example/",
        "http://a.example:80",
        "https://*.example",
    ] {
        assert!(!can_match(origin), "{origin}");
    }
}
