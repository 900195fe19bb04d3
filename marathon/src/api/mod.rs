//! Marathon's REST API. Only the leader serves it. Begin with [`routes`].

mod app_route;
pub mod app_update;
mod apps;
mod deployments;
mod group_view;
mod groups;
pub mod info;
mod json;
mod media_type;
mod output;
mod parameters;
mod pods;
mod queue;
pub mod request;
pub mod routes;
mod tasks;
#[cfg(test)]
mod tests;
mod ui;
mod views;
