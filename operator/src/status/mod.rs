//! The status of a cloud. Everything that is wrong with it, or under way, is a [`Finding`](mesoscloud_common::cloud::finding::Finding):
//!
//! 1. [`count`] counts the members of each component;
//! 2. [`pod_trouble`] finds out what is wrong with a pod, with the help of [`container_trouble`] and [`marathon_exit`]; [`missing_pods`] and
//!    [`rivals`] find what no pod shows;
//! 3. [`report`] collects that and what the plan has found;
//! 4. [`conditions`] turns it into the conditions that people see.

mod backups;
pub(crate) mod conditions;
mod container_trouble;
mod count;
pub(crate) mod disk_space;
pub(crate) mod endpoints;
pub(crate) mod external;
mod lasting;
mod marathon_exit;
pub(crate) mod missing_pods;
pub(crate) mod pod_trouble;
pub(crate) mod report;
pub(crate) mod revision;
mod rivals;
mod update_over;

pub use self::report::Report;

#[cfg(test)]
mod tests;
