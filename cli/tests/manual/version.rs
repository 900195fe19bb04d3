//! The chart, the manifests and the examples have the version of `Cargo.toml`.

use regex::Regex;

use crate::repository::REPOSITORY;

const VERSION: &str = env!("CARGO_PKG_VERSION");

#[test]
fn every_file_names_the_current_release() {
    let before = r#"registry\.example/mesoscloud-operator(?::|, newTag: ")|^version: |^appVersion: |app\.kubernetes\.io/version: "#;
    let named = Regex::new(&format!(r"(?m)(?:{before})([0-9]+\.[0-9]+\.[0-9.a-z-]*[0-9a-z])")).unwrap();
    let files = REPOSITORY.files.iter();
    let (current, outdated): (Vec<_>, Vec<_>) = files
        .filter(|(path, _)| !path.starts_with("releases/") && !path.contains("/tests/"))
        .flat_map(|(path, text)| {
            named
                .captures_iter(text)
                .map(move |found| (path, found.extract().1))
        })
        .partition(|(_, [version])| *version == VERSION);
    assert!(
        outdated.is_empty(),
        "Cargo.toml has {VERSION}, unlike {outdated:?}"
    );
    for expected in [
        "charts/mesoscloud/Chart.yaml",
        "manifests/operator/operator.yaml",
        "README.md",
    ] {
        assert!(
            current.iter().any(|(path, _)| *path == expected),
            "{expected} has no version"
        );
    }
}
