//! How the state is written as records and read back.

pub mod encoding;
pub mod records;
mod unreadable;
