//! What Marathon keeps in ZooKeeper.

pub mod store;
pub mod versions;
pub mod zookeeper;
