//! What the pods of ZooKeeper and Marathon need because they run on Java.

use k8s_openapi::api::core::v1::ResourceRequirements;
use mesoscloud_crds::quantity::units;

use super::pod::Pace;

/// The pace of the startup probe. On an overloaded node a start can take minutes, and a restart would only prolong it.
pub const START: Pace = Pace {
    period: 2,
    timeout: 5,
    failures: 300,
};

/// Java's options. The heap is half of the container's memory limit, in whole MiB, or `default_mib` without a limit: old Java ignores the
/// limit and would take a quarter of the node's memory. A program without memory ends, because it may live on without working; Java before
/// 8u92 does not know that option.
pub fn options(resources: &ResourceRequirements, default_mib: u128) -> String {
    let limit = resources.limits.as_ref().and_then(|limits| limits.get("memory"));
    let limit = limit.and_then(|limit| units(&limit.0));
    let heap = limit.map_or(default_mib, |bytes| (bytes >> 21).max(16));
    format!("-Xmx{heap}m -XX:+IgnoreUnrecognizedVMOptions -XX:+ExitOnOutOfMemoryError")
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

    use super::*;

    #[test]
    fn java_gets_half_of_the_limit() {
        let with_limit = |limit: &str| ResourceRequirements {
            limits: Some([("memory".to_owned(), Quantity(limit.into()))].into()),
            ..ResourceRequirements::default()
        };
        for (resources, expected) in [
            (with_limit("1Gi"), "-Xmx512m "),
            (with_limit("8Mi"), "-Xmx16m "),
            (ResourceRequirements::default(), "-Xmx512m "),
        ] {
            let options = options(&resources, 512);
            assert!(options.starts_with(expected), "{options}");
        }
    }
}
