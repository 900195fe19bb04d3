//! Where archives are: one in a file, a pipe or a bucket, and all of a cloud in the place that its `spec.backup` names.

pub mod bucket;
mod http;
pub mod place;
pub mod retention;
pub mod store;
mod unfinished;
pub mod volume;
