//! The wrapper only prints its errors, to the task's stderr or the slave's log.

pub type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;
