//! The HAProxy in front of the masters, the Marathons, ZooKeeper and the apps.

pub(crate) mod apps;
pub(crate) mod objects;
mod pod;
