//! Which Marathon runs, whether its tasks can run, and whether it still knows them.

pub mod lost_state;
pub mod takeover;
mod task_trouble;
pub mod tasks;
