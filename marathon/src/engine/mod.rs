//! What a leading Marathon knows, and what it decides.
//!
//! This module does no I/O and reads no clock. A [`State`] handles events by changing itself, and collects the [`Effects`]: what to
//! store, which calls to send to Mesos, and which events to publish. [`crate::leader`] carries them out.
//!
//! A task counts as running from the moment at which its launch is stored until Mesos says that it has ended. What Mesos has not said yet
//! is no reason to kill a task, or to launch another one in its place.

mod announce;
pub mod backoff;
#[cfg(test)]
mod change_tests;
mod checks;
mod dependencies;
pub mod deployment;
pub mod draft;
mod effects;
pub mod encoding;
mod environment;
pub mod group_update;
pub mod health;
pub mod history;
mod master;
mod matcher;
mod offers;
pub mod operations;
mod overlay;
mod place;
pub mod plan;
mod ports;
pub mod probe;
mod progress;
pub mod queue;
pub mod readiness;
pub mod records;
mod rollback;
#[cfg(test)]
mod round_trip;
#[cfg(test)]
mod scenarios;
mod service_ports;
mod settle;
#[cfg(test)]
mod simulation;
pub mod size;
mod spread;
mod state;
mod status;
#[cfg(test)]
mod stored_release;
pub mod task;
mod task_info;
mod tasks;
pub mod tree;
mod unreachable;
mod unreadable;
mod victims;

pub use self::effects::{Effects, Key};
pub use self::state::{Rules, State};
