//! The responses and events of every Marathon since 1.1, as clients read them.
//!
//! Tenants choose the Marathon that responds, and the operator's memory is shared. So every list has a limit, and unknown fields are skipped
//! without being parsed.

#![allow(
    missing_docs,
    reason = "the fields have the names and meanings of Marathon's API"
)]

pub mod app;
pub mod envelopes;
pub mod events;
pub mod fields;
pub mod info;
pub mod queue;
pub mod refusal;
pub mod serving;
