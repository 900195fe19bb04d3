//! A real HAProxy and the agent of the apps proxy, in front of a fake Marathon and fake tasks, on loopback.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a helper that fails should fail its test"
)]

mod marathon;
mod proxy;
mod task;

pub use marathon::{Marathon, app};
pub use task::Task;
