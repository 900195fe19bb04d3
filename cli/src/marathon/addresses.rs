//! Addresses that only an estate with Mesos-DNS or DC/OS can resolve.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::EnvValue;
use regex::{Captures, Regex};

/// A host name or address with an optional port. What follows a single slash is a path.
static ADDRESS: LazyLock<Regex> = LazyLock::new(|| {
    let address = r"(?P<before>^|[^\w./-]\.?|//)(?P<host>[\w-]+(?:\.[\w-]+)+)(?::(?P<port>\d{1,5})\b)?";
    Regex::new(address).expect("it is a regular expression")
});

/// Domains of Mesos-DNS and of DC/OS.
const DOMAINS: [&str; 2] = [".mesos", ".thisdcos.directory"];

/// What happened to an address.
#[derive(Debug, Default, PartialEq)]
pub struct Found {
    /// The variables and fields that contain it.
    pub places: BTreeSet<String>,
    /// What replaces it.
    pub replacement: Option<String>,
}

/// Replaces addresses in the variables, commands and health checks of an app: those for which `replacement` has another one. Returns these,
/// and all others that only the old estate can resolve.
pub fn replace(
    app: &mut App,
    replacement: impl Fn(&str, Option<u64>) -> Option<String>,
) -> BTreeMap<String, Found> {
    let mut all = BTreeMap::<String, Found>::new();
    for (place, text) in texts(app) {
        let replaced = ADDRESS.replace_all(text, |address: &Captures<'_>| {
            let (host, port) = (address["host"].to_lowercase(), address.name("port"));
            let new = replacement(&host, port.and_then(|port| port.as_str().parse().ok()));
            let whole = &address[0];
            if new.is_none() && !DOMAINS.iter().any(|domain| host.ends_with(domain)) {
                return whole.to_owned();
            }
            let before = &address["before"];
            let found = all.entry(whole[before.len()..].to_owned()).or_default();
            found.places.insert(place.to_owned());
            found.replacement = new;
            match &found.replacement {
                Some(new) => format!("{before}{new}"),
                None => whole.to_owned(),
            }
        });
        *text = replaced.into_owned();
    }
    all
}

/// The texts of an app that can contain addresses, each with the name of its place.
fn texts(app: &mut App) -> impl Iterator<Item = (&str, &mut String)> {
    let variables = app.env.iter_mut().filter_map(|(name, value)| match value {
        EnvValue::Text(text) => Some((name.as_str(), text)),
        EnvValue::Secret { .. } => None,
    });
    let checks = app
        .health_checks
        .iter_mut()
        .filter_map(|check| check.command.as_mut());
    variables
        .chain(app.cmd.iter_mut().map(|cmd| ("cmd", cmd)))
        .chain(app.args.iter_mut().map(|argument| ("args", argument)))
        .chain(checks.map(|command| ("its health check", &mut command.value)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_addresses_of_the_old_estate_are_found() {
        let replacement = |host: &str, port: Option<u64>| match (host, port) {
            ("db.marathon.mesos", Some(31432)) => Some("db:5432".to_owned()),
            ("10.0.0.7", Some(80)) => Some("web:80".to_owned()),
            _ => None,
        };
        for (text, expected, found) in [
            ("db.marathon.mesos:31432", "db:5432", "db.marathon.mesos:31432"),
            (
                "jdbc:x://a:b@DB.marathon.mesos:31432/x?y=1",
                "jdbc:x://a:b@db:5432/x?y=1",
                "DB.marathon.mesos:31432",
            ),
            (
                "http://10.0.0.7:80,http://10.0.0.7:81",
                "http://web:80,http://10.0.0.7:81",
                "10.0.0.7:80",
            ),
            (
                "--zk=zk://master.mesos:2181/x",
                "--zk=zk://master.mesos:2181/x",
                "master.mesos:2181",
            ),
            ("${DB}.marathon.mesos", "${DB}.marathon.mesos", "marathon.mesos"),
            (
                "cat /etc/app.mesos ./app.mesos",
                "cat /etc/app.mesos ./app.mesos",
                "",
            ),
            ("http://mesos.example.org:80/", "http://mesos.example.org:80/", ""),
        ] {
            let mut app = App::read_unchecked(&json!({"cmd": text})).unwrap();
            let all = replace(&mut app, replacement);
            assert_eq!(app.cmd.unwrap(), expected);
            let names = all.keys().map(String::as_str).collect::<Vec<_>>().join(" ");
            assert_eq!(names, found, "{text}");
        }
        let check = json!({"command": {"value": "nc a.mesos 80"}});
        let app = json!({"env": {"A": "a.mesos"}, "args": ["x", "a.mesos"], "healthChecks": [check]});
        let all = replace(&mut App::read_unchecked(&app).unwrap(), |_, _| None);
        let places: Vec<_> = all["a.mesos"].places.iter().collect();
        assert_eq!(places, ["A", "args", "its health check"]);
    }
}
