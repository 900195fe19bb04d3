//! The groups and apps, how a request changes them, and the deployment that follows from a change.

mod dependencies;
pub mod deployment;
pub mod draft;
pub mod group_update;
pub mod history;
mod overlay;
pub(super) mod service_ports;
pub mod size;
pub mod tree;
