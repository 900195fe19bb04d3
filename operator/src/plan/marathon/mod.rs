//! Whether Marathon's tasks can run, and whether it still knows them.

pub mod lost_state;
mod task_trouble;
pub mod tasks;
