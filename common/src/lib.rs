//! What the operator and the sidecars share.
//!
//! - [`app`]: the ports of an app, its Service, and how the apps proxy serves it;
//! - [`cloud`]: the words of all parts: components, names, quorums, reasons, messages between releases;
//! - [`election`]: who stands and who leads, in ZooKeeper;
//! - [`http`] and [`login`]: requests to the programs of a cloud, and the passwords for those outside the cluster;
//! - [`marathon`]: the client for Marathon's API;
//! - [`reach`]: which addresses outside the cluster may be connected to;
//! - [`yaml`]: the parser for the files of users;
//! - the other files: what every long-running command needs.

pub mod api_server;
pub mod app;
pub mod cloud;
pub mod election;
pub mod exposition;
pub mod http;
pub mod login;
pub mod marathon;
pub mod reach;
pub mod shutdown;
pub mod telemetry;
mod turns;
pub mod yaml;

use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::watch;

/// Locks data that stays consistent even if a thread panics while it holds the lock.
pub fn lock<T>(data: &Mutex<T>) -> MutexGuard<'_, T> {
    data.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Sends a value if it differs from the last one.
pub fn publish<T: PartialEq>(to: &watch::Sender<T>, new: T) {
    to.send_if_modified(|last| {
        let differs = *last != new;
        *last = new;
        differs
    });
}
