//! Which tasks are launched and killed, where they fit, and what Mesos is told of them.

pub mod backoff;
mod container_info;
pub(super) mod disks;
mod environment;
pub(super) mod matcher;
pub mod plan;
mod pool;
pub mod queue;
pub mod secrets;
pub(super) mod spread;
pub(super) mod task_info;
pub(super) mod victims;
