//! Marathon's REST API. Only the leader serves it. Begin with [`routes`].

mod apps;
mod deployments;
mod groups;
mod output;
mod parameters;
mod pods;
pub mod request;
pub mod routes;
mod tasks;
mod ui;
mod views;
