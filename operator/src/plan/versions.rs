//! Which updates of Mesos and Marathon are possible. An impossible one is refused before anything is replaced.
//!
//! The leaders report the running versions. If they do not, the tags of the running images count. The new versions are only known from
//! tags. Nothing is refused because of an unknown version, or because of a tag that is not the version of the program.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::PodSpec;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::{MARATHON_PORT, MASTER_PORT};
use mesoscloud_common::cloud::reason;
use mesoscloud_common::cloud::version::Version;
use mesoscloud_common::election::elected::Known;
use mesoscloud_crds::UPGRADING;

use super::marathon::tasks::leader_pod;
use crate::state::leaders::Leading;
use crate::state::member::{address, has_started, program_of};
use crate::state::validate::ValidatedCloud;
use crate::state::world::{Question, World};

/// Versions of a cloud's programs, as far as they are known.
pub type Versions = BTreeMap<Component, Version>;

/// The first masters that ignore slaves older than [`FIRST_SLAVES`].
const IGNORE_OLD_SLAVES: Version = Version(1, 3);
/// The first slaves that all masters accept.
const FIRST_SLAVES: Version = Version(1, 0);
/// The version in between: its masters accept older slaves, and newer masters accept its slaves.
const BETWEEN: Version = Version(1, 2);
/// The first Marathon whose data is converted by later versions, so that there is no way back.
const FIRST_WITHOUT_RETURN: Version = Version(1, 4);

/// Refuses impossible changes of images. The components stay as they are.
pub fn refuse_impossible(
    cloud: &mut ValidatedCloud,
    world: &World,
    leading: &Leading,
) -> Result<(), Question> {
    let desired = |component| {
        let image = cloud.image(component)?;
        let mut live = live_templates(world, component).peekable();
        let changes = live.peek().is_none() || live.any(|pod| image_of(component, pod) != Some(image));
        Version::of_image(image).filter(|_| changes)
    };
    let mut desired = versions(desired);
    if desired.is_empty() {
        return Ok(());
    }
    let leader = |component, port| address(leader_pod(world, leading, component)?, port);
    let (master, marathon) = (
        leader(Component::Master, MASTER_PORT),
        leader(Component::Marathon, MARATHON_PORT),
    );
    let reported = match (&world.answers.versions, master, marathon) {
        (Some(reported), ..) => reported,
        (None, None, None) => &Versions::new(),
        (None, ..) => return Err(Question::Versions { master, marathon }),
    };
    // An image that was never pulled runs nowhere, so its tag does not count.
    let tags = |component| {
        let pods = world.objects.pods_of(component).filter(|pod| has_started(pod));
        pods.filter_map(move |pod| Version::of_image(image_of(component, pod.spec.as_ref()?)?))
    };
    desired.retain(|component, _| {
        let reported = reported.get(component);
        let mut tags = tags(*component).peekable();
        reported.is_none() || tags.peek().is_none() || tags.any(|tag| Some(&tag) == reported)
    });
    let running = versions(|component| {
        // A Marathon that has never led has not changed the data, so an older version is possible.
        let has_led = component != Component::Marathon || leading.of(component) != Known::Known(None);
        let tag = tags(component).min();
        let tag = tag.filter(|tag| has_led || Some(tag) < desired.get(&component));
        reported.get(&component).copied().or(tag)
    });
    let impossible = impossible(&running, &desired);
    cloud
        .refused
        .extend(impossible.iter().filter_map(|finding| finding.component));
    cloud.findings.extend(impossible);
    Ok(())
}

/// The known ones among these versions.
fn versions(of: impl Fn(Component) -> Option<Version>) -> Versions {
    let programs = [Component::Master, Component::Slave, Component::Marathon];
    let known = programs
        .into_iter()
        .filter_map(|program| Some((program, of(program)?)));
    known.collect()
}

/// Why programs of these versions cannot be replaced by the `desired` ones, which lack those that do not change.
fn impossible(running: &Versions, desired: &Versions) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut refuse =
        |component, why| findings.push(Finding::new(reason::INCOMPATIBLE_VERSION, why).of(component));
    let masters = |versions: &Versions| versions.get(&Component::Master).copied();
    let ignore_old_slaves = |masters: Option<Version>| masters >= Some(IGNORE_OLD_SLAVES);
    let old_slaves = |versions: &Versions| {
        let slaves = versions.get(&Component::Slave).copied();
        slaves.filter(|slaves| *slaves < FIRST_SLAVES)
    };
    let begin_to_ignore = ignore_old_slaves(masters(desired)) && !ignore_old_slaves(masters(running));
    if let (true, Some(slaves)) = (begin_to_ignore, old_slaves(running)) {
        let first = format!("change masters and slaves to {BETWEEN} first ({UPGRADING})");
        refuse(
            Component::Master,
            format!(
                "spec.masters.image: masters from Mesos {IGNORE_OLD_SLAVES} on ignore slaves older than {FIRST_SLAVES}, \
                 and the slaves run {slaves}: {first}"
            ),
        );
        if desired.contains_key(&Component::Slave) {
            let why = format!(
                "spec.slaves.image: slaves are upgraded after the masters, which cannot be upgraded yet: {first}"
            );
            refuse(Component::Slave, why);
        }
    } else if let (true, Some(slaves)) = (
        ignore_old_slaves(masters(desired).or(masters(running))),
        old_slaves(desired),
    ) {
        refuse(
            Component::Slave,
            format!(
                "spec.slaves.image: masters from Mesos {IGNORE_OLD_SLAVES} on ignore slaves older than {FIRST_SLAVES}, such as {slaves}: use \
                 the version of the masters"
            ),
        );
    }
    let marathon = |versions: &Versions| versions.get(&Component::Marathon).copied();
    if let Some((running, desired)) = marathon(running).zip(marathon(desired))
        && let Some(why) = marathon_obstacle(running, desired)
    {
        refuse(Component::Marathon, format!("spec.marathon.image: {why}"));
    }
    findings
}

/// Why a Marathon cannot use the data of another version (`Migration.scala`, `minSupportedStorageVersion`).
fn marathon_obstacle(running: Version, desired: Version) -> Option<String> {
    if running >= FIRST_WITHOUT_RETURN && desired < running {
        return Some(format!(
            "Marathon {desired} cannot read the data of {running}, which leads: the only way back is to restore \
             ZooKeeper's data from before the upgrade ({UPGRADING})"
        ));
    }
    let oldest = match desired {
        Version(1, 5..=7) => Version(1, 4),
        _ if desired >= Version(1, 8) => Version(1, 6),
        _ => return None,
    };
    let next = match running {
        _ if running >= oldest => return None,
        Version(1, 4) => Version(1, 5),
        Version(1, 5) => Version(1, 6),
        _ => Version(1, 4),
    };
    Some(format!(
        "Marathon {desired} cannot read the data of {running}, which leads: change to {next} first ({UPGRADING})"
    ))
}

/// The pod templates of a component's live workloads.
fn live_templates(world: &World, component: Component) -> impl Iterator<Item = &PodSpec> {
    let members = world.objects.stateful_set(component).into_iter();
    let members = members.filter_map(|set| set.spec.as_ref()?.template.spec.as_ref());
    let slaves = world.objects.daemon_sets.iter();
    let slaves = slaves.filter(move |_| component == Component::Slave);
    members.chain(slaves.filter_map(|set| set.spec.as_ref()?.template.spec.as_ref()))
}

fn image_of(component: Component, pod: &PodSpec) -> Option<&str> {
    program_of(component, pod)?.image.as_deref()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::fixtures::assert_says;

    fn parse(masters: &str, slaves: &str, marathon: &str) -> Versions {
        versions(|component| match component {
            Component::Master => Version::parse(masters),
            Component::Slave => Version::parse(slaves),
            _ => Version::parse(marathon),
        })
    }

    #[test]
    fn masters_and_slaves_change_in_steps_that_lose_no_slave() {
        use Component::{Master, Slave};
        // The running versions, the new ones, and those that are refused. An empty text is an unknown version, or no change.
        for (running, desired, expected) in [
            (("0.28.1", "0.28.1"), ("1.2.0", "1.2.0"), &[][..]),
            (("0.28.1", "0.28.1"), ("1.11.0", "1.11.0"), &[Master, Slave]),
            (("0.28.1", "0.28.1"), ("1.11.0", ""), &[Master]),
            (("1.2.0", "1.2.0"), ("1.11.0", "1.11.0"), &[]),
            // Not every slave has changed yet.
            (("1.2.0", "0.28.1"), ("1.11.0", ""), &[Master]),
            (("", ""), ("1.11.0", "0.28.1"), &[Slave]),
            (("1.11.0", "1.11.0"), ("", "0.28.1"), &[Slave]),
            (("", ""), ("0.28.1", "0.28.1"), &[]),
            (("0.28.1", ""), ("1.11.0", ""), &[]),
            // These slaves are ignored already.
            (("1.4.3", "0.28.1"), ("1.11.0", "1.11.0"), &[]),
        ] {
            let running = parse(running.0, running.1, "");
            let refused = impossible(&running, &parse(desired.0, desired.1, ""));
            let refused: Vec<_> = refused.iter().filter_map(|finding| finding.component).collect();
            assert_eq!(refused, expected, "{running:?} {desired:?}");
        }
    }

    #[test]
    fn marathon_changes_in_steps_that_can_read_its_data() {
        // What leads, what is desired, and what the refusal says.
        for (running, desired, expected) in [
            ("1.1.1", "1.4.0", None),
            ("1.1.1", "1.5.0", Some("change to 1.4 first")),
            ("1.1.1", "1.11.24", Some("change to 1.4 first")),
            ("1.4.0", "1.5.0", None),
            ("1.4.0", "1.7.0", None),
            ("1.4.0", "1.11.24", Some("change to 1.5 first")),
            ("1.5.0", "1.11.24", Some("change to 1.6 first")),
            ("1.6.322", "1.11.24", None),
            ("1.11.24", "1.11.22", None),
            ("1.11.24", "1.6.322", Some("the only way back")),
            ("1.1.1", "0.15.3", None),
            ("", "1.11.24", None),
            ("1.1.1", "", None),
        ] {
            let refused = impossible(&parse("", "", running), &parse("", "", desired));
            let message = refused.first().map(|finding| finding.message.as_str());
            assert_says(message, expected);
        }
    }
}
