//! What a leading Marathon knows, and what it decides.
//!
//! This module does no I/O and reads no clock. A [`State`] handles events by changing itself, and collects the [`Effects`]: what to
//! store, which calls to send to Mesos, and which events to publish. [`crate::leader`] carries them out.
//!
//! A task counts as running from the moment at which its launch is stored until Mesos says that it has ended. What Mesos has not said yet
//! is no reason to kill a task, or to launch another one in its place.

pub mod backoff;
mod checks;
pub mod deployment;
mod effects;
pub mod health;
mod matcher;
mod offers;
pub mod operations;
pub mod plan;
mod progress;
pub mod queue;
pub mod records;
#[cfg(test)]
mod scenarios;
#[cfg(test)]
mod simulation;
mod state;
mod status;
pub mod task;
mod task_info;
mod tasks;
pub mod tree;
mod unreachable;

pub use self::effects::{Effects, Key};
pub use self::state::{Rules, State};
