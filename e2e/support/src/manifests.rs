//! Reads YAML manifests, and the snapshots of what `render` prints for the samples.

use std::fs::read_to_string;
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;

/// The only sample whose snapshot is stored in full. The others are stored as unified diffs against it.
pub const BASE_SAMPLE: &str = "cluster.yaml";

/// The documents of a manifest.
pub fn documents<T: DeserializeOwned>(manifest: &str) -> Vec<T> {
    let documents = serde_yaml_ng::Deserializer::from_str(manifest);
    documents
        .map(|document| T::deserialize(document).unwrap())
        .collect()
}

/// The names of the files in `manifests` that have a cloud.
pub fn samples() -> Vec<String> {
    let files = repository().join("manifests").read_dir().unwrap();
    let samples: Vec<_> = files
        .map(Result::unwrap)
        .filter(|file| read_to_string(file.path()).is_ok_and(|text| text.contains("\nkind: MesosCloud\n")))
        .map(|file| file.file_name().into_string().unwrap())
        .collect();
    assert!(samples.iter().any(|sample| sample == BASE_SAMPLE));
    samples
}

/// The file with a sample's snapshot.
pub fn snapshot_file(sample: &str) -> PathBuf {
    let suffix = if sample == BASE_SAMPLE { "" } else { ".diff" };
    repository().join(format!("operator/tests/contract/rendered/{sample}{suffix}"))
}

/// What `render` prints for a sample, according to its snapshot.
pub fn snapshot(sample: &str) -> String {
    let [base, diff] = [BASE_SAMPLE, sample].map(|name| read_to_string(snapshot_file(name)).expect(name));
    if sample == BASE_SAMPLE {
        return base;
    }
    let mut lines: Vec<_> = base.lines().collect();
    // The last hunk comes first, so that the line numbers of the others stay valid.
    for hunk in diff.rsplit("\n@@ -").filter(|part| !part.starts_with("---")) {
        let start = hunk.split([',', ' ']).next().unwrap().parse::<usize>().unwrap() - 1;
        let side = |sign| {
            hunk.lines()
                .filter_map(move |line| line.strip_prefix([' ', sign]))
        };
        lines.splice(start..start + side('-').count(), side('+'));
    }
    lines.join("\n") + "\n"
}

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}
