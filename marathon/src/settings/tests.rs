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
