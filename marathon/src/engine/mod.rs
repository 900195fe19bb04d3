//! What a leading Marathon knows, and what it decides.
//!
//! This module does no I/O and reads no clock. A [`State`] handles events by changing itself, and collects the [`Effects`]: what to
//! store, which calls to send to Mesos, and which events to publish. [`crate::leader`] carries them out.
//!
//! A task counts as running from the moment at which its launch is stored until Mesos says that it has ended. What Mesos has not said yet
//! is no reason to kill a task, or to launch another one in its place.
//!
//! It can be read in this order: [`tasks`], [`apps`], [`scheduling`], [`State`], [`stored`], [`handlers`].

pub mod apps;
mod effects;
pub mod handlers;
pub mod scheduling;
mod state;
pub mod stored;
pub mod tasks;
#[cfg(test)]
mod tests;

pub use self::effects::{Effects, Key};
pub use self::state::{Rules, State};
