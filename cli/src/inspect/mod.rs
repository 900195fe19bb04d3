//! Inspects whether a cluster suits a cloud. Nothing is changed.

pub mod admission;
pub mod answer;
pub mod architecture;
pub mod cluster;
pub mod finding;
pub mod machines;
mod network;
mod room;
mod size;
pub mod subject;
