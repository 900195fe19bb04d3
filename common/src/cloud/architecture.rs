//! The published images of Mesos and of the original Marathon only run on amd64.

use k8s_openapi::api::core::v1::Node;
use kube::ResourceExt as _;

/// The label of a node with its architecture.
pub const LABEL: &str = "kubernetes.io/arch";
/// The architecture of the published images.
pub const AMD64: &str = "amd64";
/// What helps if a component's image does not suit a node.
pub const REMEDY: &str = "set nodeSelector: {kubernetes.io/arch: amd64} for the component, and add such nodes if there are none; or use an \
    image that is built for the node";

const AMD64_ONLY: [&str; 8] = [
    "mesosphere/mesos",
    "mesosphere/mesos-master",
    "mesosphere/mesos-slave",
    "mesosphere/marathon",
    "mesoscloud/mesos-master",
    "mesoscloud/mesos-slave",
    "mesoscloud/marathon",
    "mesoscloud/zookeeper",
];

/// The node's architecture, if this image, or its copy in a mirror, is known not to run on it.
pub fn mismatch<'a>(image: &str, node: &'a Node) -> Option<&'a str> {
    let mut parts = image.rsplit('/');
    let name = parts.next()?.split([':', '@']).next()?;
    let repository = format!("{}/{name}", parts.next()?);
    let architecture = node.labels().get(LABEL)?;
    (architecture != AMD64 && AMD64_ONLY.contains(&repository.as_str())).then_some(architecture)
}

/// Whether this error of a container runtime, or of a program, says that an image is for another architecture.
pub fn is_mismatch_error(message: &str) -> bool {
    [
        "exec format error",
        "no matching manifest for",
        "no match for platform",
    ]
    .iter()
    .any(|sign| message.contains(sign))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_published_images_are_known_to_need_amd64() {
        for (image, architecture, expected) in [
            ("mesosphere/mesos-slave:1.7.1", Some("arm64"), true),
            (
                "mirror:5000/hub/mesosphere/marathon@sha256:1f",
                Some("s390x"),
                true,
            ),
            ("mesosphere/mesos-slave:1.7.1", Some("amd64"), false),
            ("mesosphere/mesos-slave:1.7.1", None, false),
            ("registry.example/mesos-slave:1.7.1", Some("arm64"), false),
            ("zookeeper:3.9.3", Some("arm64"), false),
        ] {
            let mut node = Node::default();
            node.labels_mut()
                .extend(architecture.map(|it| (LABEL.to_owned(), it.to_owned())));
            assert_eq!(
                mismatch(image, &node).is_some(),
                expected,
                "{image} {architecture:?}"
            );
        }
    }
}
