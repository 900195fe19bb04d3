//! What an app asks of the proxy, by its ports and by the labels of marathon-lb.

use mesoscloud_marathon_api::ports::Declared;

use super::ports::ids;
use super::shown::ShownApp;
use crate::haproxy::apps::Mode;

/// Most ports of an app that are served.
pub const MOST_PORTS: usize = 64;
/// Most combinations of a host and a path for one port.
const MOST_HOSTS: usize = 100;
/// Longest host name, and longest path.
const LONGEST_HOST_OR_PATH: usize = 253;
/// The labels that are read, after `HAPROXY_` and the index of a port. `GROUP` chose among several load balancers, and there is only one.
const SETTINGS: [&str; 6] = ["VHOST", "PATH", "PORT", "MODE", "ENABLED", "GROUP"];

/// What an app asks for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Claims {
    pub ports: Vec<PortClaim>,
    /// Whether a label keeps one of its ports out of the proxy.
    pub has_disabled_port: bool,
    /// What is invalid, and why.
    pub refusals: Vec<String>,
    pub ignored_labels: Vec<String>,
}

/// What it asks for one of its ports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PortClaim {
    pub index: usize,
    /// What it is called in the names of backends.
    pub id: String,
    pub service_port: Option<u16>,
    /// The mode of the service port.
    pub mode: Mode,
    /// Valid hosts with the beginning of a path, such as `shop.example.com/`. The host `*` stands for all that no app has.
    pub hosts: Vec<String>,
}

/// A user's text as it stands in a message.
pub fn quoted(text: &str) -> String {
    format!("{:?}", text.chars().take(80).collect::<String>())
}

impl Claims {
    /// Those of an app whose default host name is in this domain.
    pub fn of(app: &ShownApp, domain: &str) -> Self {
        let mut claims = Self::default();
        let ports: Vec<_> = app.fields.declared().take(MOST_PORTS + 1).collect();
        if ports.len() > MOST_PORTS {
            let message = format!("only the first {MOST_PORTS} ports of an app are served");
            claims.refusals.push(message);
        }
        for ((index, port), id) in ports.iter().enumerate().zip(ids(&ports)).take(MOST_PORTS) {
            let is_enabled = claims.is_enabled(app, index);
            claims.has_disabled_port |= !is_enabled;
            if is_enabled && port.protocols().contains(&"TCP") {
                claims.add_port(app, index, id, port);
            }
        }
        // If that port is disabled, the default host must not expose the next one, which may be for administrators.
        let first_tcp = ports.iter().position(|port| port.protocols().contains(&"TCP"));
        if let Some(first) = claims
            .ports
            .first_mut()
            .filter(|port| Some(port.index) == first_tcp)
        {
            let labels = app.id.rsplit('/').filter(|label| !label.is_empty());
            let name = labels.chain([domain]).collect::<Vec<_>>().join(".");
            first
                .hosts
                .extend(is_host_name(&name).then(|| format!("{name}/")));
        }
        let labels = app.fields.labels().map(|(name, _)| name);
        let ignored = labels.filter(|name| is_ignored(name, ports.len()));
        claims.ignored_labels = ignored.take(10).map(quoted).collect();
        claims
    }

    /// As in marathon-lb, every word that does not mean "true" disables a port. A word that does not mean "false" either is reported.
    fn is_enabled(&mut self, app: &ShownApp, index: usize) -> bool {
        let value = app.fields.balancer_label(index, "ENABLED").unwrap_or("true");
        match value.trim().to_lowercase().as_str() {
            "true" | "t" | "yes" | "y" => true,
            "false" | "f" | "no" | "n" => false,
            _ => {
                self.refuse_label(index, "ENABLED", value, "true or false");
                false
            }
        }
    }

    fn refuse_label(&mut self, index: usize, setting: &str, value: &str, expected: &str) {
        let value = quoted(value);
        self.refusals.push(format!(
            "the label HAPROXY_{index}_{setting} has {value}, which is not {expected}"
        ));
    }

    fn add_port(&mut self, app: &ShownApp, index: usize, id: String, port: &Declared) {
        let label = |setting| {
            let value = app.fields.balancer_label(index, setting).map(str::trim);
            value.filter(|value| !value.is_empty())
        };
        let mut refuse =
            |setting: &str, value: &str, what: &str| self.refuse_label(index, setting, value, what);
        let service_port = match label("PORT") {
            None => port.service_port().and_then(|port| u16::try_from(port).ok()),
            Some(text) => text.parse().ok().filter(|port| *port > 0).or_else(|| {
                refuse("PORT", text, "a port");
                None
            }),
        };
        let (hosts, paths) = (label("VHOST").map(str::to_lowercase), label("PATH"));
        let is_named = hosts.is_some() || paths.is_some();
        let mode = match label("MODE").map(str::to_lowercase).as_deref() {
            Some("tcp") => Mode::Tcp,
            Some("http") => Mode::Http,
            Some(other) => {
                refuse("MODE", other, "tcp or http");
                Mode::Tcp
            }
            None if is_named || app.is_checked_by_http(index, port) => Mode::Http,
            None => Mode::Tcp,
        };
        // A list without a valid item gives no route, and not that of a missing label, which would be wider.
        let mut valid = |setting, list: &str, is_valid: fn(&str) -> bool, what| {
            let items = list.split([',', ' ']).filter(|item| !item.is_empty());
            let (valid, invalid): (Vec<_>, Vec<_>) =
                items.map(str::to_owned).partition(|item| is_valid(item));
            if let Some(first) = invalid.first() {
                refuse(setting, first, what);
            }
            valid
        };
        let hosts = match hosts {
            Some(hosts) => valid("VHOST", &hosts, is_host_name, "a host name"),
            None => Vec::from_iter(paths.map(|_| "*".to_owned())),
        };
        let paths = valid("PATH", paths.unwrap_or("/"), is_path, "the beginning of a path");
        if hosts.len() * paths.len() > MOST_HOSTS {
            let message = format!("only the first {MOST_HOSTS} hosts and paths of port {index} are served");
            self.refusals.push(message);
        }
        let hosts = hosts.iter().map(|host| host.trim_end_matches('.'));
        let routes = hosts.flat_map(|host| paths.iter().map(move |path| format!("{host}{path}")));
        self.ports.push(PortClaim {
            index,
            id,
            service_port,
            mode,
            hosts: routes.take(MOST_HOSTS).collect(),
        });
    }
}

/// Whether this is a label of marathon-lb that has no effect on an app with so many ports.
fn is_ignored(name: &str, ports: usize) -> bool {
    let Some(setting) = name
        .strip_prefix("HAPROXY_")
        .filter(|setting| *setting != "GROUP")
    else {
        return false;
    };
    let is_index = |text: &str| {
        text.parse()
            .is_ok_and(|index: usize| index < ports && index.to_string() == text)
    };
    let read = setting.split_once('_');
    !read.is_some_and(|(index, setting)| is_index(index) && SETTINGS.contains(&setting))
}

pub fn is_host_name(text: &str) -> bool {
    let is_label = |label: &str| {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
        !label.is_empty() && !label.starts_with('-') && label.chars().all(is_allowed)
    };
    text.len() <= LONGEST_HOST_OR_PATH && text.strip_suffix('.').unwrap_or(text).split('.').all(is_label)
}

/// The characters are those that RFC 3986 allows in a path.
fn is_path(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "/-._~%!$&'()*+;=:@".contains(c);
    text.len() <= LONGEST_HOST_OR_PATH && text.starts_with('/') && text.chars().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::super::shown::tests::shown;
    use super::*;

    fn claims(mut app: Value) -> Claims {
        app["id"] = json!("/shop/web");
        if app["portDefinitions"].is_null() {
            app["portDefinitions"] = json!([{"port": 10000}]);
        }
        Claims::of(&shown(&app), "example")
    }

    #[test]
    fn labels_give_hosts_and_paths() {
        for (labels, hosts, refusal) in [
            (json!({}), "", ""),
            (json!({"HAPROXY_0_VHOST": " "}), "", ""),
            (
                json!({"HAPROXY_0_VHOST": "A.example., b.example"}),
                "a.example/ b.example/",
                "",
            ),
            (
                json!({"HAPROXY_0_VHOST": "a", "HAPROXY_0_PATH": "/x /y"}),
                "a/x a/y",
                "",
            ),
            (json!({"HAPROXY_0_PATH": "/x"}), "*/x", ""),
            (
                json!({"HAPROXY_0_VHOST": "a,http://b"}),
                "a/",
                r#""http://b", which is not a host name"#,
            ),
            (
                json!({"HAPROXY_0_VHOST": "*", "HAPROXY_0_PATH": "/x"}),
                "",
                "not a host name",
            ),
            (
                json!({"HAPROXY_0_VHOST": "a", "HAPROXY_0_PATH": "x"}),
                "",
                "not the beginning of a path",
            ),
            (json!({"HAPROXY_0_VHOST": "a\nbackend"}), "", r#""a\nbackend""#),
        ] {
            let claims = claims(json!({"labels": labels}));
            let expected = format!("{hosts} web.shop.example/");
            assert_eq!(claims.ports[0].hosts.join(" "), expected.trim(), "{labels}");
            let refusals = claims.refusals.join("; ");
            assert!(
                refusals.contains(refusal) && refusals.is_empty() == refusal.is_empty(),
                "{refusals}"
            );
        }
    }

    #[test]
    fn a_service_port_passes_bytes_on_unless_it_is_known_to_speak_http() {
        let check = |check: Value| json!({"healthChecks": [check]});
        let label = |name: &str, value: &str| json!({"labels": {format!("HAPROXY_0_{name}"): value}});
        let mut forced = label("MODE", "tcp");
        forced["healthChecks"] = json!([{"protocol": "HTTP"}]);
        for (app, expected) in [
            (json!({}), Some((Some(10000), Mode::Tcp))),
            (
                check(json!({"protocol": "MESOS_HTTP"})),
                Some((Some(10000), Mode::Http)),
            ),
            (
                check(json!({"protocol": "HTTP", "portIndex": 1})),
                Some((Some(10000), Mode::Tcp)),
            ),
            (
                check(json!({"protocol": "HTTP", "port": 81})),
                Some((Some(10000), Mode::Tcp)),
            ),
            (
                check(json!({"protocol": "HTTPS"})),
                Some((Some(10000), Mode::Tcp)),
            ),
            (label("VHOST", "a"), Some((Some(10000), Mode::Http))),
            (forced, Some((Some(10000), Mode::Tcp))),
            (label("PORT", "80"), Some((Some(80), Mode::Tcp))),
            (label("PORT", "65536"), Some((None, Mode::Tcp))),
            (label("ENABLED", "False"), None),
            (
                json!({"portDefinitions": [{"port": 53, "protocol": "udp"}]}),
                None,
            ),
        ] {
            let claims = claims(app.clone());
            let found = claims.ports.first().map(|port| (port.service_port, port.mode));
            assert_eq!(found, expected, "{app}");
        }
    }

    #[test]
    fn a_port_is_not_disabled_silently_and_no_other_gets_its_host() {
        for (value, hosts, refusals) in [
            (" True ", vec![1, 0], 0),
            ("no", vec![0], 0),
            ("1", vec![0], 1),
            ("", vec![0], 1),
        ] {
            let claims = claims(
                json!({"portDefinitions": [{"port": 80}, {"port": 81}], "labels": {"HAPROXY_0_ENABLED": value}}),
            );
            let found: Vec<_> = claims.ports.iter().map(|port| port.hosts.len()).collect();
            assert_eq!((found, claims.refusals.len()), (hosts, refusals), "{value:?}");
        }
    }

    #[test]
    fn labels_without_an_effect_are_named() {
        let names = [
            "HAPROXY_GROUP",
            "HAPROXY_0_GROUP",
            "HAPROXY_0_BACKEND_HEAD",
            "HAPROXY_1_VHOST",
            "team",
        ];
        let labels: Value = names.into_iter().map(|name| (name, "x")).collect();
        let ignored = claims(json!({"labels": labels})).ignored_labels;
        assert_eq!(ignored, [r#""HAPROXY_0_BACKEND_HEAD""#, r#""HAPROXY_1_VHOST""#]);
    }

    proptest! {
        /// A map has one key and one value in each line, and comments after `#`.
        #[test]
        fn no_label_becomes_more_than_a_key_of_the_map(host in "[a-c.,* \n\t#/\\\\é-]{0,12}", path in "[/a, \n\r#\0?é]{0,12}") {
            let claims = claims(json!({"labels": {"HAPROXY_0_VHOST": host, "HAPROXY_0_PATH": path}}));
            for route in &claims.ports[0].hosts {
                prop_assert!(route.chars().all(|c| c.is_ascii_graphic() && !"#\\?".contains(c)), "{route:?}");
                prop_assert!(route.contains('/') && !route.starts_with('/'), "{route:?}");
            }
        }
    }
}
