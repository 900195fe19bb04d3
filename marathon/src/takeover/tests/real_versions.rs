//! The takeover from each version that was recorded.

use std::collections::BTreeSet;

use super::recording::{BEFORE_TAKEOVER, Recording};
use crate::engine::tasks::instance::attempt_of;
use crate::takeover::plan;

#[test]
fn every_task_that_runs_in_mesos_is_taken_over() {
    for name in BEFORE_TAKEOVER {
        let recording = Recording::load(name);
        let state = recording.state();
        let tasks = recording.mesos["tasks"].as_array().unwrap().iter();
        let running: Vec<_> = tasks.filter(|task| task["state"] == "TASK_RUNNING").collect();
        assert!(!running.is_empty(), "{name}");
        for id in running.iter().map(|task| task["id"].as_str().unwrap()) {
            assert!(state.tasks.get(id).is_some(), "{name}: {id}");
        }
    }
}

#[test]
fn no_task_gets_an_id_that_the_original_would_use_after_the_way_back() {
    for name in BEFORE_TAKEOVER {
        let state = Recording::load(name).state();
        for task in state.tasks.values() {
            assert_eq!(task.next_id(), None, "{name}: {}", task.id);
        }
        for mut reservation in state.reservations.values().cloned() {
            // The original counts on from its own last task, and so does a second takeover.
            let (original, mut ids) = (reservation.task.clone(), BTreeSet::new());
            for now in [state.now, state.now + std::time::Duration::from_secs(60)] {
                reservation.task.clone_from(&original);
                for _ in 0..3 {
                    reservation.task = reservation.next_task_id(None, now);
                    assert!(attempt_of(&reservation.task) > attempt_of(&original) + 1_000_000);
                    assert!(ids.insert(reservation.task.clone()), "{}", reservation.task);
                }
            }
        }
    }
}

#[test]
fn the_flag_that_keeps_an_original_out_of_the_election_is_named() {
    let obstacle = plan::leader(&Recording::load("1.11.24-without-ha").nodes()).unwrap_err();
    assert!(obstacle.reason.contains("--disable_ha"), "{obstacle}");
}
