//! The formats in which commands print: text for a terminal, tables, JSON and YAML.

pub mod format;
pub mod json;
pub mod table;
pub mod text;
pub mod yaml;
