//! How the state is written as records and read back.

pub mod downgrade;
mod import;
pub mod records;
mod unreadable;
