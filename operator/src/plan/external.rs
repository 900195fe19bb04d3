//! A cloud in front of an external estate has only proxies. The state of everything else is only reported.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::election::elected::Known;
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::spec::{Engine, External};
use mesoscloud_crds::status::{Endpoint, Leader};

use super::changes::changes;
use super::marathon::lost_state;
use super::step::{Settings, Step, is_paused};
use super::update::turn;
use crate::external::estate::{Estate, Group};
use crate::objects::backup;
use crate::objects::external::config;
use crate::objects::inputs::{Inputs, Peers, Resources, live_pods};
use crate::objects::network::family;
use crate::objects::proxies::objects as proxies;
use crate::objects::update::Updates;
use crate::state::addresses::known_addresses;
use crate::state::leaders::Leading;
use crate::state::validate::{ValidatedCloud, validate};
use crate::state::world::{Question, World};
use crate::status::Report;
use crate::status::external::report;

/// The message while external estates are disabled.
const NOT_ALLOWED: &str = "this operator is not allowed to connect to external clusters: ask an administrator to add the \
    network to externalNetworks in the operator's Helm chart (--external-networks)";

/// Plans the next step for a cloud in front of this estate; `None` while the operator is not allowed to connect to any.
pub fn plan(
    object: &MesosCloud,
    external: &External,
    estate: Option<&Estate>,
    world: &World,
    settings: &Settings,
) -> Step {
    next_step(object, external, estate, world, settings).unwrap_or_else(Step::Ask)
}

fn next_step(
    object: &MesosCloud,
    external: &External,
    estate: Option<&Estate>,
    world: &World,
    settings: &Settings,
) -> Result<Step, Question> {
    let Some(estate) = estate else {
        // The setting may only have been forgotten when the operator was installed again. So proxies that exist stay as they are.
        let refusal = Finding::new(reason::EXTERNAL_NOT_ALLOWED, NOT_ALLOWED.to_owned());
        return Ok(finish(Report::unmanaged(refusal)));
    };
    let object = &without_members(object);
    let mut cloud = validate(object, &settings.cluster_domain, world);
    let leaders = leading(estate).reported(&object.status.clone().unwrap_or_default().leaders, world.now);
    let is_paused = is_paused(object);
    let updates = Updates::new(
        object,
        &settings.operator_image,
        turn::of(object, world, is_paused)?,
    );
    let addresses = known_addresses(object, &world.objects);
    let inputs = Inputs {
        cloud: &cloud,
        addresses: &addresses,
        leaders: &leaders,
        live_pods: &live_pods(&world.objects),
        updates,
        live: &world.objects,
        docker_client: false,
        operator_namespace: &settings.operator_namespace,
        slaves: Peers::These(Vec::new()),
    };
    let mut resources = Resources::default();
    proxies::build(&inputs, &mut resources, |kind| {
        config(&inputs, external, estate, world.now, kind)
    });
    backup::build(&inputs, &mut resources);
    resources.leave_out_refused(&cloud);
    let report = |cloud: &ValidatedCloud| {
        let framework = lost_state::judge(
            object,
            world,
            address(&estate.masters),
            address(&estate.marathons),
        )?;
        Ok(framework.added_to(report(object, cloud, estate, world, &resources, leaders, updates)))
    };
    if world.answers.changed.is_none() {
        let actions = changes(&cloud, &resources, &world.objects, &BTreeSet::new());
        if is_paused {
            return Ok(finish(report(&cloud)?.paused(&actions)));
        }
        if !actions.is_empty() {
            return Ok(Step::Change {
                actions,
                is_first_half: false,
            });
        }
    }
    cloud.findings.extend(family::refuse_ipv6(world));
    Ok(finish(report(&cloud)?))
}

/// There are no members to replace.
fn finish(report: Report) -> Step {
    Step::Finish {
        replacements: Vec::new(),
        report: Box::new(report),
    }
}

/// The same cloud without slaves on the nodes' ports, which are a default that the API server adds. Of the endpoints in the status, only those
/// of the proxies belong to this cluster.
fn without_members(object: &MesosCloud) -> MesosCloud {
    let mut object = object.clone();
    object.spec.slaves.engine = Engine::Pod;
    if let Some(status) = &mut object.status {
        let is_proxy = |endpoint: &Endpoint| {
            Component::PROXIES
                .iter()
                .any(|proxy| proxy.label() == endpoint.component)
        };
        status.endpoints.retain(is_proxy);
    }
    object
}

/// The address of a group's leader, if the operator may connect to it.
fn address(group: &Known<Group>) -> Option<SocketAddr> {
    let mut members = group.as_ref().known()?.members.iter();
    members.find(|member| member.leads)?.place.map(Into::into)
}

/// Who leads in the estate.
fn leading(estate: &Estate) -> Leading {
    let leader = |group: &Known<Group>| {
        group.as_ref().map(|group| {
            let leader = group.members.iter().find(|member| member.leads)?;
            let address = leader.place.map(|place| place.to_string());
            Some(Leader {
                name: leader.name.clone(),
                // Without a checked address, its name.
                address: address.unwrap_or_else(|| leader.name.clone()),
                since: None,
            })
        })
    };
    Leading {
        zookeeper: leader(&estate.zookeeper),
        mesos: leader(&estate.masters),
        marathon: leader(&estate.marathons),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use mesoscloud_common::cloud::message;
    use mesoscloud_sidecars::haproxy::{ProxyState, STATE_KEY};
    use serde_json::{Value, json};

    use super::*;
    use crate::external::estate::Member;
    use crate::state::action::Action;
    use crate::state::fixtures::{cloud, live};
    use mesoscloud_common::reach::{Cluster, admit};

    const NETWORKS: &str = "10.1.0.0/16";

    /// The cloud in front of this estate, and the next step.
    fn planned(world: &World, estate: Option<&Estate>) -> (MesosCloud, Step) {
        let external = json!({"zookeeper": ["zk1.example.com:2181"], "credentialsSecret": "login"});
        let cloud = cloud(json!({"external": external}));
        let external = cloud.spec.external.as_ref().unwrap();
        let step = plan(&cloud, external, estate, world, &Settings::default());
        (cloud, step)
    }

    fn group(name: &str, address: &str) -> Known<Group> {
        let networks = NETWORKS.parse().unwrap();
        let place = admit(address.parse().unwrap(), &networks, &Cluster::default());
        let member = Member {
            name: name.to_owned(),
            place: place.ok(),
            leads: true,
            obstacle: None,
        };
        Known::Known(Group {
            members: vec![member],
            obstacle: None,
        })
    }

    /// The planned changes, by kind and name.
    fn changed(world: &World, estate: &Estate) -> BTreeMap<String, Value> {
        let (_, Step::Change { actions, .. }) = planned(world, Some(estate)) else {
            panic!("nothing changes");
        };
        let applied = actions.into_iter().filter_map(|action| match action {
            Action::Apply(desired) => Some(desired),
            _ => None,
        });
        let by_name = applied.map(|desired| {
            let name = format!("{} {}", desired.resource.kind, desired.name);
            (name, desired.content)
        });
        by_name.collect()
    }

    #[test]
    fn proxies_are_configured_when_the_estate_is_known() {
        let mut world = World::default();
        let before = changed(&world, &Estate::default());
        assert_eq!(before.len(), 3 * 6, "{:?}", before.keys());
        assert!(before.contains_key("Deployment blue-marathon-proxy"));
        let estate = Estate {
            zookeeper: group("zk1.example.com:2181", "10.1.0.1:2181"),
            masters: group("10.1.0.2:5050", "10.1.0.2:5050"),
            marathons: group("m1.example.com:8080", "10.1.0.3:8080"),
            ..Estate::default()
        };
        let known = changed(&world, &estate);
        let data = |proxy: &str| &known[&format!("ConfigMap blue-{proxy}")]["data"];
        for (proxy, server) in [
            ("zk-proxy", "server 10.1.0.1:2181 10.1.0.1:2181 "),
            ("mesos-proxy", "server 10.1.0.2:5050 10.1.0.2:5050 "),
            ("marathon-proxy", "server 10.1.0.3:8080 10.1.0.3:8080 "),
        ] {
            let cfg = data(proxy)["haproxy.cfg"].as_str().unwrap();
            assert!(cfg.contains(server), "{cfg}");
        }
        let state = data("marathon-proxy")[STATE_KEY].as_str().unwrap();
        let state: ProxyState = message::read(state.as_bytes()).unwrap();
        assert_eq!(state.leader.as_deref(), Some("10.1.0.3:8080"));
        let candidates = state.foreign.unwrap().candidates;
        assert_eq!(candidates["m1.example.com:8080"], "10.1.0.3:8080");
        assert_eq!(state.following.place.unwrap().ensemble, ["10.1.0.1:2181"]);

        world.note_change(Vec::new(), false);
        world.answers.framework = Some(Known::Unknown);
        let (cloud, Step::Finish { report, .. }) = planned(&world, Some(&estate)) else {
            panic!("something has to change");
        };
        let status = report.status(&cloud, world.now);
        assert_eq!(status.masters.summary, "1/1");
        assert_eq!(status.slaves.summary, "", "they are not counted");
    }

    #[test]
    fn a_member_whose_name_cannot_be_resolved_keeps_its_address() {
        let mut world = World::default();
        let known = group("m1.example.com:8080", "10.1.0.3:8080");
        let mut estate = Estate {
            zookeeper: group("zk1.example.com:2181", "10.1.0.1:2181"),
            masters: known.clone(),
            marathons: known.clone(),
            ..Estate::default()
        };
        let map = changed(&world, &estate).remove("ConfigMap blue-marathon-proxy");
        world.objects.config_maps.push(live(map.unwrap()));
        for (reason, networks, is_changed) in [
            (reason::UNREACHABLE, NETWORKS, false),
            (reason::ADDRESS_REFUSED, "10.9.0.0/16", true),
        ] {
            let mut lost = known.clone().known().unwrap();
            lost.members[0].place = None;
            lost.members[0].obstacle = Some(Finding::new(reason, String::new()));
            estate.marathons = Known::Known(lost);
            estate.networks = networks.parse().unwrap();
            let changed = changed(&world, &estate);
            let is_reconfigured = changed.contains_key("ConfigMap blue-marathon-proxy");
            assert_eq!(is_reconfigured, is_changed, "{reason}");
        }
    }

    #[test]
    fn proxies_stay_when_the_permission_is_missing() {
        let mut world = World::default();
        for (name, desired) in changed(&world, &Estate::default()) {
            if name.starts_with("Deployment ") {
                world.objects.deployments.push(live(desired));
            }
        }
        let (cloud, Step::Finish { report, .. }) = planned(&world, None) else {
            panic!("something changes");
        };
        let status = report.status(&cloud, world.now);
        let stalled = status.conditions.iter().find(|c| c.status == "True").unwrap();
        assert_eq!(stalled.reason, reason::EXTERNAL_NOT_ALLOWED);
    }
}
