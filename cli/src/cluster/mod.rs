//! Finds a cloud in the cluster, and connects to its programs.

pub mod annotations;
pub mod cloud;
pub mod conditions;
pub mod forward;
pub mod proxy;
