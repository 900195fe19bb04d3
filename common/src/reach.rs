//! Decides which addresses outside the cluster the operator and its proxies connect to. They come from users, or from a ZooKeeper that is not ours, so
//! the operator's own configuration has to allow them.

use std::fmt::{Display, Formatter, Result as Written};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4};
use std::str::FromStr;

use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};

/// The networks that external estates may be in. Without any, external estates are disabled.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Networks(Vec<Ipv4Net>);

impl Networks {
    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl FromStr for Networks {
    type Err = String;

    /// Parses a comma-separated list such as `10.1.0.0/16,192.168.7.0/24`.
    fn from_str(text: &str) -> Result<Self, String> {
        let networks = text.split(',').map(str::trim);
        let networks = networks.filter(|network| !network.is_empty()).map(|network| {
            let refused = |_| format!("{network:?} is not an IPv4 network, such as 10.1.0.0/16");
            network.parse().map_err(refused)
        });
        Ok(Self(networks.collect::<Result<_, _>>()?))
    }
}

/// The networks of the cluster itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cluster {
    /// Those of its pods.
    pub pods: Vec<Ipv4Net>,
    /// Those of its Services.
    pub services: Vec<Ipv4Net>,
}

/// An allowed address. Only [`admit`] creates one, and its name is not resolved again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Destination(SocketAddrV4);

impl From<Destination> for SocketAddr {
    fn from(destination: Destination) -> Self {
        destination.0.into()
    }
}

impl Display for Destination {
    fn fmt(&self, f: &mut Formatter<'_>) -> Written {
        self.0.fmt(f)
    }
}

/// Decides whether an address is allowed, in whatever form it was written or resolved. Otherwise says why not.
pub fn admit(
    address: SocketAddr,
    networks: &Networks,
    cluster: &Cluster,
) -> Result<Destination, &'static str> {
    // An IPv4 address can be written as an IPv6 address.
    let IpAddr::V4(ip) = address.ip().to_canonical() else {
        return Err("is an IPv6 address, but Mesos needs IPv4");
    };
    let is_in = |networks: &[Ipv4Net]| networks.iter().any(|network| network.contains(&ip));
    if is_special(ip) {
        Err("is a loopback, link-local, multicast or reserved address, to which the operator never connects")
    } else if is_in(&cluster.pods) {
        Err("belongs to a pod of this Kubernetes cluster, not to an external cluster")
    } else if is_in(&cluster.services) {
        Err("belongs to a Service of this Kubernetes cluster, not to an external cluster")
    } else if !is_in(&networks.0) {
        Err(
            "is not in a network that the operator may connect to: ask an administrator to add it to externalNetworks in \
             the operator's Helm chart (--external-networks)",
        )
    } else {
        Ok(Destination(SocketAddrV4::new(ip, address.port())))
    }
}

/// Whether an address does not belong to a single other machine: "this network" (0.0.0.0/8), loopback, link-local, multicast, reserved.
fn is_special(ip: Ipv4Addr) -> bool {
    matches!(ip.octets(), [0 | 127 | 224..=255, ..] | [169, 254, ..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_addresses_outside_the_cluster_are_allowed() {
        let networks = |text: &str| text.parse::<Networks>().unwrap();
        let cluster = Cluster {
            pods: vec!["10.244.0.0/16".parse().unwrap()],
            services: vec!["10.96.0.0/12".parse().unwrap()],
        };
        let everything = "0.0.0.0/0";
        let [ipv6, special, pod] = ["is an IPv6 address", "is a loopback", "belongs to a pod"];
        let [service, not_listed] = ["belongs to a Service", "is not in a network"];
        let table = [
            ("10.1.2.3", "10.1.0.0/16", Ok("10.1.2.3:2181")),
            ("10.1.2.3", "192.168.7.0/24, 10.1.2.3/32", Ok("10.1.2.3:2181")),
            ("10.2.2.3", "10.1.0.0/16", Err(not_listed)),
            ("10.1.2.3", "", Err(not_listed)),
            ("10.244.3.4", everything, Err(pod)),
            ("10.244.3.4", "10.244.3.4/32", Err(pod)),
            ("10.96.0.1", everything, Err(service)),
            ("10.111.255.255", everything, Err(service)),
            ("10.112.0.0", everything, Ok("10.112.0.0:2181")),
            ("127.0.0.1", everything, Err(special)),
            ("127.9.9.9", "127.0.0.0/8", Err(special)),
            ("0.0.0.0", everything, Err(special)),
            ("0.0.0.1", everything, Err(special)),
            ("169.254.1.2", "169.254.0.0/16", Err(special)),
            ("224.0.0.1", everything, Err(special)),
            ("239.255.255.255", everything, Err(special)),
            ("255.255.255.255", everything, Err(special)),
            // The same in IPv6 notation.
            ("::ffff:10.1.2.3", "10.1.0.0/16", Ok("10.1.2.3:2181")),
            ("::ffff:127.0.0.1", everything, Err(special)),
            ("::ffff:a60:1", everything, Err(service)),
            ("::127.0.0.1", everything, Err(ipv6)),
            ("::1", everything, Err(ipv6)),
            ("::", everything, Err(ipv6)),
            ("fe80::1", everything, Err(ipv6)),
            ("64:ff9b::7f00:1", everything, Err(ipv6)),
            ("2002:7f00:1::", everything, Err(ipv6)),
        ];
        for (ip, listed, expected) in table {
            let address = SocketAddr::new(ip.parse().unwrap(), 2181);
            let admitted = admit(address, &networks(listed), &cluster);
            match (admitted, expected) {
                (Ok(destination), Ok(expected)) => assert_eq!(destination.to_string(), expected),
                (Err(why), Err(words)) => assert!(why.starts_with(words), "{ip} of {listed:?} {why}"),
                (admitted, _) => panic!("{ip} of {listed:?}: {admitted:?}"),
            }
        }
    }

    #[test]
    fn networks_are_parsed_or_refused_as_a_whole() {
        for (text, expected) in [
            ("", Some(0)),
            (" , ", Some(0)),
            ("10.1.0.0/16,10.2.0.0/16", Some(2)),
            ("10.1.0.0/16,estate", None),
            ("10.1.0.0", None),
            ("fd00::/8", None),
        ] {
            let read = text.parse::<Networks>().map(|networks| networks.0.len());
            assert_eq!(read.ok(), expected, "{text}");
        }
    }
}
