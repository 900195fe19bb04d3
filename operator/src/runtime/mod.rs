//! What all parts of the operator share: metrics, events, health endpoints, and the cache of a watch.

pub mod compression;
pub mod definitions;
pub mod events;
pub mod health;
pub mod metrics;
pub mod pages;
pub(crate) mod store;
pub(crate) mod writer;
pub mod written;
