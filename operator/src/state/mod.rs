//! What is known of a cloud: its validated spec, its live objects, who leads, and the answers to what a plan has asked.

pub mod action;
pub mod addresses;
pub(crate) mod compare;
pub(crate) mod disk;
#[cfg(test)]
pub(crate) mod fixtures;
pub(crate) mod host_ports;
pub(crate) mod leaders;
pub mod member;
pub mod size;
pub(crate) mod takeover;
pub(crate) mod validate;
pub mod world;
