//! The release that this program belongs to.

/// The version of this release.
pub const VERSION: &str = match option_env!("MESOSCLOUD_VERSION") {
    Some(version) => version,
    None => env!("CARGO_PKG_VERSION"),
};
