//! End-to-end tests of the operator on a kind cluster, a module for each subject: what only real programs on a real
//! node show. The tests in `soak` take minutes, so `make test` leaves them out and `make soak` runs them.

mod address;
mod apps;
mod emergencies;
mod endpoints;
mod guard;
mod install;
mod marathon_app;
mod master_output;
mod network;
mod pod_engine;
mod rollout;
mod soak;
mod unprivileged;
mod versions;

/// Panics unless the message contains all of these words.
#[track_caller]
fn assert_contains_all(message: &str, words: &[&str]) {
    for word in words {
        assert!(message.contains(word), "{word:?} is missing in: {message}");
    }
}
