//! Reads the conditions of clouds and apps.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mesoscloud_common::cloud::condition::{RECONCILING, STALLED, UPDATE_AVAILABLE};

/// Whether a condition is not as it should be.
pub fn is_problem(condition: &Condition) -> bool {
    let expected = match condition.type_.as_str() {
        RECONCILING | STALLED | UPDATE_AVAILABLE => "False",
        _ => "True",
    };
    condition.status != expected
}
