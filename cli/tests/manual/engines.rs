//! A cloud that a reader copies starts on an ordinary cluster, or says what it needs.

use crate::page::{Page, Spot};

const ACCEPTED: [&str; 3] = ["engine: Pod", "needs Docker on the nodes", "external:"];

pub fn findings(page: &Page) -> Vec<Spot> {
    let clouds = page
        .blocks
        .iter()
        .filter(|block| block.text.contains("kind: MesosCloud"));
    let silent = clouds.filter(|cloud| !ACCEPTED.iter().any(|words| cloud.text.contains(words)));
    let text = "give this cloud engine: Pod, or a comment that it needs Docker on the nodes";
    silent
        .map(|cloud| Spot {
            line: cloud.line,
            text: text.to_owned(),
        })
        .collect()
}

#[test]
fn a_cloud_with_the_default_engine_is_found() {
    for (spec, expected) in [("slaves: {}", 1), ("slaves: {engine: Pod}", 0)] {
        let page = Page::parse(
            "docs/x.md",
            &format!("```yaml\nkind: MesosCloud\nspec:\n  {spec}\n```"),
        );
        assert_eq!(findings(&page).len(), expected, "{spec}");
    }
}
