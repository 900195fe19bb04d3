//! What a real HAProxy needs to start.

use mesoscloud_sidecars::haproxy::{Access, CERTIFICATE_VARIABLE, USERS_VARIABLE};

/// The environment variables by which HAProxy's configuration learns which Secrets are mounted.
pub fn environment(access: Access) -> impl Iterator<Item = (&'static str, &'static str)> {
    let variables = [
        (USERS_VARIABLE, access.password),
        (CERTIFICATE_VARIABLE, access.tls),
    ];
    variables
        .into_iter()
        .filter_map(|(name, is_set)| is_set.then_some((name, "1")))
}
