//! How the state is written as records and read back.

mod import;
pub mod records;
mod unreadable;
