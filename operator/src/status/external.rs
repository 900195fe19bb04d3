//! What a cloud reports about an external estate: its members, and the proxies in front of them.

use std::net::SocketAddr;

use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::quorum::number_of;
use mesoscloud_common::election::elected::Known;
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::status::{Endpoint, Leaders};

use super::count::{Count, count};
use super::endpoints::endpoints;
use super::pod_trouble::troubles;
use super::report::Report;
use super::revision::revision;
use crate::external::estate::{Estate, Group, Member};
use crate::objects::inputs::Resources;
use crate::objects::update::Updates;
use crate::state::validate::ValidatedCloud;
use crate::state::world::World;

pub fn report(
    object: &MesosCloud,
    cloud: &ValidatedCloud,
    estate: &Estate,
    world: &World,
    built: &Resources,
    leaders: Leaders,
    updates: Updates<'_>,
) -> Report {
    let mut report = Report {
        findings: cloud.findings.clone(),
        leaders,
        revision: revision(object, built, updates),
        ..Report::default()
    };
    let none = Group::default();
    for (component, group) in [
        (Component::ZooKeeper, &estate.zookeeper),
        (Component::Master, &estate.masters),
        (Component::Marathon, &estate.marathons),
    ] {
        if *group == Known::Unknown {
            let why = "waiting for responses from the external cluster".to_owned();
            report.findings.push(Finding::under_way(component, why));
        }
        let group = group.as_ref().known().unwrap_or(&none);
        report.counts.push(count_group(component, group));
        report.findings.extend(obstacles(component, group));
        let endpoint = |member| endpoint(component, member);
        report.endpoints.extend(group.members.iter().filter_map(endpoint));
    }
    for component in Component::PROXIES
        .into_iter()
        .filter(|each| each.is_enabled(&cloud.spec.proxies))
    {
        let count = count(cloud, world, built, component);
        report.findings.extend(troubles(world, built, &count));
        report.counts.push(count);
    }
    report.endpoints.extend(endpoints(object, cloud, world));
    report.over_time(object, world)
}

/// Counts the members of a group: those without an obstacle are ready.
fn count_group(component: Component, group: &Group) -> Count {
    let is_ready = |member: &&Member| group.obstacle.is_none() && member.obstacle.is_none();
    let all = number_of(group.members.iter());
    Count {
        component,
        desired: (all > 0).then_some(all),
        ready: number_of(group.members.iter().filter(is_ready)),
        updated: all,
        outdated: 0,
    }
}

/// What is wrong with the whole group, and with its members.
fn obstacles(component: Component, group: &Group) -> impl Iterator<Item = Finding> {
    let of_all = (component.label(), &group.obstacle);
    let of_members = group
        .members
        .iter()
        .map(|member| (member.name.as_str(), &member.obstacle));
    [of_all]
        .into_iter()
        .chain(of_members)
        .filter_map(move |(name, obstacle)| {
            let obstacle = obstacle.clone()?.of(component);
            Some(Finding {
                pod: Some(name.to_owned()),
                ..obstacle
            })
        })
}

/// The endpoint of a member, if it has an allowed address.
fn endpoint(component: Component, member: &Member) -> Option<Endpoint> {
    let address = SocketAddr::from(member.place?);
    Some(Endpoint {
        name: member.name.clone(),
        component: component.label().to_owned(),
        address: address.ip().to_string(),
        port: address.port().into(),
        node_port: None,
    })
}
