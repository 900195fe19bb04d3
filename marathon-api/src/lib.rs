//! Marathon's formats, for every program that reads or writes them. This crate does no I/O.
//!
//! - [`app`] is the model of an app, as in the REST API of Marathon 1.11, with its defaults, rules and the forms of earlier versions.
//! - [`id`] has the ids of apps and tasks.
//! - [`responses`] reads what any Marathon since 1.1 returns, and [`outgoing`] prepares what it is sent.
//! - [`stored`] reads the nodes in ZooKeeper.
//!
//! A request becomes an app in three steps:
//!
//! 1. The [`schema`] rejects unsupported features and JSON of the wrong shape.
//! 2. [`app::App::read`] or [`app::App::replace`] converts older forms, and fills in defaults. A stored app keeps the
//!    defaults that an earlier version gave it.
//! 3. [`validate::check_app`] applies the rules, except for those that the stored app breaks already.
//!
//! A Marathon then applies its [`validate::Policy`]: the default and the rules that depend on its settings.
//!
//! The serde form of an app is both what the API shows and what is stored. Deserializing applies no rules, so that an app stays readable
//! when they become stricter. For the same reason, a new rule belongs in [`validate`] and not in the schema.

pub mod app;
pub mod beginning;
pub mod constraint;
pub mod definition;
mod earlier;
pub mod error;
pub mod id;
mod legacy;
pub mod lenient;
pub mod limits;
mod normalize;
pub mod outgoing;
mod pattern;
pub mod ports;
mod request;
pub mod responses;
pub mod schema;
pub mod selector;
pub mod shared;
pub mod stored;
pub mod support;
pub mod takeover;
pub mod task;
pub mod time;
pub mod validate;
