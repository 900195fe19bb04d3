//! What the cluster should have for a cloud. Each component has a file or a folder with its objects, from top to bottom.

pub(crate) mod backup;
pub(crate) mod external;
pub(crate) mod inputs;
mod java;
pub(crate) mod literal;
pub(crate) mod marathon;
pub(crate) mod masters;
pub(crate) mod network;
pub(crate) mod pod;
pub mod proxies;
pub(crate) mod slaves;
pub(crate) mod stateful_set;
mod takeover;
pub(crate) mod update;
mod verdict;
pub(crate) mod zookeeper;

use self::inputs::{Inputs, Resources};

/// Builds everything that the cluster should have for a cloud.
pub(crate) fn build(inputs: &Inputs<'_>) -> Resources {
    let mut resources = Resources::default();
    zookeeper::build(inputs, &mut resources);
    masters::build(inputs, &mut resources);
    marathon::build(inputs, &mut resources);
    proxies::objects::build(inputs, &mut resources, |kind| {
        proxies::objects::config(inputs, kind)
    });
    slaves::objects::build(inputs, &mut resources);
    backup::build(inputs, &mut resources);
    resources.leave_out_refused(inputs.cloud);
    resources
}
