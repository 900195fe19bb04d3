//! The records in `releases/`, and the comparison of today's programs with them.
//!
//! A contract is a set of lines, each of which begins with its kind. The modules below derive these lines, both for a release that is
//! being recorded and for the code under test.

pub mod command_line;
pub mod rest_api;
pub mod schema;
pub mod sources;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use regex::Regex;
use serde::de::DeserializeOwned;

/// Lines of a contract.
pub type Contract = BTreeSet<String>;

/// The root of this repository.
pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// A recorded release, by its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Release(pub &'static str);

impl Release {
    /// The releases whose record has this file, the oldest first.
    pub fn all_with(file: &str) -> Vec<Self> {
        let index = include_str!("../../../../releases/index").lines();
        let all = index.map(|line| Self(line.split_once(' ').unwrap().0));
        let found: Vec<_> = all.filter(|release| release.path(file).exists()).collect();
        assert!(!found.is_empty(), "no release has {file}");
        found
    }

    /// The path of a recorded file.
    pub fn path(self, file: &str) -> PathBuf {
        repository().join("releases").join(self.0).join(file)
    }

    /// The content of a recorded file.
    pub fn text(self, file: &str) -> String {
        read(&self.path(file))
    }

    /// The content of a recorded JSON file.
    pub fn json<T: DeserializeOwned>(self, file: &str) -> T {
        serde_json::from_str(&self.text(file)).unwrap()
    }

    /// The znodes in a recorded file, by their paths below that of Marathon.
    pub fn nodes(self, file: &str) -> BTreeMap<String, Vec<u8>> {
        let nodes = self.json::<BTreeMap<String, String>>(file).into_iter();
        nodes
            .map(|(path, data)| (path, STANDARD.decode(data).unwrap()))
            .collect()
    }
}

/// The lines of all contracts, each with the release that added it.
pub fn recorded() -> BTreeMap<String, Release> {
    let mut lines = BTreeMap::new();
    for release in Release::all_with("contract.txt") {
        lines.extend(
            release
                .text("contract.txt")
                .lines()
                .map(|line| (line.to_owned(), release)),
        );
    }
    lines
}

/// Asserts that every recorded line with this prefix still holds, unless it is listed as an exception.
pub fn assert_kept(prefix: &str, holds: impl Fn(&str) -> bool) {
    let exceptions = read(&repository().join("releases/exceptions.txt"));
    let mut lines = recorded();
    lines.retain(|line, _| line.starts_with(prefix));
    assert!(!lines.is_empty(), "no recorded line begins with {prefix:?}");
    lines.retain(|line, _| !holds(line) && exceptions.lines().all(|exception| exception != line));
    let broken: Vec<_> = lines
        .iter()
        .map(|(line, Release(name))| format!("since {name}: {line}"))
        .collect();
    assert!(
        broken.is_empty(),
        "released, but now missing or changed (docs/developers/releasing.md):\n{}",
        broken.join("\n")
    );
}

/// Asserts that these metrics include all of a program's own that were released, or that the chart's alerts and dashboard use.
pub fn assert_has_monitored(metrics: &str, is_own: impl Fn(&str) -> bool) {
    let samples = sample_names(metrics);
    assert_kept("metric mesoscloud_", |line| {
        let name = line.trim_start_matches("metric ");
        !is_own(name) || samples.contains(name) || metrics.contains(&format!("# TYPE {name} "))
    });
    let chart = concat!(
        include_str!("../../../../charts/mesoscloud/alerts.yaml"),
        include_str!("../../../../charts/mesoscloud/dashboard.json"),
    );
    for name in captures(r"\b(mesoscloud_[a-z_]+)", chart) {
        assert!(
            !is_own(name) || samples.contains(name),
            "{name} is missing in {metrics}"
        );
    }
}

/// The names of the samples in Prometheus' text format.
pub fn sample_names(metrics: &str) -> BTreeSet<&str> {
    captures(r"(?m)^([a-z0-9_]+)", metrics)
}

/// The first group of every match.
fn captures<'a>(pattern: &str, text: &'a str) -> BTreeSet<&'a str> {
    let pattern = Regex::new(pattern).unwrap();
    pattern
        .captures_iter(text)
        .map(|found| found.get(1).unwrap().as_str())
        .collect()
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("cannot read {}: {error}", path.display()))
}
