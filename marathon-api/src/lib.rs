//! The model of a Marathon app, as the REST API of Marathon 1.11 has it: types, ids, defaults, rules and the forms of earlier versions.
//! It does no I/O.

#![allow(missing_docs)]

pub mod app;
pub mod constraint;
pub mod definition;
pub mod error;
pub mod id;
mod legacy;
pub mod schema;
pub mod selector;
pub mod shared;
pub mod support;
pub mod time;
pub mod validate;
