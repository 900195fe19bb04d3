//! A change of `spec.marathon.implementation` ends with one Marathon whose data counts, whatever is killed, and whenever the spec changes back.
//! At no moment does a pod of the other exist.

use std::sync::LazyLock;

use mesoscloud_common::cloud::takeover::APPROVAL_ANNOTATION;
use mesoscloud_crds::spec::Implementation;
use mesoscloud_crds::status::TakeoverPhase;
use mesoscloud_marathon_api::takeover::Phase;

use crate::cluster::jobs::Mishap;
use crate::operator::{Interruption, Pass, Simulation, WATCHED_KINDS};
use crate::schedule::Event;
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

    /// Runs until the Marathon of the spec serves. Returns the number of rounds.
    fn complete(&mut self) -> usize {
        let others = self.other_members();
        let rounds = (1..MAX_ROUNDS).find(|_| {
            self.run_checked_round();
            self.is_reported_ready()
        });
        let rounds = rounds.unwrap_or_else(|| panic!("it never ends: {:#?}", self.cloud.status));
        self.settle();
        let is_own = self.cloud.spec.marathon.is_own();
        assert_eq!(self.cluster.marathons().collect::<Vec<_>>(), [is_own; 2]);
        assert_eq!(self.cluster.takeover.mark == Some(Phase::Committed), is_own);
        let phase = self.cloud.status.as_ref().unwrap().takeover;
        assert_eq!(phase, is_own.then_some(TakeoverPhase::Completed));
        assert!(self.cluster.objects.jobs.is_empty());
        assert!(others.is_empty() || self.other_members() == others);
        rounds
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

#[test]
fn it_ends_though_the_operator_is_interrupted_at_any_write() {
    for start in beginnings() {
        for interruption in [Interruption::Killed, Interruption::NoAnswer] {
            for write in 0.. {
                let mut simulation = start.clone();
                simulation.interruption = Some((write, interruption));
                simulation.complete();
                if simulation.interruption.is_some() {
                    assert!(write > 10, "{write}");
                    break;
                }
            }
        }
    }
}

#[test]
fn it_ends_though_any_command_fails() {
    for start in beginnings() {
        for command in 0..3 {
            for mishap in [
                Mishap::Refuses,
                Mishap::KilledBefore,
                Mishap::KilledAfter,
                Mishap::PodLost,
            ] {
                let mut simulation = start.clone();
                let before = std::iter::repeat_n(Mishap::None, command);
                simulation.cluster.takeover.mishaps = before.chain([mishap; 2]).collect();
                simulation.complete();
            }
        }
    }
}

#[test]
fn it_ends_though_the_spec_changes_back_or_the_watches_lag_or_the_sets_are_deleted_at_any_moment() {
    let lag = |simulation: &mut Simulation| {
        let watch_delays = [3; WATCHED_KINDS];
        simulation.step(&Event::Pass(
            Pass {
                watch_delays,
                clock_ahead: 0,
            },
            None,
        ));
    };
    let delete = |simulation: &mut Simulation| simulation.cluster.delete_sets();
    let disturbances: [fn(&mut Simulation); 3] = [Simulation::change_implementation, lag, delete];
    for mut running in beginnings() {
        for _ in 0..running.clone().complete() {
            running.run_checked_round();
            for disturb in disturbances {
                let mut simulation = running.clone();
                disturb(&mut simulation);
                simulation.complete();
            }
        }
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
