//! The release that this program belongs to.

/// The version of this release.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
