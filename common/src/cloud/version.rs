//! Versions of Mesos, Marathon and Docker's API.

use std::fmt::{Display, Formatter, Result as Written};

use serde::{Deserialize, Serialize};

/// A version, such as 1.11. Patch releases, such as 1.11.24, are treated the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Version(pub u32, pub u32);

impl Version {
    /// Parses a version as the programs report it, or as in the tags of their images: `1.11.0`, `v1.11.24`, `0.28.1-centos-7`.
    pub fn parse(text: &str) -> Option<Self> {
        let (major, rest) = text.strip_prefix('v').unwrap_or(text).split_once('.')?;
        let end = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
        Some(Self(major.parse().ok()?, rest[..end].parse().ok()?))
    }

    /// The version in the tag of a Mesos or Marathon image. There is no version 2 of either, so such a tag means something else.
    pub fn of_image(image: &str) -> Option<Self> {
        let name = image.split('@').next()?.rsplit('/').next()?;
        let (_, tag) = name.split_once(':')?;
        Self::parse(tag).filter(|version| version.0 < 2)
    }
}

impl Display for Version {
    fn fmt(&self, f: &mut Formatter<'_>) -> Written {
        write!(f, "{}.{}", self.0, self.1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_may_name_a_version() {
        for (image, expected) in [
            ("mesoscloud/mesos-master:0.28.1-centos-7", Some(Version(0, 28))),
            (
                "registry.example:5000/mesosphere/marathon:v1.11.24",
                Some(Version(1, 11)),
            ),
            ("mesosphere/mesos-master:1.7.x", Some(Version(1, 7))),
            ("marathon:1.4@sha256:0f1e", Some(Version(1, 4))),
            ("registry.example:5000/marathon", None),
            ("marathon@sha256:0f1e", None),
            ("marathon:latest", None),
            ("marathon:1", None),
            ("marathon:2016.5", None),
        ] {
            assert_eq!(Version::of_image(image), expected, "{image}");
        }
    }
}
