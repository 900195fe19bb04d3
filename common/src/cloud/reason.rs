//! Every reason a condition can have. `docs/conditions.md` explains each.

/// Everything runs, updated, with leaders.
pub const CLOUD_READY: &str = "CloudReady";
/// The component serves.
pub const COMPONENT_READY: &str = "ComponentReady";
/// Slaves will be replaced, which ends their tasks. That begins after the status has reported it.
pub const TASKS_END: &str = "TasksEnd";
/// The cloud is being created.
pub const CREATING: &str = "Creating";
/// A change is rolling out, or a member is restarting.
pub const PROGRESSING: &str = "Progressing";
/// Members are missing or not ready.
pub const COMPONENTS_NOT_READY: &str = "ComponentsNotReady";
/// Members are ready but none leads.
pub const NO_LEADER: &str = "NoLeader";
/// Nothing needs a person.
pub const NOT_STALLED: &str = "NotStalled";
/// The cloud matches its spec.
pub const SETTLED: &str = "Settled";
/// A user has paused the cloud.
pub const PAUSED: &str = "Paused";
/// Another version of the operator has created the cloud's pods.
pub const MADE_BY_ANOTHER: &str = "MadeByAnotherOperator";
/// The cloud has its turn to be updated automatically. The update begins after the status has reported it.
pub const UPDATING: &str = "Updating";
/// The running operator has created them.
pub const UP_TO_DATE: &str = "UpToDate";
/// The spec cannot be applied.
pub const INVALID_SPEC: &str = "InvalidSpec";
/// An object with the cloud's labels is too large for the operator's memory.
pub const TOO_LARGE: &str = "TooLarge";
/// A program of this version cannot replace the running one, or does not work with the others.
pub const INCOMPATIBLE_VERSION: &str = "IncompatibleVersion";
/// Another cloud's slaves use the same ports of the nodes.
pub const HOST_PORT_CONFLICT: &str = "HostPortConflict";
/// The storage size was raised, but the storage class does not allow volumes to grow.
pub const VOLUME_EXPANSION_UNSUPPORTED: &str = "VolumeExpansionUnsupported";
/// The cluster uses IPv6 addresses.
pub const IPV6_UNSUPPORTED: &str = "IPv6Unsupported";
/// Too few replicas of the masters' log are left.
pub const LOG_LOST: &str = "LogLost";
/// Two Marathons lead, each in its own election.
pub const TWO_LEADERS: &str = "TwoLeaders";
/// Marathon has lost its state, while the tasks that it knew still run.
pub const STATE_LOST: &str = "StateLost";
/// Something stands in the way of a change of `marathon.implementation`.
pub const TAKEOVER_BLOCKED: &str = "TakeoverBlocked";
/// The way back to the original Marathon waits for an approval.
pub const REVERT_NOT_APPROVED: &str = "RevertNotApproved";
/// No backup has been due yet.
pub const BACKUP_SCHEDULED: &str = "BackupScheduled";
/// The last backup has succeeded.
pub const BACKUP_SUCCEEDED: &str = "BackupSucceeded";
/// The last backup has failed, or has not run.
pub const BACKUP_FAILED: &str = "BackupFailed";
/// Tasks fail, and not because of their apps.
pub const TASKS_CANNOT_RUN: &str = "TasksCannotRun";
/// The operator's configuration allows no external estates.
pub const EXTERNAL_NOT_ALLOWED: &str = "ExternalNotAllowed";
/// An external estate has an address that the operator may not connect to.
pub const ADDRESS_REFUSED: &str = "AddressRefused";
/// A member of an external estate cannot be reached, or is another program.
pub const UNREACHABLE: &str = "Unreachable";
/// An external estate requires another login.
pub const LOGIN_REQUIRED: &str = "LoginRequired";
/// An external election has no candidates at the path in the spec.
pub const NO_CANDIDATES: &str = "NoCandidates";
/// The API server refused an object of the cloud.
pub const APPLY_FAILED: &str = "ApplyFailed";
/// An image cannot be pulled.
pub const IMAGE_PULL_FAILED: &str = "ImagePullFailed";
/// A container cannot be created from its spec.
pub const CONTAINER_CONFIG_FAILED: &str = "ContainerConfigFailed";
/// No node can run a pod.
pub const UNSCHEDULABLE: &str = "Unschedulable";
/// The node of a pod is not ready.
pub const NODE_NOT_READY: &str = "NodeNotReady";
/// A program keeps exiting.
pub const CRASH_LOOP: &str = "CrashLoop";
/// Marathon exits at each start, for a permanent reason.
pub const MARATHON_CANNOT_START: &str = "MarathonCannotStart";
/// An image is not for the architecture of its node.
pub const WRONG_ARCHITECTURE: &str = "WrongArchitecture";
/// A disk is full.
pub const DISK_FULL: &str = "DiskFull";
/// The disk of a slave will soon be full.
pub const SLAVE_DISK_ALMOST_FULL: &str = "SlaveDiskAlmostFull";
/// No disk of a slave is almost full.
pub const ENOUGH_DISK_SPACE: &str = "EnoughDiskSpace";
/// Kubernetes creates no pods for a component, because a policy or a quota forbids it.
pub const PODS_FORBIDDEN: &str = "PodsForbidden";
/// A pod was evicted.
pub const EVICTED: &str = "Evicted";
/// A program lacks a shared library.
pub const MISSING_LIBRARY: &str = "MissingLibrary";
/// A slave needs a Docker client from another image.
pub const DOCKER_CLIENT_NEEDED: &str = "DockerClientNeeded";
/// A slave's node is unsuitable, for a reason that this version does not know.
pub const PREFLIGHT_FAILED: &str = "PreflightFailed";

/// What `preflight` can find.
const PREFLIGHT: [&str; 10] = [
    DOCKER_CLIENT_NEEDED,
    DISK_FULL,
    "NoDockerSocket",
    "DockerApiMismatch",
    "NoDockerClient",
    "NoSbinInit",
    "NoCgroupV1Cpu",
    "WorkDirNotWritable",
    "WorkDirShared",
    MISSING_LIBRARY,
];

/// The constant equal to a reason that `preflight` reported.
pub fn preflight(reported: &str) -> &'static str {
    PREFLIGHT
        .into_iter()
        .find(|known| *known == reported)
        .unwrap_or(PREFLIGHT_FAILED)
}
