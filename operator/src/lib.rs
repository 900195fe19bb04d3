//! The MesosCloud operator: turns one `MesosCloud` resource into a running Mesos cloud and keeps it so.
//!
//! Each module imports only those before it in this list:
//!
//! - [`runtime`]: what all others share (metrics, health endpoints, the cache of a watch);
//! - [`external`]: estates outside the cluster;
//! - [`state`]: what is known of a cloud;
//! - [`objects`]: what the cluster should have for it;
//! - [`status`]: what is reported about it;
//! - [`plan`]: what is done next, decided without client and clock;
//! - [`controller`]: the loop, which observes a cloud, has a plan made, and executes it;
//! - [`apps`]: apps that are declared as `MarathonApp`;
//! - [`command`]: what the binary can be asked to do.

pub mod apps;
pub mod command;
pub mod controller;
pub mod external;
pub mod objects;
pub mod plan;
pub mod runtime;
pub mod state;
pub mod status;
