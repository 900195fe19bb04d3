//! What is known of tasks: their place, their ports, their health and their readiness.

pub(super) mod collection;
pub mod health;
pub mod place;
pub mod ports;
pub mod probe;
pub mod readiness;
pub mod task;
