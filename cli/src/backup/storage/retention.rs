//! The names of scheduled archives, and which of them are deleted.

use k8s_openapi::jiff::Timestamp;
use k8s_openapi::jiff::civil::DateTime;
use k8s_openapi::jiff::tz::TimeZone;
use serde::Serialize;
use sha2::{Digest as _, Sha256};

const TIME: &str = "%Y%m%d-%H%M%S";
const SUFFIX: &str = ".tar.gz";

/// An archive with a name such as `20261227-030000-1f0c9a2e-3b7d41.tar.gz`: its time, and its [`Writer`]. They are ordered by time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Entry {
    pub time: Timestamp,
    pub name: String,
    pub bytes: u64,
    /// Whether this very cloud has written it, and not an earlier one of the same name, or one in another cluster.
    pub own: bool,
    /// Whether it can expire, because it is of the state that the cloud has now.
    pub expires: bool,
}

/// Who writes archives: a cloud, and the framework that its Marathon is. Either may be the empty successor of another one that nobody has
/// restored yet, whose archives must stay.
pub struct Writer {
    cloud: String,
    framework: String,
}

impl Writer {
    pub fn new(uid: &str, framework: &str) -> Self {
        let mut framework = format!("{:x}", Sha256::digest(framework));
        framework.truncate(6);
        let cloud = uid.chars().take_while(|c| *c != '-').collect();
        Self { cloud, framework }
    }

    /// The name of a new archive.
    pub fn name(&self, time: Timestamp) -> String {
        format!(
            "{}-{}-{}{SUFFIX}",
            time.strftime(TIME),
            self.cloud,
            self.framework
        )
    }

    /// The archives among these files, the oldest first.
    pub fn entries(&self, files: Vec<(String, u64)>) -> Vec<Entry> {
        let entry = |(name, bytes): (String, u64)| {
            let (rest, framework) = name.strip_suffix(SUFFIX)?.rsplit_once('-')?;
            let (time, cloud) = rest.rsplit_once('-')?;
            let time = TimeZone::UTC
                .to_timestamp(DateTime::strptime(TIME, time).ok()?)
                .ok()?;
            let own = cloud == self.cloud;
            let expires = own && framework == self.framework;
            Some(Entry {
                time,
                name,
                bytes,
                own,
                expires,
            })
        };
        let mut entries: Vec<_> = files.into_iter().filter_map(entry).collect();
        entries.sort();
        entries
    }
}

/// The newest of the cloud's own archives, or else the newest. A copy of the cloud in another cluster may write here too.
pub fn latest(entries: &[Entry]) -> Option<&Entry> {
    entries.iter().rfind(|entry| entry.own).or(entries.last())
}

/// What is deleted after the archive `verified` has been written and read back. That one stays whatever the clock says.
pub fn expired<'a>(entries: &'a [Entry], verified: &str, keep: usize) -> impl Iterator<Item = &'a Entry> {
    let others = entries
        .iter()
        .filter(move |entry| entry.expires && entry.name != verified);
    others.rev().skip(keep.saturating_sub(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(day: i64) -> Timestamp {
        Timestamp::from_second(day * 86_400).unwrap()
    }

    #[test]
    fn only_older_archives_of_the_same_cloud_and_state_are_deleted() {
        let writer = Writer::new("1f0c9a2e-0000", "a");
        let of_day = |day| writer.name(at(day));
        let mut files: Vec<_> = [3, 1, 4, 2].map(of_day).into();
        let (lost, of_copy) = (
            Writer::new("1f0c9a2e-0000", "lost").name(at(0)),
            Writer::new("99999999-0000", "a").name(at(9)),
        );
        files.extend([
            lost,
            of_copy.clone(),
            format!(".{}", of_day(0)),
            "cloud-before-restore-19700101-000000-000.tar.gz".to_owned(),
        ]);
        let entries = writer.entries(files.into_iter().map(|name| (name, 1)).collect());
        assert_eq!(entries.len(), 6);
        assert_eq!(latest(&entries).unwrap().name, of_day(4));
        assert_eq!(latest(&entries[5..]).unwrap().name, of_copy);
        for (verified, keep, expected) in [
            (4, 30, &[][..]),
            (4, 4, &[]),
            (4, 3, &[1]),
            (4, 1, &[3, 2, 1]),
            (4, 0, &[3, 2, 1]),
            // The clock was set back.
            (1, 2, &[3, 2]),
        ] {
            let verified = of_day(verified);
            let deleted = expired(&entries, &verified, keep).map(|entry| entry.name.clone());
            let expected = expected.iter().map(|day| of_day(*day));
            assert_eq!(
                deleted.collect::<Vec<_>>(),
                expected.collect::<Vec<_>>(),
                "{keep}"
            );
        }
    }
}
