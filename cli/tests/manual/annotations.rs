//! The reference of labels and annotations is complete. [`crate::names`] checks that it has none that the sources lack.

use std::collections::BTreeSet;

use regex::Regex;

use crate::repository::{REPOSITORY, is_source};

const PAGE: &str = "docs/annotations.md";

#[test]
fn every_label_and_annotation_is_in_the_reference() {
    let key = Regex::new(r"[^\w.]((?:mesoscloud|app\.kubernetes)\.io/[a-z-]+)\b").unwrap();
    let keys = |text: &'static str| key.captures_iter(text).map(|found| found[1].to_owned());
    let sources = REPOSITORY.files.iter().filter(|(path, _)| is_source(path));
    let used: BTreeSet<_> = sources.flat_map(|(_, text)| keys(text)).collect();
    assert!(used.contains("mesoscloud.io/paused"), "{used:?}");
    let listed: BTreeSet<_> = keys(&REPOSITORY.files[PAGE]).collect();
    let missing: Vec<_> = used.difference(&listed).collect();
    assert!(missing.is_empty(), "{PAGE} lacks {missing:?}");
}
