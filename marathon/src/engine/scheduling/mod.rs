//! Which tasks are launched and killed, where they fit, and what Mesos is told of them.

pub mod backoff;
mod environment;
pub(super) mod matcher;
pub mod plan;
pub mod queue;
pub(super) mod spread;
pub(super) mod task_info;
pub(super) mod victims;
