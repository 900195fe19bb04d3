//! Runs the operator's real planner in a simulated cluster, against randomly drawn schedules of faults:
//!
//! - watches are late, each by another time, and clocks differ, or are set;
//! - the operator is killed between two writes, gets no answer to one, or does not know who leads;
//! - another operator, perhaps of another version or with other settings, works next, or at the same time;
//! - pods start or serve late or never, containers not at the first attempt, and members stop answering, or exit, or lead without serving;
//! - answers come too late;
//! - a node takes no pods, or others wait for room on all of them;
//! - the API server refuses a kind of object, and others copy the cloud's objects;
//! - the spec changes again before the last change is carried out;
//! - the cloud is paused, its updates are approved or automatic, or it is deleted and created again;
//! - the operator does not reach the estate in front of which a cloud has only proxies, or may not.
//!
//! At every moment, the operator takes no quorum away, any two quorums have a member in common, members that serve are replaced one at a
//! time, no member that runs loses its place or has an outdated disk, no disk is deleted or left out that may hold what was written last,
//! or that is to stay, no slave is replaced or removed unannounced, no pod changes because only the operator has, unless that was approved,
//! no proxy loses a member of its estate, and the status reports `Stalled` only when a person is needed. When the faults end, the cloud
//! reaches its spec and the operator writes nothing more.
#![allow(missing_docs, clippy::unwrap_used, clippy::panic)]

mod answers;
mod cluster;
mod election;
mod estate;
mod events;
mod fixed_schedules;
mod operator;
mod safety;
mod schedule;
mod takeover;

use std::io::Write as _;
use std::sync::LazyLock;
use std::thread;

use mesoscloud_common::cloud::component::Component;
use operator::{Interruption, Simulation, UNDISTURBED};
use proptest::collection::vec;
use proptest::strategy::Strategy;
use proptest::test_runner::{Config, TestRunner};
use schedule::{Event, SpecChange, estate_event, event, scaling_event};
use serde_json::{Value, json};

/// Number of schedules that are tried unless `PROPTEST_CASES` says otherwise. Each makes about 270 plans, which take a
/// second without optimisation. `PROPTEST_RNG_SEED` repeats a run.
const DEFAULT_SCHEDULES: u32 = 20;
/// Number of rounds in which an undisturbed cloud must reach its spec.
const MAX_ROUNDS: usize = 200;

impl Simulation {
    /// One undisturbed pass of the operator, after which the controllers and every pod advance once. Returns how many writes
    /// the operator made.
    fn run_round(&mut self) -> usize {
        let writes = self.pass(UNDISTURBED);
        // If the operator was killed, its successor does not know the leaders at once.
        self.knows_leaders = writes.is_some();
        self.step(&Event::ReconcileWorkloads);
        for pod in (0..self.cluster.members.len()).rev() {
            self.step(&Event::AdvancePod(pod));
        }
        // An operator that was killed has left at least one write undone.
        writes.unwrap_or(1)
    }

    /// Runs undisturbed rounds until the cloud matches its spec and the operator has nothing left to write.
    fn settle(&mut self) {
        let mut was_settled = false;
        for _ in 0..MAX_ROUNDS {
            let is_settled = self.run_round() == 0 && self.matches_spec();
            // The operator reports what it saw before the round in which the cluster settled.
            if is_settled && was_settled {
                assert!(
                    self.is_reported_ready(),
                    "the cloud has settled but is not reported ready: {:#?}",
                    self.cloud.status
                );
                return;
            }
            was_settled = is_settled;
            assert!(
                !self.is_reported_ready() || self.matches_spec(),
                "the cloud is reported ready too early: {self:#?}"
            );
        }
        panic!("the cloud never settles: {self:#?}");
    }
}

/// A settled cloud with an empty spec.
static SETTLED: LazyLock<Simulation> = LazyLock::new(|| {
    let mut simulation = Simulation::new();
    simulation.settle();
    simulation
});

#[test]
fn scaling_leaves_no_update_to_approve() {
    for change in [SpecChange::ZooKeepers(5), SpecChange::Masters(5)] {
        let mut simulation = SETTLED.clone();
        simulation.change_spec(&change);
        simulation.settle();
        assert!(!simulation.has_condition("UpdateAvailable"), "{change:?}");
    }
}

#[test]
fn a_newer_operator_restarts_pods_only_when_asked() {
    let mut simulation = SETTLED.clone();
    simulation.cluster.use_templates_of_earlier_release();
    simulation.settle();
    let mut first_release = simulation.clone();
    first_release.cluster.forget_who_made_pods();
    assert_pods_are_restarted_only_when_asked(simulation);
    assert_pods_are_restarted_only_when_asked(first_release);
}

fn assert_pods_are_restarted_only_when_asked(mut simulation: Simulation) {
    let member_uids = |simulation: &Simulation| {
        let members = simulation.cluster.members.iter();
        members.map(|m| m.uid.clone()).collect::<Vec<_>>()
    };
    // Proxies and slaves have no pods in the simulation. Their pods would be replaced when the generation changes.
    let proxy_generations = |simulation: &Simulation| {
        let proxies = simulation.cluster.objects.deployments.iter();
        proxies.map(|proxy| proxy.metadata.generation).collect::<Vec<_>>()
    };
    let slave_generations = |simulation: &Simulation| {
        let slaves = simulation.cluster.objects.daemon_sets.iter();
        slaves.map(|set| set.metadata.generation).collect::<Vec<_>>()
    };
    let all_newer = |now: &[Option<i64>], before: &[Option<i64>]| {
        let mut pairs = now.iter().zip(before);
        pairs.all(|(now, before)| now > before)
    };
    let members = member_uids(&simulation);
    let (proxies, slaves) = (proxy_generations(&simulation), slave_generations(&simulation));
    simulation.operator_image = "operator:2";
    simulation.settle();
    assert_eq!(member_uids(&simulation), members);
    assert_eq!(proxy_generations(&simulation), proxies);
    assert_eq!(slave_generations(&simulation), slaves);
    assert!(simulation.has_condition("UpdateAvailable"));

    // A change of the spec restarts only the pods that it concerns.
    simulation.change_spec(&SpecChange::Image(Component::Marathon, "new"));
    simulation.settle();
    let uids = member_uids(&simulation);
    let replaced = uids.iter().filter(|uid| !members.contains(uid)).count();
    assert_eq!(replaced, 2, "only the two Marathons are replaced");
    assert_eq!(proxy_generations(&simulation), proxies);
    assert_eq!(slave_generations(&simulation), slaves);

    simulation.annotate("mesoscloud.io/update", "operator:2");
    simulation.settle();
    assert!(member_uids(&simulation).iter().all(|uid| !members.contains(uid)));
    assert!(all_newer(&proxy_generations(&simulation), &proxies));
    assert_eq!(slave_generations(&simulation), slaves);
    assert!(simulation.has_condition("UpdateAvailable"));

    simulation.annotate("mesoscloud.io/update-slaves", "operator:2");
    simulation.settle();
    assert!(all_newer(&slave_generations(&simulation), &slaves));
    assert!(!simulation.has_condition("UpdateAvailable"));
}

/// ZooKeeper, masters, Marathon, proxies and slaves each change when those before them serve.
#[test]
fn a_change_of_everything_comes_to_one_component_after_another() {
    let mut simulation = SETTLED.clone();
    "new".clone_into(&mut simulation.cloud.spec.proxies.image);
    for component in [&cluster::MEMBER_COMPONENTS[..], &[Component::Slave]].concat() {
        simulation.change_spec(&SpecChange::Image(component, "new"));
    }
    let is_new = |workload: Value| workload.to_string().contains("\"image\":\"new\"");
    for _ in 0..MAX_ROUNDS {
        simulation.run_round();
        let cluster = &simulation.cluster;
        // Whether each part of a component is new, and whether it serves.
        let members = cluster::MEMBER_COMPONENTS.map(|component| {
            let members = cluster.members.iter().filter(|m| m.component == component);
            members
                .map(|m| (is_new(m.template.clone()), cluster.serves(m)))
                .collect::<Vec<_>>()
        });
        let proxies = cluster.objects.deployments.iter();
        let proxies = proxies.map(|proxy| (is_new(json!(proxy.spec)), true));
        let slaves = cluster.objects.daemon_sets.iter();
        let slaves = slaves.map(|slave| (is_new(json!(slave.spec)), true));
        let components = [&members[..], &[proxies.collect(), slaves.collect()]].concat();
        for pair in components.windows(2) {
            let is_done = pair[0].iter().all(|(new, serves)| *new && *serves);
            let has_begun = pair[1].iter().any(|(new, _)| *new);
            assert!(is_done || !has_begun, "{components:?}");
        }
        if components[4].iter().all(|(new, _)| *new) {
            return;
        }
    }
    panic!("the change never ends: {simulation:#?}");
}

/// Changes of a spec, each with a description.
const SPEC_CHANGES: [(&str, &[SpecChange]); 6] = [
    (
        "more masters, then fewer",
        &[SpecChange::Masters(5), SpecChange::Masters(3)],
    ),
    (
        "more ZooKeeper members, then fewer",
        &[SpecChange::ZooKeepers(5), SpecChange::ZooKeepers(3)],
    ),
    (
        "more slaves, then fewer",
        &[SpecChange::SlavesPerNode(3), SpecChange::SlavesPerNode(1)],
    ),
    (
        "another image of ZooKeeper",
        &[SpecChange::Image(Component::ZooKeeper, "new")],
    ),
    (
        "another image of the masters",
        &[SpecChange::Image(Component::Master, "new")],
    ),
    (
        "another image of Marathon",
        &[SpecChange::Image(Component::Marathon, "new")],
    ),
];

/// The operator is killed before a write, or gets no answer to it, while a cloud is created or changed. This is tried
/// at every write if `PROPTEST_CASES` is set, which takes minutes, and otherwise at a sample of the writes.
#[test]
fn a_cloud_reaches_its_spec_though_a_write_is_interrupted() {
    let creation = (("creation", &[][..]), Simulation::new());
    let changes = SPEC_CHANGES.map(|change| (change, SETTLED.clone()));
    // Each change has a thread, which a panic names.
    thread::scope(|scope| {
        for ((description, changes), start) in [creation].into_iter().chain(changes) {
            let thread = thread::Builder::new().name(description.to_owned());
            let interrupt = move || interrupt_writes(description, changes, &start);
            thread.spawn_scoped(scope, interrupt).unwrap();
        }
    });
}

fn interrupt_writes(description: &str, changes: &[SpecChange], start: &Simulation) {
    const WRITES_PER_TRIAL: usize = 23;
    let step = if std::env::var_os("PROPTEST_CASES").is_some() {
        1
    } else {
        WRITES_PER_TRIAL
    };
    // Returns the interruption if it has not come yet.
    let run = |interruption| {
        let mut simulation = start.clone();
        simulation.interruption = Some(interruption);
        for change in changes {
            simulation.change_spec(change);
            simulation.settle();
        }
        simulation.settle();
        simulation.interruption
    };
    // The countdown to an interruption that never comes shows how many writes there are.
    let (remaining, _) = run((usize::MAX, Interruption::Killed)).unwrap();
    for write in (0..usize::MAX - remaining).step_by(step) {
        for interruption in [Interruption::Killed, Interruption::NoAnswer] {
            println!("{description}: {interruption:?} at write {write}");
            assert!(run((write, interruption)).is_none());
        }
    }
}

#[test]
fn a_cloud_reaches_its_spec_after_any_schedule_of_faults() {
    run_schedules("faults", DEFAULT_SCHEDULES, &SETTLED, event());
}

/// In the schedules above, sizes seldom change. Here they often do, which takes three times as long.
#[test]
fn a_cloud_reaches_its_size_after_any_schedule_of_sizes() {
    run_schedules("sizes", DEFAULT_SCHEDULES / 2, &SETTLED, scaling_event());
}

#[test]
fn proxies_lead_to_an_estate_after_any_schedule_of_its_faults() {
    let mut simulation = Simulation::in_front_of_estate();
    simulation.settle();
    run_schedules(
        "an estate's faults",
        DEFAULT_SCHEDULES,
        &simulation,
        estate_event(),
    );
}

/// Runs so many random schedules of these events, unless `PROPTEST_CASES` says otherwise, each from the same `start`.
fn run_schedules(what: &str, number: u32, start: &Simulation, event: impl Strategy<Value = Event>) {
    let mut config = Config {
        failure_persistence: None,
        ..Config::default()
    };
    if std::env::var_os("PROPTEST_CASES").is_none() {
        config.cases = number;
    }
    let schedules = config.cases;
    let result = TestRunner::new(config).run(&vec(event, 0..60), |events| {
        let mut simulation = start.clone();
        for event in &events {
            simulation.step(event);
        }
        simulation.end_faults();
        simulation.settle();
        Ok(())
    });
    if let Err(failure) = result {
        panic!("{failure}");
    }
    // Cargo hides what a test that passes prints.
    let report = format!("{schedules} random schedules of {what}\n");
    std::io::stderr().write_all(report.as_bytes()).unwrap();
}
