//! The memory and processor time of a process together with its descendants.

use std::fs::{read_dir, read_to_string};
use std::path::PathBuf;

/// A process, and all that it has started.
#[derive(Clone, Copy)]
pub struct Family(pub u32);

impl Family {
    /// Their proportional set size in MB, which counts shared pages once.
    pub fn memory(self) -> f64 {
        let kilobytes = self.members().into_iter().filter_map(|id| {
            let sums = read_to_string(format!("/proc/{id}/smaps_rollup")).ok()?;
            first_number(sums.lines().find_map(|line| line.strip_prefix("Pss:"))?)
        });
        kilobytes.sum::<f64>() / 1024.0
    }

    /// The processor time of their present threads, in milliseconds.
    pub fn cpu_milliseconds(self) -> f64 {
        let threads = self.members().into_iter().flat_map(threads);
        let nanoseconds =
            threads.filter_map(|thread| first_number(&read_to_string(thread.join("schedstat")).ok()?));
        nanoseconds.sum::<f64>() / 1e6
    }

    fn members(self) -> Vec<u32> {
        let lists = threads(self.0).filter_map(|thread| read_to_string(thread.join("children")).ok());
        let lists: String = lists.collect();
        let children = lists.split_whitespace().filter_map(|id| id.parse().ok());
        children
            .flat_map(|id| Self(id).members())
            .chain([self.0])
            .collect()
    }
}

fn threads(process: u32) -> impl Iterator<Item = PathBuf> {
    let entries = read_dir(format!("/proc/{process}/task")).into_iter().flatten();
    entries.flatten().map(|entry| entry.path())
}

fn first_number(text: &str) -> Option<f64> {
    text.split_whitespace().next()?.parse().ok()
}
