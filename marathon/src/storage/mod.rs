//! What Marathon keeps in ZooKeeper.

pub mod admission;
pub mod compatibility;
pub mod error;
mod retention;
pub mod store;
pub mod versions;
pub mod zookeeper;
