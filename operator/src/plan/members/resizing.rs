//! Adds and removes ZooKeeper members and masters of a running cloud, by the rules in [`crate::plan::zookeeper::growth`] and
//! [`crate::plan::masters::growth`].

use std::collections::BTreeSet;

use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::spec::Reclaim;

use super::place::bound_to_closed_node;
use super::retention::{clear_way, disks, is_found, release, retain};
use super::size::{Seen, SizeStep, initial_size};
use crate::plan::{masters, zookeeper};
use crate::state::action::{Action, Reference};
use crate::state::leaders::Leading;
use crate::state::member::{Member, target};
use crate::state::size::{Size, size_of};
use crate::state::validate::ValidatedCloud;
use crate::state::world::{Question, World};

/// What has to be done to add or remove members, besides changing the StatefulSets.
#[derive(Debug, Default)]
pub struct Resizing {
    /// Changes of disks.
    pub disks: Vec<Action>,
    /// Names of StatefulSets that are not created yet, because they would adopt outdated disks.
    pub held_back: BTreeSet<String>,
    /// The replacement of a leader that has to be removed.
    pub hand_over: Option<Action>,
}

/// Decides how many members ZooKeeper and the masters have for now, and notes it in [`ValidatedCloud::sizes`]: as many as they have, or one
/// step closer to the spec, which is then under way. Masters wait for ZooKeeper.
pub fn resize(cloud: &mut ValidatedCloud, world: &World, leading: &Leading) -> Result<Resizing, Question> {
    cloud.keep_refused_sizes(&world.objects);
    let mut resizing = Resizing::default();
    let mut is_under_way = false;
    for component in [Component::ZooKeeper, Component::Master] {
        let spec = cloud.size(component).members;
        let storage = cloud.storage(component);
        let mut reclaim = storage.map_or(Reclaim::Retain, |storage| storage.reclaim);
        let live = world.objects.stateful_set(component).and_then(size_of);
        let size = live.unwrap_or_else(|| {
            let found = disks(&world.objects, component).filter(|(_, disk)| is_found(disk, &cloud.owner));
            initial_size(component, &found.map(|(n, _)| n).collect::<Vec<_>>(), spec)
        });
        let mut target = spec;
        if (size.members == 1) != (spec == 1) {
            cloud.findings.push(from_or_to_one(cloud, component, size, spec));
            target = size.members;
            // The refusal says that the disks stay.
            reclaim = Reclaim::Retain;
        }
        let step = if live.is_none() {
            // The first creation is one step.
            clear_way(disks(&world.objects, component), size.members, &cloud.owner)
        } else if !is_under_way {
            next_step(world, component, size, target, leading)?
        } else if size == Size::settled(target) {
            SizeStep::Done
        } else {
            SizeStep::Wait("waiting for ZooKeeper, which changes first".to_owned())
        };
        if live.is_some() {
            let disks = disks(&world.objects, component);
            let kept = disks.flat_map(|disk| retain(disk, size.members, reclaim, cloud));
            resizing.disks.extend(kept);
        } else {
            if reclaim == Reclaim::Retain {
                let disks = disks(&world.objects, component);
                let released = disks.filter_map(|(_, disk)| release(disk, cloud));
                resizing.disks.extend(released);
            }
            if step != SizeStep::Done {
                resizing.held_back.insert(cloud.id.object(component));
            }
        }
        let becomes = match &step {
            SizeStep::Resize(size) => *size,
            _ => size,
        };
        cloud.sizes.insert(component, becomes);
        let what = match step {
            SizeStep::Done => continue,
            SizeStep::Resize(to) if to.members != size.members => {
                format!("going from {} to {} members", size.members, to.members)
            }
            SizeStep::Resize(to) => format!("configuring the members for a size of {}", to.sized_for),
            SizeStep::DeleteDisk(n) => {
                let mut disks = disks(&world.objects, component);
                let disk = disks.find(|(of, disk)| *of == n && disk.metadata.deletion_timestamp.is_none());
                let delete = disk.map(|(_, disk)| Action::DeleteDisk(Reference::to(disk)));
                resizing.disks.extend(delete);
                format!("deleting the volume of the former member {n}")
            }
            SizeStep::HandOver(name) => {
                let pods: Vec<_> = world.objects.pods_of(component).collect();
                let leader = pods.iter().find(|pod| pod.name_any() == name);
                resizing.hand_over = leader.map(|leader| Action::replace(leader, &pods));
                format!("{name} gives up its leadership before it is removed")
            }
            SizeStep::Wait(why) => why,
        };
        let what = format!("scaling to {target} members: {what}");
        cloud.findings.push(Finding::under_way(component, what));
        is_under_way = true;
    }
    Ok(resizing)
}

fn next_step(
    world: &World,
    component: Component,
    size: Size,
    desired: i32,
    leading: &Leading,
) -> Result<SizeStep, Question> {
    let set = world.objects.stateful_set(component);
    let Some(target) = set.and_then(target) else {
        return Ok(SizeStep::Wait(
            "waiting until Kubernetes has processed the last step".to_owned(),
        ));
    };
    let member = |pod| Member::of(pod, &target.revision, world.now);
    let members: Vec<_> = world.objects.pods_of(component).map(member).collect();
    let left_over = disks(&world.objects, component).map(|(n, _)| n);
    let left_over: Vec<_> = left_over.filter(|n| *n >= size.members).collect();
    let state = Seen {
        size,
        members: &members,
        leader: leading.of(component),
        left_over: &left_over,
    };
    let step = match component {
        Component::ZooKeeper => zookeeper::growth::next_size_step(&state, desired),
        _ => masters::growth::next_size_step(&state, desired),
    };
    if !matches!(step, SizeStep::Done | SizeStep::Wait(_)) {
        world.require_current_members()?;
    }
    if let SizeStep::HandOver(name) = &step
        && let Some((set, leader)) = set.zip(world.objects.pod(name))
        && let Some(why) = bound_to_closed_node(world, set, leader)?
    {
        return Ok(SizeStep::Wait(why));
    }
    Ok(step)
}

/// Refuses to change between one member and several. The API server refuses that in the spec, but cannot know of a new cloud that finds the
/// disks of an earlier one.
fn from_or_to_one(cloud: &ValidatedCloud, component: Component, size: Size, desired: i32) -> Finding {
    let id = &cloud.id;
    let disks: Vec<_> = (0..size.members).map(|n| id.disk(component, n)).collect();
    let members = match size.members {
        1 => "only member".to_owned(),
        members => format!("{members} members"),
    };
    let message = format!(
        "{component}: an earlier cloud with this name left the volumes of its {members}, but replicas is {desired}: \
         their data cannot be carried over. To keep the data, delete the MesosCloud, which keeps these volumes, and \
         create it with replicas: {}. To start without it, delete the MesosCloud, then the PVCs (kubectl delete pvc -n \
         {} {}), and create it again.",
        size.members | 1,
        id.namespace,
        disks.join(" "),
    );
    Finding::new(reason::INVALID_SPEC, message).of(component)
}
