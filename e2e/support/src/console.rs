//! The `console` blocks of the manual: which lines are typed, and whether the others show a command's output.

use std::sync::LazyLock;

use regex::Regex;

/// A line of a page that stands for any number of lines of output.
const OMISSION: &str = "…";

/// What differs between two runs: times, addresses, generated ids, durations, sizes, and which member leads.
static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    let patterns = [
        r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d(:\d\d)?",
        r"\d+(\.\d+){3}(:\d+)?",
        r"\b[0-9a-f]{12}\b",
        r"\b(\d+[smhd])+\b",
        r"\b\d+(\.\d+)? (kB|KiB|nodes|ms|s)\b",
        r"\bcloud-(master|marathon|zk)-\d\b",
    ];
    Regex::new(&patterns.join("|")).expect("the patterns are valid")
});

/// Separates the lines that are typed, including continuation lines, loops and here-documents, from those that are printed.
pub fn commands_and_output(block: &str) -> (Vec<&str>, Vec<&str>) {
    let (mut commands, mut output, mut lines) = (Vec::new(), Vec::new(), block.lines());
    while let Some(line) = lines.next() {
        let Some(first) = line.strip_prefix("$ ") else {
            output.push(line);
            continue;
        };
        let continues = |line: &str| match first.rsplit(' ').next() {
            Some("<<END") => line != "END",
            Some("do") => line.trim() != "done",
            _ => line.ends_with("&&") || line.ends_with(['|', '\\']),
        };
        commands.push(first);
        while continues(commands.last().unwrap()) {
            commands.push(lines.next().expect("the command ends within its block"));
        }
    }
    (commands, output)
}

/// Whether the lines on a page show this output.
pub fn agrees(shown: &[&str], printed: &[&str]) -> bool {
    // The width of a column depends on what is in it.
    let words = |line: &str| {
        let line = VARIABLE.replace_all(line, "_");
        line.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    match (shown, printed) {
        ([OMISSION, rest @ ..], _) => (0..=printed.len()).any(|omitted| agrees(rest, &printed[omitted..])),
        ([line, rest @ ..], [other, others @ ..]) => words(line) == words(other) && agrees(rest, others),
        _ => shown.is_empty() && printed.is_empty(),
    }
}

#[test]
fn output_may_differ_only_in_what_changes_between_runs() {
    for (shown, printed, expected) in [
        (
            "cloud  cloud-master-1  3/3  49s",
            "cloud cloud-master-2 3/3 12m3s",
            true,
        ),
        (
            "cloud  cloud-master-1  3/3  49s",
            "cloud cloud-master-1 2/3 49s",
            false,
        ),
        ("100 200", "99 200\n1 503", false),
        ("one", "one\ntwo", false),
        ("one\ntwo", "one", false),
        ("one\n…\nfour", "one\ntwo\nthree\nfour", true),
        ("one\n…\nfour", "one\ntwo\nthree", false),
    ] {
        let lines = |text: &'static str| text.lines().collect::<Vec<_>>();
        assert_eq!(
            agrees(&lines(shown), &lines(printed)),
            expected,
            "{shown} | {printed}"
        );
    }
}

#[test]
fn a_command_may_have_several_lines() {
    for command in [
        "a &",
        "a &&\n  b \\\n  c",
        "cat <<END\na\nEND",
        "for a in b; do\n    until c; do d; done\n  done",
    ] {
        let block = format!("$ {command}\n    100 200\n");
        let expected = (command.lines().collect(), vec!["    100 200"]);
        assert_eq!(commands_and_output(&block), expected);
    }
}
