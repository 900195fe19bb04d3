//! How the state is written as records and read back.

pub mod records;
mod unreadable;
