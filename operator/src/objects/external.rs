//! The configuration of the proxies in front of an external estate.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;
use mesoscloud_common::cloud::message;
use mesoscloud_crds::spec::External;
use mesoscloud_crds::status::Leader;
use mesoscloud_sidecars::haproxy::{self, Access, Foreign, Kind, ProxyConfig, ProxyState, STATE_KEY, Server};

use super::inputs::Inputs;
use super::proxies::apps;
use super::proxies::objects::{component_of, following};
use crate::external::estate::{Estate, Group, Member};

/// The configuration of one proxy; `None` while its members are unknown. A member whose name cannot be resolved keeps its last known
/// address.
pub fn config(
    inputs: &Inputs<'_>,
    external: &External,
    estate: &Estate,
    now: Timestamp,
    kind: Kind,
) -> Option<ProxyConfig> {
    let leaders = inputs.leaders;
    let (group, leader, path) = match kind {
        Kind::Mesos => (&estate.masters, &leaders.mesos, Some(&external.mesos_path)),
        Kind::Marathon | Kind::Apps => (
            &estate.marathons,
            &leaders.marathon,
            Some(&external.marathon_path),
        ),
        Kind::ZooKeeper => (&estate.zookeeper, &None, None),
    };
    let (group, zookeeper) = (group.as_ref().known()?, estate.zookeeper.as_ref().known()?);
    let is_whole = |group: &Group| !group.members.iter().any(Member::is_lost);
    let is_admitted = |address| estate.admits(address);

    let last = last_state(inputs, kind);
    let last_ensemble = last.iter().filter_map(|last| last.following.place.as_ref());
    let last_ensemble = last_ensemble.flat_map(|place| &place.ensemble);
    let ensemble = addresses(zookeeper, last_ensemble, is_whole(zookeeper), is_admitted);

    // Only in elections do members disappear and come back.
    let is_settled = is_whole(group) && (path.is_none() || is_settled(leader.as_ref(), now));
    let last_servers = last.iter().flat_map(|last| &last.servers);
    let last_servers = last_servers.map(|server| &server.address);
    let addresses = addresses(group, last_servers, is_settled, is_admitted);
    let servers = addresses.into_iter().map(|address| Server {
        name: address.clone(),
        address,
    });
    let servers: Vec<_> = servers.collect();

    let mut foreign = foreign(external, group, last.and_then(|last| last.foreign));
    let is_server = |name: &String| servers.iter().any(|server| server.name == *name);
    foreign.candidates.retain(|_, server| is_server(server));
    let leader = leader.as_ref();
    let leader = leader.and_then(|leader| foreign.candidates.get(&leader.name).cloned());
    let following = following(inputs, ensemble, path);
    let (access, foreign) = (Access::of(&inputs.cloud.spec.proxies), Some(foreign));
    let config = haproxy::config(kind, &servers, leader.as_deref(), following, access, foreign);
    let reach = (estate.networks.clone(), estate.cluster.clone());
    Some(apps::complete(inputs, config, Some(reach)))
}

/// The state that the proxy's agent last got.
fn last_state(inputs: &Inputs<'_>, kind: Kind) -> Option<ProxyState> {
    let name = inputs.cloud.id.object(component_of(kind));
    let mut maps = inputs.live.config_maps.iter();
    let data = maps.find(|map| map.name_any() == name)?.data.as_ref()?;
    message::read(data.get(STATE_KEY)?.as_bytes()).ok()
}

fn foreign(external: &External, group: &Group, last: Option<Foreign>) -> Foreign {
    let last = last.unwrap_or_default().candidates;
    let server = |member: &Member| match member.place {
        Some(place) => Some(place.to_string()),
        None if member.is_lost() => last.get(&member.name).cloned(),
        None => None,
    };
    let members = group.members.iter();
    let candidates = members.filter_map(|member| Some((member.name.clone(), server(member)?)));
    let candidates: BTreeMap<_, _> = candidates.collect();
    let hosts = candidates.iter().filter_map(|(name, server)| {
        let (host, _) = name.rsplit_once(':')?;
        // For an address there is no host name to check in a certificate.
        let is_name = host.parse::<IpAddr>().is_err();
        is_name.then(|| (server.clone(), host.to_owned()))
    });
    Foreign {
        hosts: hosts.collect(),
        scheme: external.marathon_scheme,
        candidates,
    }
}

/// How long a leader has to lead before former candidates are removed from the servers. Most come back at the same address within seconds,
/// and HAProxy would be reloaded twice, just when requests wait for the next leader.
const SETTLED: SignedDuration = SignedDuration::from_secs(60);

/// Whether the last change of the leader is over.
fn is_settled(leader: Option<&Leader>, now: Timestamp) -> bool {
    let since = leader.and_then(|leader| leader.since.as_ref());
    since.is_some_and(|since| now.duration_since(since.0) >= SETTLED)
}

/// The sorted addresses of an estate's members. Former ones that are still allowed are kept until the estate `is_settled`.
fn addresses<'a>(
    group: &Group,
    former: impl Iterator<Item = &'a String>,
    is_settled: bool,
    is_admitted: impl Fn(SocketAddr) -> bool,
) -> Vec<String> {
    let present = group.members.iter().filter_map(|member| member.place);
    let former = former.filter_map(|address| address.parse().ok());
    let former = former.filter(|address| !is_settled && is_admitted(*address));
    let all: BTreeSet<SocketAddr> = present.map(SocketAddr::from).chain(former).collect();
    all.iter().map(SocketAddr::to_string).collect()
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

    use super::*;
    use mesoscloud_common::reach::{Cluster, admit};

    #[test]
    fn candidates_become_servers_and_leave_when_the_estate_is_calm() {
        let address = |last: u8| SocketAddr::from(([10, 1, 0, last], 5050));
        let networks = "10.1.0.0/24".parse().unwrap();
        let member = |last: &u8| Member {
            name: format!("master-{last}:5050"),
            place: admit(address(*last), &networks, &Cluster::default()).ok(),
            leads: false,
            obstacle: None,
        };
        // Candidates, former servers, whether the estate is settled, and the next servers. 9 is no longer allowed.
        let table = [
            (vec![], vec![], false, vec![]),
            (vec![3, 1], vec![], true, vec![1, 3]),
            (vec![1, 3, 4], vec![1, 3], true, vec![1, 3, 4]),
            (vec![3], vec![1, 3], false, vec![1, 3]),
            (vec![3], vec![1, 3], true, vec![3]),
            (vec![3], vec![3, 9], false, vec![3]),
        ];
        for (now, before, is_settled, expected) in table {
            let group = Group {
                members: now.iter().map(member).collect(),
                obstacle: None,
            };
            let texts = |all: Vec<u8>| all.into_iter().map(move |last| address(last).to_string());
            let before: Vec<_> = texts(before).collect();
            let found = addresses(&group, before.iter(), is_settled, |former| former != address(9));
            assert_eq!(found, texts(expected).collect::<Vec<_>>(), "{now:?}");
        }
    }

    #[test]
    fn a_change_of_the_leader_is_over_after_a_minute() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let leader = Leader {
            since: Some(Time(at(100))),
            ..Leader::default()
        };
        for (leader, now, expected) in [
            (None, 1000, false),
            (Some(&leader), 159, false),
            (Some(&leader), 160, true),
        ] {
            assert_eq!(is_settled(leader, at(now)), expected, "{now}");
        }
    }
}
