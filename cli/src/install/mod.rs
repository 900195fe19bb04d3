//! The installation of the operator: its objects, the checks before they are changed, and their removal.

pub mod checks;
pub mod clouds;
pub mod error;
pub mod installed;
pub mod manifests;
pub mod others;
pub mod removal;
