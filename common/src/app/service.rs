//! The Service of an app. The operator creates the same one as `kubectl mesos convert`, so it can pass from the app to its Deployment.

use std::collections::BTreeSet;

use super::ports::Port;

/// Longest name of a Service.
pub const LONGEST_NAME: usize = 63;

/// The reason in the conditions of a MarathonApp that asks for a Service, but has none because its cloud lacks `proxies.apps`.
pub const NO_APPS_PROXY: &str = "NoAppsProxy";

/// One port of an app's Service.
#[derive(Debug, PartialEq, Eq)]
pub struct ServicePort {
    /// Its name, such as `port0`.
    pub name: String,
    /// The index of the app's port.
    pub index: usize,
    /// The number that clients connect to.
    pub port: u64,
    /// Where the app listens when it is a Deployment.
    pub container: u64,
    /// The service port that the app asks for, unless it lets Marathon choose.
    pub balanced: Option<u64>,
    /// `TCP` or `UDP`.
    pub protocol: &'static str,
}

/// The ports of the Service of an app that has these. A port that clients knew under several numbers, such as a service port and a virtual
/// address, keeps each that no other port has.
pub fn service_ports(ports: &[Port]) -> Vec<ServicePort> {
    let main = ports
        .iter()
        .enumerate()
        .map(|(index, port)| (index, port.service));
    let further = ports
        .iter()
        .enumerate()
        .flat_map(|(index, port)| port.published().map(move |number| (index, number)));
    let (mut all, mut taken) = (Vec::new(), BTreeSet::new());
    for (index, number) in main.chain(further) {
        let port = &ports[index];
        for (position, protocol) in port.protocols.iter().enumerate() {
            // Kubernetes accepts each combination of number and protocol only once.
            if !taken.insert((number, protocol)) {
                continue;
            }
            let mut name = vec![format!("port{index}")];
            name.extend((number != port.service).then(|| number.to_string()));
            name.extend((position > 0).then(|| protocol.to_lowercase()));
            all.push(ServicePort {
                name: name.join("-"),
                index,
                port: number,
                container: port.container,
                balanced: port.balanced,
                protocol,
            });
        }
    }
    all
}

/// Turns an app's id, or the name of a MarathonApp, into a valid name of at most `longest` characters: `/shop/Web.v2` becomes
/// `shop-web-v2`.
pub fn service_name(text: &str, longest: usize) -> String {
    let name = text
        .to_lowercase()
        .replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    let mut name = name.trim_matches('-').to_owned();
    if name.starts_with(|first: char| first.is_ascii_digit()) {
        name.insert_str(0, "app-");
    }
    name.truncate(longest);
    name.trim_end_matches('-').to_owned()
}

#[cfg(test)]
mod tests {
    use mesoscloud_marathon_api::ports::PortFields;
    use serde_json::json;

    use super::*;

    #[test]
    fn no_combination_of_numbers_loses_a_port_or_routes_it_to_another() {
        let numbers = [0, 80, 10000];
        let mappings = (0..27).map(|case| {
            let [container, service, vip] = [1, 3, 9].map(|digit| numbers[case / digit % 3]);
            json!({"containerPort": container, "servicePort": service, "labels": {"VIP_0": format!("/a:{vip}")}})
        });
        let mappings: Vec<_> = mappings.collect();
        for case in 0..27 * 27 * 27 {
            let chosen = [1, 27, 27 * 27].map(|digit| &mappings[case / digit % 27]);
            let app = json!({"container": {"portMappings": chosen}});
            let ports = Port::all(&PortFields::of(&app));
            let service = service_ports(&ports);
            for port in &ports {
                let routed = service.iter().find(|routed| routed.port == port.service);
                assert_eq!(
                    routed.map(|routed| routed.container),
                    Some(port.container),
                    "{app}"
                );
                assert!(port.service > 0 && port.container > 0, "{app}");
            }
        }
    }

    #[test]
    fn a_service_has_every_valid_number_under_which_clients_knew_a_port() {
        let vip = |port: &str| json!({"VIP_0": format!("/db:{port}")});
        for (mappings, balancer_port, expected) in [
            (
                json!([{"containerPort": 80, "labels": vip("81")}]),
                "",
                "port0 81 TCP",
            ),
            (
                json!([{"servicePort": 90, "labels": vip("81")}]),
                "",
                "port0 81 TCP, port0-90 90 TCP",
            ),
            (
                json!([{"servicePort": 81, "labels": vip("81")}]),
                "",
                "port0 81 TCP",
            ),
            (
                json!([{"servicePort": 90, "labels": vip("81")}]),
                "91",
                "port0 91 TCP, port0-81 81 TCP",
            ),
            (
                json!([{"labels": {"VIP_0": "/a:1", "VIP_1": "/b:2"}}]),
                "",
                "port0 1 TCP, port0-2 2 TCP",
            ),
            (
                json!([{"servicePort": 90, "labels": vip("81")}, {"containerPort": 90}]),
                "",
                "port0 81 TCP, port1 90 TCP",
            ),
            (
                json!([{"servicePort": 90, "protocol": "UDP,TCP", "labels": vip("53")}]),
                "",
                "port0 53 UDP, port0-tcp 53 TCP, port0-90 90 UDP, port0-90-tcp 90 TCP",
            ),
            (
                json!([{"containerPort": 80, "labels": vip("0")}]),
                "0",
                "port0 80 TCP",
            ),
            (
                json!([{"containerPort": 80, "labels": vip("65536")}]),
                "65536",
                "port0 80 TCP",
            ),
        ] {
            let app =
                json!({"container": {"portMappings": mappings}, "labels": {"HAPROXY_0_PORT": balancer_port}});
            let ports = service_ports(&Port::all(&PortFields::of(&app))).into_iter();
            let ports = ports.map(|port| format!("{} {} {}", port.name, port.port, port.protocol));
            assert_eq!(ports.collect::<Vec<_>>().join(", "), expected, "{app}");
        }
    }
}
