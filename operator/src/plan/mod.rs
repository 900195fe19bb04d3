//! Decides what happens to a cloud next. Begin with [`plan`], which is a table of contents. It is a pure function, without client or
//! clock, so that a simulation can test it. Rules that only one component has are in its folder.
//!
//! - A **member** is one ZooKeeper server, master or Marathon. Its pod belongs to the **set** of its component, a StatefulSet.
//! - **Live** objects are those in the cluster, **built** ones are those that it should have.
//! - A component is **refused** if its part of the spec cannot work. Its pods stay as they are.
//! - What is **held back** changes later: after something that it depends on, after an approval, or after a pause.
//! - What is **under way** is a change that is not complete. That and everything that is wrong is a
//!   [`Finding`](mesoscloud_common::cloud::finding::Finding), which the status reports.

mod build;
mod changes;
pub mod external;
mod marathon;
mod masters;
mod members;
mod order;
pub(crate) mod slaves;
mod step;
pub mod update;
pub mod versions;
mod zookeeper;

use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{MARATHON_PORT, MASTER_PORT};
use mesoscloud_crds::MesosCloud;

pub use self::build::Built;
use self::build::build;
use self::marathon::lost_state::{self, Verdict};
use self::marathon::tasks::leader_pod;
use self::members::replacement::replace_members;
use self::members::resizing::resize;
use self::members::{candidacy, disks, retention};
pub use self::step::{Settings, Step, is_paused};
use self::update::turn;
use crate::objects::network::family;
use crate::objects::update::Updates;
use crate::state::action::Action;
use crate::state::leaders::Leading;
use crate::state::member::address;
use crate::state::validate::{ValidatedCloud, validate};
use crate::state::world::{Question, World};
use crate::status::{Report, disk_space, missing_pods};

/// Plans the next step towards the spec of a cloud that has members of its own; [`external::plan`] is for the others. Every plan starts from
/// scratch: only what is stored in the cluster is remembered. Building the objects takes most of the time, so the next plans of a pass use what
/// is in `built` until the objects have changed; a pass begins with `None`.
pub fn plan(object: &MesosCloud, world: &World, settings: &Settings, built: &mut Option<Built>) -> Step {
    let step = next_step(object, world, settings, built).unwrap_or_else(Step::Ask);
    if matches!(step, Step::Change { .. } | Step::Ask(Question::Members)) {
        *built = None;
    }
    step
}

fn next_step(
    object: &MesosCloud,
    world: &World,
    settings: &Settings,
    built: &mut Option<Built>,
) -> Result<Step, Question> {
    let is_paused = is_paused(object);
    let mut cloud = validate(object, &settings.cluster_domain, world);
    let leading = Leading::new(&cloud.id, &world.elected);

    // Until the candidacy of a master that is gone is withdrawn, no other can lead. So this does not wait for the rest.
    if !is_paused && let Some(withdrawal) = candidacy::orphaned(&cloud, world)? {
        return Ok(Step::Withdraw(withdrawal));
    }

    // One implementation of Marathon follows the other in steps.
    marathon::takeover::advance(object, &mut cloud, world);

    // What cannot work in the running cluster is refused, so that the rest of the cloud is still managed.
    refuse_impossible(&mut cloud, world, &leading)?;

    // ZooKeeper and the masters grow and shrink in steps, so that they always keep a quorum.
    let resizing = resize(&mut cloud, world, &leading)?;

    let updates = Updates::new(
        object,
        &settings.operator_image,
        turn::of(object, world, is_paused)?,
    );
    let build = || build(object, &cloud, world, &leading, updates, &resizing, settings);
    let built = &*built.get_or_insert_with(build);

    // Objects are changed before pods are replaced, because the new pods are created from them.
    let changes = changes(&mut cloud, world, built, resizing.disks)?;
    if is_paused {
        let (now, held_back): (Vec<_>, Vec<_>) = changes.into_iter().partition(retention::is_for_deletion);
        if !now.is_empty() {
            world.require_current_members()?;
        }
        let report = report(object, &cloud, world, &leading, built)?;
        return Ok(Step::Finish {
            replacements: now,
            report: Box::new(report.paused(&held_back)),
        });
    }
    if !changes.is_empty() {
        world.require_current_members()?;
        return Ok(Step::Change {
            actions: changes,
            is_first_half: built.is_first_half,
        });
    }

    // Pods that run an older spec are replaced one at a time, while all others serve.
    let replacement = replace_members(&cloud, world, &leading, resizing.hand_over)?;

    // No pod shows some of the reasons why a cloud does not work.
    cloud.findings.extend(missing_pods::explain(&cloud, world)?);
    if let Some(replacing) = replacement.under_way {
        cloud.findings.push(replacing);
    } else {
        let trouble = marathon::tasks::trouble(object, world, &leading)?;
        cloud.findings.extend(trouble);
        cloud.findings.extend(disks::find_small(&cloud, world));
    }
    let mut report = report(object, &cloud, world, &leading, built)?;
    if replacement.lacks_node {
        report = report.without_turn();
    }
    Ok(Step::Finish {
        replacements: replacement.actions,
        report: Box::new(report),
    })
}

fn report(
    object: &MesosCloud,
    cloud: &ValidatedCloud,
    world: &World,
    leading: &Leading,
    built: &Built,
) -> Result<Report, Question> {
    let (framework, disk_space) = (
        framework(object, world, leading)?,
        disk_space::condition(object, world)?,
    );
    Ok(framework
        .added_to(built.report(object, cloud, world))
        .with_disk_space(disk_space))
}

fn framework(object: &MesosCloud, world: &World, leading: &Leading) -> Result<Verdict, Question> {
    let leader = |component, port| address(leader_pod(world, leading, component)?, port);
    let (master, marathon) = (
        leader(Component::Master, MASTER_PORT),
        leader(Component::Marathon, MARATHON_PORT),
    );
    lost_state::judge(object, world, master, marathon)
}

fn refuse_impossible(cloud: &mut ValidatedCloud, world: &World, leading: &Leading) -> Result<(), Question> {
    versions::refuse_impossible(cloud, world, leading)?;
    let lost_log = masters::log::explain_loss(cloud, world)?;
    let hostname = slaves::hostname::refuse_shared(cloud, world);
    let refusals = [lost_log, hostname, family::refuse_ipv6(world)];
    cloud.findings.extend(refusals.into_iter().flatten());
    Ok(())
}

/// Everything that has to change besides pods. It is tried once in a pass.
fn changes(
    cloud: &mut ValidatedCloud,
    world: &World,
    built: &Built,
    disks: Vec<Action>,
) -> Result<Vec<Action>, Question> {
    let enlarged = disks::enlarge(cloud, world)?;
    if world.answers.changed.is_some() {
        return Ok(Vec::new());
    }
    let built = built.changes.iter().cloned();
    Ok(disks.into_iter().chain(built).chain(enlarged).collect())
}
