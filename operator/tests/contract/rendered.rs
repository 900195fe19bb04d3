//! What `render` prints for the samples does not change by a byte: after a change of a pod, an updated operator tells every cloud that
//! there are new ones.

use std::fs;
use std::path::Path;

use clap::Parser as _;
use mesoscloud_operator::command::{Cli, Command, render};
use mesoscloud_support::manifests::{BASE_SAMPLE, samples, snapshot, snapshot_file};
use similar::Algorithm;
use similar::udiff::unified_diff;

#[test]
fn the_samples_have_the_same_objects() {
    let manifests = Path::new(env!("CARGO_MANIFEST_DIR")).join("../manifests");
    let now = |sample: &str| rendered(&manifests.join(sample));
    if std::env::var_os("UPDATE_GENERATED").is_some() {
        let base = now(BASE_SAMPLE);
        fs::write(snapshot_file(BASE_SAMPLE), &base).unwrap();
        for sample in samples().iter().filter(|sample| *sample != BASE_SAMPLE) {
            let names = Some((BASE_SAMPLE, sample.as_str()));
            let diff = unified_diff(Algorithm::Myers, &base, &now(sample), 1, names);
            fs::write(snapshot_file(sample), diff).unwrap();
        }
    }
    let mut changed = samples();
    changed.retain(|sample| !snapshot_file(sample).exists() || snapshot(sample) != now(sample));
    assert!(
        changed.is_empty(),
        "{changed:?} have other objects: accept them with `UPDATE_GENERATED=1 cargo test --workspace --test contract`, and read `git diff`"
    );
}

fn rendered(sample: &Path) -> String {
    // Without these options, variables would decide, and the image would have the version.
    let command = [
        "mesoscloud-operator",
        "render",
        "--operator-image=mesoscloud-operator",
        "--operator-namespace=mesoscloud-system",
        "--cluster-domain=cluster.local",
        sample.to_str().unwrap(),
    ];
    match Cli::parse_from(command).command {
        Command::Render(options) => render::render(&options).unwrap(),
        other => panic!("{other:?}"),
    }
}
