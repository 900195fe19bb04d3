//! Which tasks are launched and killed, where they fit, and what Mesos is told of them.

pub mod backoff;
pub(super) mod ceiling;
mod container_info;
pub(super) mod disks;
mod environment;
pub(super) mod guarantees;
pub(super) mod matcher;
pub mod plan;
mod pool;
pub mod queue;
pub(super) mod roles;
pub mod secrets;
pub(super) mod spread;
pub(super) mod task_info;
pub(super) mod victims;
