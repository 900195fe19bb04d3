//! Reads the apps of a Marathon or of files, for the commands that list, export and convert them.

pub mod addresses;
pub mod apps;
pub mod definition;
pub mod names;
pub mod schema;
pub mod secrets;
pub mod source;
pub mod template;
