//! The manual is checked against the code. All findings are reported at once, each with its file and line.

#![allow(clippy::unwrap_used)]

mod annotations;
mod chart;
mod commands;
mod engines;
mod fields;
mod links;
mod names;
mod page;
mod paths;
mod repository;
mod shell;
mod typed;
mod version;

use self::page::{Page, Spot};
use self::repository::{REPOSITORY, is_source};

/// What a page is checked for. Returns what is wrong, and where.
type Check = fn(&Page) -> Vec<Spot>;

#[test]
fn the_manual_agrees_with_the_code() {
    let is_page = |page: &&Page| {
        let others = [
            "README.md",
            "CONTRIBUTING.md",
            "e2e/README.md",
            "SECURITY.md",
            "marathon/README.md",
        ];
        others.contains(&page.path.as_str()) || page.path.starts_with("docs/")
    };
    let mut findings = chart::alerts_without_section();
    let of_chart = chart::pages();
    let pages = REPOSITORY.pages.values().filter(is_page);
    for page in pages.chain(&of_chart) {
        let path = &page.path;
        let mut checks: Vec<Check> = vec![
            commands::findings,
            engines::findings,
            fields::findings,
            links::findings,
            names::findings,
            paths::findings,
        ];
        // Pages for users. Those for developers are in a folder, but for the one where they begin.
        let name = path.strip_prefix("docs/");
        if path == "README.md" || name.is_some_and(|name| !name.contains('/') && name != "architecture.md") {
            checks.push(typed::findings);
        }
        let found = checks.iter().flat_map(|check| check(page));
        findings.extend(found.map(|finding| (path.clone(), finding)));
    }
    for (path, text) in REPOSITORY.files.iter().filter(|(path, _)| is_source(path)) {
        let found = links::findings_in_source(text);
        findings.extend(found.into_iter().map(|finding| (path.clone(), finding)));
    }
    findings.sort();
    let findings = findings
        .iter()
        .map(|(path, finding)| format!("{path}:{}: {}\n", finding.line, finding.text));
    let findings: String = findings.collect();
    assert!(
        findings.is_empty(),
        "{} findings:\n{findings}",
        findings.lines().count()
    );
}

/// Asserts that a check finds exactly this on a page `docs/x.md`, each as the line and a part of the sentence.
#[track_caller]
fn assert_finds(check: Check, text: &str, expected: &[&str]) {
    let found = check(&Page::parse("docs/x.md", text));
    let is_expected = |(finding, expected): (&Spot, &&str)| {
        let (line, part) = expected.split_once(": ").unwrap();
        finding.line.to_string() == line && finding.text.contains(part)
    };
    let are_expected = found.len() == expected.len() && found.iter().zip(expected).all(is_expected);
    assert!(are_expected, "{found:#?} instead of {expected:#?}");
}
