//! Decides which images and sandboxes are removed.

use std::cmp::Reverse;
use std::path::PathBuf;
use std::time::Duration;

use mesoscloud_common::cloud::disk_usage::DiskUsage;

/// From this usage on, space is freed.
const CLEANUP_PERCENT: u64 = 70;
/// How long an unused image is kept, so that a rollback or a restart needs no registry.
const IMAGE_RETENTION: Duration = Duration::from_hours(24);
/// How long an unused image is kept if space is short. Its first container may be about to start.
const SHORT_IMAGE_RETENTION: Duration = Duration::from_secs(50);
/// A sandbox that is smaller and younger than this is always kept, because its output may show why a task has just failed.
const KEPT_SANDBOX: (u64, Duration) = (1 << 20, Duration::from_hours(1));

/// The sandbox of an executor that has exited.
#[derive(Debug)]
pub struct FinishedSandbox {
    pub path: PathBuf,
    pub bytes: u64,
    pub age: Duration,
}

pub fn image_retention(usage: DiskUsage) -> Duration {
    if usage.percent_of_limit.max(usage.percent_of_file_system) >= CLEANUP_PERCENT {
        SHORT_IMAGE_RETENTION
    } else {
        IMAGE_RETENTION
    }
}

/// How many bytes of sandboxes have to go. If the file system fills up, Mesos removes sandboxes itself, but it does not know the limit.
pub fn excess_bytes(usage: DiskUsage, limit: u64) -> u64 {
    usage.percent_of_limit.saturating_sub(CLEANUP_PERCENT) * (limit / 100)
}

/// The oldest sandboxes that free so many bytes.
pub fn sandboxes_to_remove(mut finished: Vec<FinishedSandbox>, mut excess_bytes: u64) -> Vec<PathBuf> {
    finished.retain(|it| it.bytes >= KEPT_SANDBOX.0 || it.age >= KEPT_SANDBOX.1);
    finished.sort_by_key(|it| Reverse(it.age));
    let needed = finished.into_iter().take_while(|it| {
        let is_needed = excess_bytes > 0;
        excess_bytes = excess_bytes.saturating_sub(it.bytes);
        is_needed
    });
    needed.map(|it| it.path).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_more_is_removed_than_necessary() {
        for (percent_of_limit, percent_of_file_system, retention, expected) in [
            (69, 69, IMAGE_RETENTION, ""),
            (10, 95, SHORT_IMAGE_RETENTION, ""),
            (75, 10, SHORT_IMAGE_RETENTION, "old-small old"),
            (76, 10, SHORT_IMAGE_RETENTION, "old-small old new"),
            (200, 10, SHORT_IMAGE_RETENTION, "old-small old new"),
        ] {
            let usage = DiskUsage {
                percent_of_limit,
                percent_of_file_system,
            };
            let finished = [
                ("new", 5 << 20, 1),
                ("old", 5 << 20, 90),
                ("new-small", 9, 2),
                ("old-small", 9, 99),
            ];
            let finished = finished.map(|(name, bytes, minutes)| FinishedSandbox {
                path: name.into(),
                bytes,
                age: Duration::from_mins(minutes),
            });
            let removed = sandboxes_to_remove(finished.into(), excess_bytes(usage, 100 << 20));
            let expected: Vec<_> = expected.split_whitespace().map(PathBuf::from).collect();
            assert_eq!(
                (image_retention(usage), removed),
                (retention, expected),
                "{usage:?}"
            );
        }
    }
}
