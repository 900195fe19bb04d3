//! Reasons of a MarathonApp's conditions; `docs/apps.md` explains each.

pub use mesoscloud_common::app::service::NO_APPS_PROXY;

pub const APP_READY: &str = "AppReady";
pub const CHANGED_IN_MARATHON: &str = "ChangedInMarathon";
pub const DEPLOYING: &str = "Deploying";
pub const INSTANCES_NOT_READY: &str = "InstancesNotReady";
pub const REFUSED: &str = "RefusedByMarathon";
pub const PORTS_IGNORED: &str = "PortsIgnored";
pub const CLAIMED: &str = "AppClaimed";
pub const NO_CONFIG: &str = "NoConfig";
pub const TOO_LARGE: &str = "TooLarge";
pub const NO_CLOUD: &str = "NoCloud";
pub const NO_MARATHON: &str = "NoMarathon";
pub const STATE_LOST: &str = "StateLost";
pub const PAUSED: &str = "Paused";
pub const NOT_RECORDED: &str = "NotRecorded";
pub const ROUTED: &str = "Routed";
pub const NOT_ROUTED: &str = "NotRouted";
pub const ROUTE_REFUSED: &str = "RouteRefused";
pub const LABELS_IGNORED: &str = "LabelsIgnored";
pub const NO_PORTS: &str = "NoPorts";
pub const SERVICE_TAKEN: &str = "ServiceTaken";
pub const SERVICE_REFUSED: &str = "ServiceRefused";
pub const SWITCHING: &str = "Switching";
pub const HANDED_OVER: &str = "HandedOver";
pub const SETTLED: &str = "Settled";
