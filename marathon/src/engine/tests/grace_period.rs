//! A task is killed once, and not again before its grace period is over.

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::json;

use super::scenarios::{calls, count_calls, marathon, offer, put, start};
use crate::engine::State;

fn with_grace_period(seconds: usize) -> State {
    marathon(&json!([{"id": "a", "cmd": "x", "taskKillGracePeriodSeconds": seconds}]))
}

fn subscribe_again(state: &mut State) {
    state.lose_master();
    state.hear_subscribed();
}

#[test]
fn nothing_repeats_a_kill_in_the_grace_period() {
    for seed in 0..50 {
        let mut random = StdRng::seed_from_u64(seed);
        let seconds = random.random_range(1..200);
        let mut state = with_grace_period(seconds);
        start(&mut state);
        let id = state.tasks_of("/a")[0].id.clone();
        if random.random() {
            // As an earlier release has stored it.
            state.tasks.get_mut(&id).unwrap().grace_period_seconds = None;
            subscribe_again(&mut state);
        }
        if random.random() {
            put(&mut state, &json!([]));
        } else {
            state.kill_task(&id);
        }
        assert_eq!(calls(&mut state, "KILL").len(), 1, "seed {seed}");
        for _ in 0..seconds {
            match random.random_range(0..40) {
                0 => state.kill_task(&id),
                1 => subscribe_again(&mut state),
                _ => {}
            }
            assert_eq!(count_calls(&mut state, 1, "KILL"), 0, "seed {seed}");
        }
        assert_eq!(count_calls(&mut state, 15, "KILL"), 1, "seed {seed}");
    }
}

#[test]
fn a_kill_without_a_master_is_repeated_when_there_is_one() {
    let mut state = with_grace_period(3600);
    let task = start(&mut state).remove(0);
    state.lose_master();
    state.kill_task(task["task_id"]["value"].as_str().unwrap());
    state.take_effects();
    subscribe_again(&mut state);
    assert_eq!(calls(&mut state, "KILL").len(), 1);
    assert_eq!(count_calls(&mut state, 100, "KILL"), 0);
}

#[test]
fn a_task_that_has_not_started_has_no_grace_period() {
    let mut state = with_grace_period(3600);
    let task = offer(&mut state).remove(0);
    state.kill_task(task["task_id"]["value"].as_str().unwrap());
    assert_eq!(count_calls(&mut state, 15, "KILL"), 2);
}
