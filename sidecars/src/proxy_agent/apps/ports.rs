//! What makes a port the same port when an update reorders, adds or removes the ports of an app.

use mesoscloud_marathon_api::ports::Declared;

/// What each port is called in the names of backends: by its service port, which stays when its index changes.
pub fn ids(ports: &[Declared]) -> Vec<String> {
    let id = |(index, port): (usize, &Declared)| {
        let is_first = |number: &u64| {
            ports[..index]
                .iter()
                .all(|other| other.service_port() != Some(*number))
        };
        let number = port.service_port().filter(is_first);
        number.map_or_else(|| format!("index{index}"), |number| number.to_string())
    };
    ports.iter().enumerate().map(id).collect()
}

/// For each of the `current` ports, the index of the same port in a `former` definition. The most telling property decides.
pub fn former_indexes(current: &[Declared], former: &[Declared]) -> Vec<Option<usize>> {
    let is_same = |property, (index, port): (usize, &Declared), (at, other): (usize, &Declared)| {
        let chosen = |port: &Declared| port.container_port.filter(|number| *number > 0);
        port.protocols()
            .iter()
            .any(|protocol| other.protocols().contains(protocol))
            && match property {
                0 => port.name.is_some() && port.name == other.name,
                1 => chosen(port).is_some() && chosen(port) == chosen(other),
                2 => port.service_port().is_some() && port.service_port() == other.service_port(),
                // Two names say that these are two ports.
                _ => index == at && (port.name.is_none() || other.name.is_none()),
            }
    };
    let mut found = vec![None; current.len()];
    for property in 0..4 {
        for port in current.iter().enumerate() {
            let mut free = former
                .iter()
                .enumerate()
                .filter(|(at, _)| !found.contains(&Some(*at)));
            let same = free.find(|other| is_same(property, port, *other));
            found[port.0] = found[port.0].or(same.map(|(at, _)| at));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    /// Ports from words such as `web:80:10000`: the name, the container's port and the service port, each of which may be empty.
    fn ports(words: &str) -> Vec<Declared> {
        let port = |word: &str| {
            let parts: Vec<_> = word
                .split(':')
                .map(|part| Some(part).filter(|part| !part.is_empty()))
                .collect();
            let number = |at: usize| parts[at].map(|text| text.parse::<u64>().unwrap());
            from_value(json!({"name": parts[0], "containerPort": number(1), "servicePort": number(2)}))
                .unwrap()
        };
        words.split(' ').map(port).collect()
    }

    #[test]
    fn a_port_is_found_in_a_former_definition() {
        for (current, former, expected) in [
            ("::2 ::1", "::1 ::2", vec![Some(1), Some(0)]),
            ("::3 ::2 ::1", "::2 ::1", vec![None, Some(0), Some(1)]),
            ("::1", "::3 ::1", vec![Some(1)]),
            ("::9", "::1", vec![Some(0)]),
            // Marathon keeps the service ports that it has chosen by their indexes.
            ("b::1 a::2", "a::1 b::2", vec![Some(1), Some(0)]),
            (":81:1 :80:2", ":80:1 :81:2", vec![Some(1), Some(0)]),
            ("new::1", "old::1", vec![Some(0)]),
            ("new::2", "old::1", vec![None]),
            (":80:1 :80:2", ":80:1 :80:2", vec![Some(0), Some(1)]),
        ] {
            assert_eq!(
                former_indexes(&ports(current), &ports(former)),
                expected,
                "{current} after {former}"
            );
        }
    }

    #[test]
    fn no_two_ports_have_the_same_id() {
        assert_eq!(
            ids(&ports("::53 ::53 :: ::0")),
            ["53", "index1", "index2", "index3"]
        );
    }
}
