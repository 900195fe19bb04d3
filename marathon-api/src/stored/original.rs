//! Where the original Marathon keeps its state (`marathon.proto`).

use std::io::Read as _;

use flate2::read::GzDecoder;
use serde::{Deserialize, Serialize};

use super::protobuf::Message;
use crate::time::Timestamp;

/// The node that every original reads when it is elected, before it registers with Mesos (`Migration.scala`).
pub const STORAGE_VERSION: &str = "state/internal:storage:version";
/// What a takeover writes there. The original cannot read it, because no protobuf message begins with `f`, and so does not lead.
pub const FENCE: &[u8] =
    b"fenced by MesosCloud's Marathon; `mesoscloud-marathon takeover revert` takes the fence away";
/// No original starts while this node exists. Versions 1.4.9 to 1.4.11 and 1.5.2 to 1.5.6 create it before they read the fence, and leave it.
pub const MIGRATION_MARK: &str = "state/migration-in-progress";
/// The directories of the elections. MesosCloud's Marathon and the original since 1.3 use the first, earlier ones the second.
pub const ELECTIONS: [&str; 2] = ["leader-curator", "leader"];
/// How large a compressed value can become.
const MAX_VALUE_BYTES: u64 = 128 << 20;

/// Whether the original that has written this [`STORAGE_VERSION`] is known to kill the tasks of MesosCloud's Marathon. Versions 1.6 and 1.7
/// cannot parse their ids, and ignore them (`Task.scala`). From 1.7 on, the storage version is 17, 18, and so on.
pub fn kills_unknown_tasks(storage_version: &[u8]) -> bool {
    let version = || {
        let value = Layout::Flat.value(storage_version)?;
        let version = Message::parse(&value)?;
        version.number(1).zip(version.number(2))
    };
    matches!(version(), Some((1, ..=4) | (18.., _)))
}

/// How the nodes are named and encoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Layout {
    /// Up to 1.3. Each value is in a `ZKStoreEntry`.
    Flat,
    /// From 1.4 on.
    Nested,
}

impl Layout {
    /// The layout of the original with this major and minor version.
    pub fn of(version: (u32, u32)) -> Self {
        if version < (1, 4) {
            Self::Flat
        } else {
            Self::Nested
        }
    }

    /// The paths of the root group and of the framework's id, and how those of deployments and of tasks begin.
    pub fn paths(self) -> [&'static str; 4] {
        match self {
            Self::Flat => [
                "state/group:root",
                "state/framework:id",
                "state/deployment:",
                "state/task:",
            ],
            Self::Nested => [
                "state/group/2/root",
                "state/framework-id/b/id",
                "state/deployment/",
                "state/instance/",
            ],
        }
    }

    /// The value in a node.
    pub fn value(self, data: &[u8]) -> Option<Vec<u8>> {
        if self == Self::Nested {
            return Some(data.to_vec());
        }
        let entry = Message::parse(data)?;
        let (value, is_compressed) = (entry.slices(3).last()?, entry.number(4) == Some(1));
        if !is_compressed {
            return Some(value.to_vec());
        }
        let mut plain = Vec::new();
        GzDecoder::new(value)
            .take(MAX_VALUE_BYTES)
            .read_to_end(&mut plain)
            .ok()?;
        Some(plain)
    }

    /// The version in the node of the root group, with the precision that the API shows.
    pub fn root_version(self, data: &[u8]) -> Option<Timestamp> {
        let version: Timestamp = Message::parse(&self.value(data)?)?.text(2)?.parse().ok()?;
        version.to_string().parse().ok()
    }

    /// The id in the node of the framework.
    pub fn framework(self, data: &[u8]) -> Option<String> {
        Message::parse(&self.value(data)?)?.text(1)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use flate2::write::GzEncoder;

    use super::*;

    #[test]
    fn a_large_value_of_an_early_version_is_compressed() {
        let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(b"value").unwrap();
        let value = encoder.finish().unwrap();
        let entry = [
            &[0x1a, u8::try_from(value.len()).unwrap()],
            value.as_slice(),
            b"\x20\x01",
        ]
        .concat();
        assert_eq!(Layout::Flat.value(&entry).unwrap(), b"value");
    }
}
