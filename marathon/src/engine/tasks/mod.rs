//! What is known of tasks: their place, their ports, their volumes, their health and their readiness.

pub(super) mod collection;
pub mod health;
pub mod instance;
pub mod kill;
pub mod place;
pub mod ports;
pub mod probe;
pub mod readiness;
pub mod reservation;
pub mod task;
pub mod unknown;
pub mod volume;
