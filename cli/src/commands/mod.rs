//! One module for each command, or for a few that belong together. None imports another: what they share is in the layers below.

pub mod apps;
pub mod backup;
pub mod backups;
pub mod check;
pub mod completion;
pub mod control;
pub mod convert;
pub mod create;
pub mod drain;
pub mod export;
pub mod install;
pub mod logs;
pub mod report;
pub mod restore;
pub mod status;
pub mod teardown;
pub mod ui;
pub mod uninstall;
pub mod verify;
pub mod volume;
