//! A change of `spec.marathon.implementation` ends with one Marathon whose data counts, whatever is killed, and whenever the spec changes back.
//! At no moment does a pod of the other exist.

use std::sync::LazyLock;

use mesoscloud_common::cloud::takeover::APPROVAL_ANNOTATION;
use mesoscloud_crds::spec::Implementation;
use mesoscloud_crds::status::TakeoverPhase;
use mesoscloud_marathon_api::takeover::Phase;

use crate::cluster::jobs::Mishap;
use crate::operator::{Interruption, Pass, Simulation, WATCHED_KINDS};
use crate::{MAX_ROUNDS, SETTLED};

/// A settled cloud after a takeover.
static TAKEN_OVER: LazyLock<Simulation> = LazyLock::new(|| {
    let mut simulation = SETTLED.clone();
    simulation.change_implementation();
    simulation.complete();
    simulation
});

impl Simulation {
    fn change_implementation(&mut self) {
        let marathon = &mut self.cloud.spec.marathon;
        marathon.implementation = match marathon.implementation {
            Implementation::Mesosphere => Implementation::MesosCloud,
            Implementation::MesosCloud => Implementation::Mesosphere,
        };
        *self.cloud.metadata.generation.get_or_insert(1) += 1;
    }

    /// One round, after which the user approves what the status asks for.
    fn run_checked_round(&mut self) {
        self.run_round();
        let is_committed = self.cluster.takeover.mark == Some(Phase::Committed);
        let mut marathons = self.cluster.marathons();
        assert!(
            marathons.all(|is_own| is_own == is_committed),
            "{:#?}",
            self.cloud.status
        );
        drop(marathons);
        if let Some(code) = self.requested_code() {
            self.annotate(APPROVAL_ANNOTATION, &code);
        }
    }

    fn requested_code(&self) -> Option<String> {
        let mut conditions = self.cloud.status.iter().flat_map(|status| &status.conditions);
        let stalled = conditions.find(|condition| condition.reason == "RevertNotApproved")?;
        Some(stalled.message.rsplit('=').next()?.to_owned())
    }

    /// Runs until the Marathon of the spec serves.
    fn complete(&mut self) {
        let others = self.other_members();
        let ends = (0..MAX_ROUNDS).any(|_| {
            self.run_checked_round();
            self.is_reported_ready()
        });
        assert!(ends, "{:#?}", self.cloud.status);
        self.settle();
        let is_own = self.cloud.spec.marathon.is_own();
        assert_eq!(self.cluster.marathons().collect::<Vec<_>>(), [is_own; 2]);
        assert_eq!(self.cluster.takeover.mark == Some(Phase::Committed), is_own);
        let phase = self.cloud.status.as_ref().unwrap().takeover;
        assert_eq!(phase, is_own.then_some(TakeoverPhase::Completed));
        assert!(self.cluster.objects.jobs.is_empty());
        assert!(others.is_empty() || self.other_members() == others);
    }

    fn other_members(&self) -> Vec<String> {
        let members = self.cluster.members.iter();
        let others = members.filter(|member| member.component.container() != "marathon");
        others.map(|member| member.uid.clone()).collect()
    }
}

/// The beginnings of the takeover and of the way back.
fn beginnings() -> [Simulation; 2] {
    [SETTLED.clone(), TAKEN_OVER.clone()].map(|mut simulation| {
        simulation.change_implementation();
        simulation
    })
}

/// All of these cases if `PROPTEST_CASES` is set, which takes minutes, and otherwise a sample.
fn sample<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    const CASES_PER_TRIAL: usize = 7;
    let is_soak = std::env::var_os("PROPTEST_CASES").is_some();
    cases
        .into_iter()
        .step_by(if is_soak { 1 } else { CASES_PER_TRIAL })
}

/// The takeover and the way back, before each of their rounds.
fn moments() -> Vec<Simulation> {
    let mut moments = Vec::new();
    for mut running in beginnings() {
        while !running.is_reported_ready() {
            assert!(moments.len() < MAX_ROUNDS);
            moments.push(running.clone());
            running.run_checked_round();
        }
    }
    moments
}

#[test]
fn it_ends_though_the_operator_is_interrupted_at_any_write() {
    let mut cases = Vec::new();
    for moment in moments() {
        for write in 0..moment.clone().run_round() {
            for interruption in [Interruption::Killed, Interruption::NoAnswer] {
                cases.push((moment.clone(), (write, interruption)));
            }
        }
    }
    assert!(cases.len() > 40, "{}", cases.len());
    for (mut simulation, interruption) in sample(cases) {
        simulation.interruption = Some(interruption);
        simulation.complete();
        assert!(simulation.interruption.is_none());
    }
}

#[test]
fn it_ends_though_any_command_fails() {
    let mut cases = Vec::new();
    for start in beginnings() {
        for command in 0..4 {
            for mishap in [
                Mishap::Refuses,
                Mishap::KilledBefore,
                Mishap::KilledAfter,
                Mishap::PodLost,
            ] {
                let mut simulation = start.clone();
                let before = std::iter::repeat_n(Mishap::None, command);
                simulation.cluster.takeover.mishaps = before.chain([mishap; 2]).collect();
                cases.push(simulation);
            }
        }
    }
    sample(cases).for_each(|mut simulation| simulation.complete());
}

#[test]
fn it_ends_though_the_spec_changes_back_or_the_watches_lag_or_the_sets_are_deleted_at_any_moment() {
    let lag = |simulation: &mut Simulation| {
        let watch_delays = [3; WATCHED_KINDS];
        simulation.pass(Pass {
            watch_delays,
            clock_ahead: 0,
        });
    };
    let delete = |simulation: &mut Simulation| simulation.cluster.delete_sets();
    let disturbances: [fn(&mut Simulation); 3] = [Simulation::change_implementation, lag, delete];
    // Before the first round, the API server would refuse to change the spec back.
    let moments = moments().into_iter().skip(1);
    for (mut simulation, disturb) in
        sample(moments.flat_map(|moment| disturbances.map(|each| (moment.clone(), each))))
    {
        disturb(&mut simulation);
        simulation.complete();
    }
}

#[test]
fn nothing_is_stopped_while_something_stands_in_the_way() {
    let [mut blocked, unapproved] = beginnings();
    blocked.cluster.takeover.mishaps = [Mishap::Refuses; 100].into();
    for (mut simulation, is_stalled) in [(blocked, false), (unapproved, true)] {
        let uids = |simulation: &Simulation| {
            let members = simulation
                .cluster
                .members
                .iter()
                .filter(|member| !member.terminating);
            members.map(|member| member.uid.clone()).collect::<Vec<_>>()
        };
        let before = uids(&simulation);
        for _ in 0..12 {
            simulation.run_round();
        }
        assert_eq!(simulation.has_condition("Stalled"), is_stalled);
        assert!(!simulation.has_condition("Ready"));
        simulation.change_implementation();
        simulation.complete();
        assert_eq!(uids(&simulation), before);
    }
}
