//! Converts the way in from outside: the labels of marathon-lb and Traefik become an Ingress.

use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_marathon_api::app::App;
use serde_json::{Value, json};

use super::ports::Port;
use super::remarks::listed;

/// Labels of marathon-lb that are converted, or need no equivalent, after `HAPROXY_` and the index of a port.
const READ: [&str; 6] = ["VHOST", "PATH", "GROUP", "PORT", "MODE", "ENABLED"];
/// What an Ingress must not have in a path, and what marathon-lb and Traefik do not read as a plain one.
const NOT_IN_PATHS: [&str; 9] = ["//", "/./", "/../", "%2f", "%2F", "`", "(", "{", " "];
/// Longest host of an Ingress.
const LONGEST_HOST: usize = 253;

/// Hosts and paths that lead to a port of an app. Without a host, all do.
#[derive(Debug, Default, PartialEq)]
struct Route {
    hosts: Vec<String>,
    /// Each with its type in an Ingress.
    paths: Vec<(String, &'static str)>,
    port: u64,
    /// The group of load balancers that served it, if it was marathon-lb.
    group: Option<String>,
}

/// The Ingress that replaces the load balancer of an app, if there was one.
pub fn ingress(
    app: &App,
    ports: &[Port],
    name: &str,
    labels: &Value,
    remarks: &mut Vec<String>,
) -> Option<Value> {
    let mut routes = marathon_lb(app, ports, remarks);
    routes.extend(traefik(app, ports, remarks));
    let mut hosts = BTreeMap::<&str, Vec<Value>>::new();
    for route in &routes {
        let every = [("/".to_owned(), "Prefix")];
        let paths = if route.paths.is_empty() {
            &every[..]
        } else {
            &route.paths
        };
        let paths = paths.iter().map(|(path, kind)| {
            let backend = json!({"service": {"name": name, "port": {"number": route.port}}});
            json!({"path": path, "pathType": kind, "backend": backend})
        });
        let paths: Vec<_> = paths.collect();
        let any = route.hosts.is_empty().then_some("");
        for host in route.hosts.iter().map(String::as_str).chain(any) {
            hosts.entry(host).or_default().extend(paths.iter().cloned());
        }
    }
    if hosts.is_empty() {
        return None;
    }
    let names: Vec<_> = hosts.keys().copied().filter(|host| !host.is_empty()).collect();
    let names = if names.is_empty() {
        "every host".to_owned()
    } else {
        names.join(", ")
    };
    let groups: BTreeSet<_> = routes.iter().filter_map(|route| route.group.as_deref()).collect();
    let groups: Vec<_> = groups.into_iter().collect();
    let balancer = if groups.is_empty() {
        "the load balancer".to_owned()
    } else {
        format!("the load balancers with HAPROXY_GROUP {}", groups.join(" and "))
    };
    remarks.push(format!(
        "its Ingress for {names} replaces {balancer}: point DNS at an Ingress controller that only the same clients can reach, and add \
         spec.tls for HTTPS"
    ));
    let rules = hosts.into_iter().map(|(host, paths)| {
        let mut rule = json!({"http": {"paths": paths}});
        if !host.is_empty() {
            rule["host"] = json!(host);
        }
        rule
    });
    let rules: Vec<_> = rules.collect();
    Some(json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": name, "labels": labels}, "spec": {"rules": rules},
    }))
}

/// Reads the labels of marathon-lb. It serves apps with a group: under their hosts, otherwise at their service ports. Only with the group `*`
/// does it serve the others too.
fn marathon_lb(app: &App, ports: &[Port], remarks: &mut Vec<String>) -> Vec<Route> {
    let labels = &app.labels;
    let (mut routes, mut balanced) = (Vec::new(), Vec::new());
    for (index, port) in ports.iter().enumerate() {
        let label = |name: &str| labels.get(&format!("HAPROXY_{index}_{name}")).map(String::as_str);
        let is_yes = |text: &str| ["true", "t", "yes", "y"].contains(&text.to_lowercase().as_str());
        if label("ENABLED").is_some_and(|enabled| !is_yes(enabled)) {
            continue;
        }
        let group = label("GROUP").or(labels.get("HAPROXY_GROUP").map(String::as_str));
        let group = group.filter(|group| !group.trim().is_empty());
        let hosts = label("VHOST").map_or_else(Vec::new, hosts);
        let paths = label("PATH").map(|path| (path.to_owned(), "Prefix"));
        let route = Route {
            hosts,
            paths: paths.into_iter().collect(),
            port: port.service,
            group: group.map(str::to_owned),
        };
        let is_named = !route.hosts.is_empty() || !route.paths.is_empty();
        if group.is_none() {
            if is_named {
                remarks.push(format!(
                    "its port {index} gets no Ingress, because marathon-lb serves apps without HAPROXY_GROUP only if it runs with \
                     --group '*': if yours does, add that label, and convert it again"
                ));
            }
        } else if !is_named {
            balanced.push(port.balanced.unwrap_or(port.service));
        } else if is_valid(&route) {
            routes.push(route);
        } else {
            remarks.push(format!(
                "marathon-lb served its port {index} under host names or paths that are not valid in an Ingress: write the Ingress yourself"
            ));
        }
    }
    if !balanced.is_empty() {
        remarks.push(format!(
            "marathon-lb served it at {}: add type: LoadBalancer to the spec of its Service for clients outside the cluster",
            listed(&balanced)
        ));
    }
    let others = labels.keys().map(String::as_str).filter(|name| {
        let setting = name.strip_prefix("HAPROXY_").unwrap_or("VHOST");
        let setting = setting.trim_start_matches(|c: char| c.is_ascii_digit() || c == '_');
        !READ.contains(&setting) && !setting.starts_with("DEPLOYMENT_")
    });
    add_others(&others.collect::<Vec<_>>(), remarks);
    routes
}

/// Reads the labels of Traefik 1 and 2, in which capital letters mean nothing.
fn traefik(app: &App, ports: &[Port], remarks: &mut Vec<String>) -> Vec<Route> {
    let labels = app.labels.iter().filter_map(|(name, value)| {
        let name = name.to_lowercase();
        Some((name.strip_prefix("traefik.")?.to_owned(), value.as_str()))
    });
    let labels: BTreeMap<_, _> = labels.collect();
    let is_no = |text: &&str| ["false", "f", "0"].contains(&text.to_lowercase().as_str());
    if labels.is_empty() || labels.get("enable").is_some_and(is_no) {
        return Vec::new();
    }
    let (mut routes, mut others, mut has_rule) = (Vec::new(), Vec::new(), false);
    for (name, value) in &labels {
        let ends: Vec<_> = name.split('.').collect();
        match ends[..] {
            [.., "rule"] => {
                has_rule = true;
                // In Traefik 1, an app can have several parts with a port each.
                let part = name.strip_suffix("frontend.rule").unwrap_or_default();
                let port = labels.get(&format!("{part}port")).or(labels.get("port"));
                let port = port.or(labels
                    .iter()
                    .find(|(name, _)| name.ends_with(".server.port"))
                    .map(|(_, port)| port));
                let index = labels
                    .get("portindex")
                    .and_then(|index| index.parse().ok())
                    .unwrap_or(0);
                let number = port.and_then(|port| port.parse::<u64>().ok());
                let known = ports.iter().find(|port| {
                    number.is_some_and(|number| [port.container, port.service].contains(&number))
                });
                let Some(port) = known.or(ports.get(index)).or(ports.first()) else {
                    continue;
                };
                match rule(value) {
                    Some(route) if is_valid(&route) => routes.push(Route {
                        port: port.service,
                        ..route
                    }),
                    _ => remarks.push(format!(
                        "the Traefik rule {value} has no equivalent: write an Ingress"
                    )),
                }
            }
            [
                ..,
                "enable" | "port" | "portindex" | "entrypoints" | "backend" | "service" | "tags",
            ] => {}
            _ => others.push(name.as_str()),
        }
    }
    if !has_rule {
        remarks.push(
            "Traefik served it under a host name in Traefik's default domain: write an Ingress for it"
                .to_owned(),
        );
    }
    add_others(&others, remarks);
    routes
}

/// Reads a rule such as `Host:a.example;PathPrefix:/b` or ``Host(`a.example`) && PathPrefix(`/b`)``; nothing if it has other conditions.
fn rule(text: &str) -> Option<Route> {
    let mut route = Route::default();
    for part in text.split("&&").flat_map(|part| part.split(';')) {
        let (name, values) = part.trim().split_once([':', '('])?;
        let values = values.trim_end_matches(')');
        let paths = |kind| split(values).into_iter().map(move |path| (path, kind));
        match name.trim() {
            "Host" => route.hosts.extend(hosts(values)),
            "PathPrefix" => route.paths.extend(paths("Prefix")),
            "Path" => route.paths.extend(paths("Exact")),
            _ => return None,
        }
    }
    Some(route)
}

/// The items of a list with commas, without quotes.
fn split(text: &str) -> Vec<String> {
    let items = text
        .split(',')
        .map(|item| item.trim().trim_matches(['`', '"', '\'']));
    items.filter(|item| !item.is_empty()).map(str::to_owned).collect()
}

/// The hosts of a list with commas. Load balancers ignore the case, but an Ingress only accepts lowercase letters.
fn hosts(text: &str) -> Vec<String> {
    split(&text.to_lowercase())
}

/// Whether an Ingress can have these hosts and paths.
fn is_valid(route: &Route) -> bool {
    let is_end = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_label = |label: &str| {
        label.starts_with(is_end) && label.ends_with(is_end) && label.chars().all(|c| is_end(c) || c == '-')
    };
    let is_address = |host: &str| host.chars().all(|c| c.is_ascii_digit() || c == '.');
    let is_host = |host: &String| {
        let name = host.strip_prefix("*.").unwrap_or(host);
        host.len() <= LONGEST_HOST && !is_address(host) && name.split('.').all(is_label)
    };
    let is_path = |(path, _): &(String, _)| {
        let is_plain = !NOT_IN_PATHS.iter().any(|part| path.contains(part));
        path.starts_with('/') && is_plain && !path.ends_with("/.") && !path.ends_with("/..")
    };
    route.hosts.iter().all(is_host) && route.paths.iter().all(is_path)
}

fn add_others(labels: &[&str], remarks: &mut Vec<String>) {
    if !labels.is_empty() {
        remarks.push(format!(
            "an Ingress has no equivalent of {}: look for a matching annotation of your Ingress controller",
            labels.join(", ")
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::convert::workload::Workload;

    #[test]
    fn labels_of_load_balancers_lead_to_the_same_port() {
        let v2 = json!({"traefik.http.routers.web.rule": "Host(`a.example`) && PathPrefix(`/x`)", "traefik.http.services.web.loadbalancer.server.port": "90"});
        let segments =
            json!({"traefik.admin.port": "90", "traefik.admin.frontend.rule": "Host:b.example,c.example"});
        let served = |label: &str, value: &str| json!({"HAPROXY_0_GROUP": "external", label: value});
        let table = [
            (
                json!({"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "a.example,b.example", "HAPROXY_0_PATH": "/x"}),
                "a.example/x:10080 b.example/x:10080",
                2,
            ),
            (
                json!({"HAPROXY_1_GROUP": "internal", "HAPROXY_1_VHOST": "A.Example", "HAPROXY_1_STICKY": "true"}),
                "a.example/:10090",
                2,
            ),
            // marathon-lb did not serve these.
            (json!({"HAPROXY_0_VHOST": "a.example"}), "", 1),
            (json!({"HAPROXY_GROUP": "", "HAPROXY_0_PATH": "/x"}), "", 1),
            (
                json!({"HAPROXY_0_GROUP": "external", "HAPROXY_0_VHOST": "a.example", "HAPROXY_0_ENABLED": "no"}),
                "",
                0,
            ),
            // The API server refuses these.
            (served("HAPROXY_0_VHOST", "10.0.0.5"), "", 1),
            (served("HAPROXY_0_VHOST", "-a.example"), "", 1),
            (served("HAPROXY_0_VHOST", "a-.example"), "", 1),
            (
                served("HAPROXY_0_VHOST", &format!("a{}", ".a".repeat(130))),
                "",
                1,
            ),
            (served("HAPROXY_0_PATH", "/x/../y"), "", 1),
            (served("HAPROXY_0_PATH", "/x/.."), "", 1),
            (json!({"HAPROXY_GROUP": "external"}), "", 1),
            (served("HAPROXY_0_VHOST", "a_b"), "", 1),
            (
                json!({"traefik.frontend.rule": "Host:A.example;PathPrefix:/x,/Y"}),
                "a.example/x:10080 a.example/Y:10080",
                1,
            ),
            (segments, "b.example/:10090 c.example/:10090", 1),
            (v2, "a.example/x:10090", 1),
            (json!({"Traefik.Frontend.Rule": "PathPrefix:/x"}), "/x:10080", 1),
            (json!({"traefik.frontend.rule": "HostRegexp:{x:.*}"}), "", 1),
            (
                json!({"traefik.http.routers.a.rule": "Host(`a`) || Host(`b`)"}),
                "",
                1,
            ),
            (json!({"traefik.enable": "true"}), "", 1),
            (
                json!({"traefik.enable": "False", "traefik.frontend.rule": "Host:a"}),
                "",
                0,
            ),
            (json!({"owner": "crew"}), "", 0),
        ];
        for (labels, expected, count) in table {
            let mappings = json!([{"containerPort": 80, "servicePort": 10080}, {"containerPort": 90, "servicePort": 10090}]);
            let app = json!({"labels": labels, "container": {"docker": {"network": "BRIDGE", "portMappings": mappings}}});
            let mut remarks = Vec::new();
            let Workload { app, ports, .. } = Workload::from_app(app).unwrap();
            let ingress = ingress(&app, &ports, "web", &json!({}), &mut remarks).unwrap_or_default();
            let rules = ingress["spec"]["rules"].as_array().cloned().unwrap_or_default();
            let routes = rules.iter().flat_map(|rule| {
                let paths = rule["http"]["paths"].as_array().unwrap();
                paths.iter().map(|path| {
                    let port = &path["backend"]["service"]["port"]["number"];
                    format!(
                        "{}{}:{port}",
                        rule["host"].as_str().unwrap_or_default(),
                        path["path"].as_str().unwrap()
                    )
                })
            });
            assert_eq!(routes.collect::<Vec<_>>().join(" "), expected, "{labels}");
            assert_eq!(remarks.len(), count, "{labels}: {remarks:?}");
        }
    }
}
