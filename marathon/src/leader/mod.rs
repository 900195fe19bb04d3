//! The election, and the I/O of the Marathon that has won it: it carries out what the [`crate::engine`] decides.

mod calls;
pub mod driver;
pub mod election;
mod events;
pub mod http;
pub mod leadership;
pub mod masters;
pub mod metrics;
mod probe;
mod roles;
pub mod secrets;
