//! The types of a cloud's conditions, apart from those of its components.

/// The whole cloud serves and matches its spec.
pub const READY: &str = "Ready";
/// The operator or Kubernetes is applying the spec (kstatus: in progress).
pub const RECONCILING: &str = "Reconciling";
/// Only a person can resolve what is wrong (kstatus: failed).
pub const STALLED: &str = "Stalled";
/// The running operator would build other pods from the same spec than the one that created them.
pub const UPDATE_AVAILABLE: &str = "UpdateAvailable";
/// No slave with `engine: Pod` is close to being evicted for the disk space that it uses.
pub const DISK_SPACE_AVAILABLE: &str = "DiskSpaceAvailable";
