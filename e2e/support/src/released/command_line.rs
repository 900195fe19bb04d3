//! A program's commands and flags. They are read from its `--help`, which a release of any age has.

use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use regex::Regex;

use super::{Contract, assert_kept, captures};

/// An argument's short name, long name and description.
static ARGUMENT: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?m)^ {2,6}(?:(-[[:alpha:]]), )?(--[[:word:]-]+|[<\[])(.*(?:\n+ {7}.*)*)").unwrap()
});

/// The lines `command` and `flag` of a program.
pub fn contract(program: &Path) -> Contract {
    let mut lines = Contract::new();
    add(program, &[], &Contract::new(), &mut lines);
    lines
}

/// Asserts that every command line that a release of this program accepted is still accepted, and means the same.
pub fn assert_accepts_released(program: &Path) {
    let (now, name) = (contract(program), program.file_name().unwrap().display());
    assert_kept(&format!("flag {name}"), |line| now.contains(line));
    assert_kept(&format!("command {name}"), |line| {
        let (command, required) = line.trim_end_matches(" required").split_once(": ").unwrap();
        (0..=required.parse().unwrap())
            .any(|count: u32| now.contains(&format!("{command}: {count} required")))
    });
}

fn add(program: &Path, words: &[&str], inherited: &Contract, lines: &mut Contract) {
    let output = Command::new(program)
        .args(words)
        .arg("--help")
        .env_clear()
        .output()
        .unwrap();
    assert!(output.status.success(), "{words:?}: {output:?}");
    let help = String::from_utf8(output.stdout).unwrap();
    let (usage, sections) = help.split_once("Usage: ").unwrap().1.split_once('\n').unwrap();
    let command = [&[program.file_name().unwrap().to_str().unwrap()], words]
        .concat()
        .join(" ");
    // A choice such as `<FILE|--backup <NAME>|--abort>` counts once.
    let required = usage
        .split(' ')
        .filter(|word| word.starts_with('<') && !word.contains(">|") && *word != "<COMMAND>");
    lines.insert(format!("command {command}: {} required", required.count()));
    let flags = flags(sections);
    lines.extend(
        flags
            .difference(inherited)
            .map(|flag| format!("flag {command}: {flag}")),
    );
    let listed = sections
        .split("\n\n")
        .find(|section| section.starts_with("\nCommands:"));
    let mut subcommands = captures("(?m)^  ([a-z-]+)", listed.unwrap_or_default());
    // Marathon's help only mentions its subcommand.
    subcommands.extend(captures(&format!("`{command} ([a-z]+) --help`"), sections));
    for subcommand in subcommands {
        if subcommand != "help" {
            add(program, &[words, &[subcommand]].concat(), &flags, lines);
        }
    }
}

/// Each argument with its short name, variable, default and possible values.
fn flags(help: &str) -> Contract {
    let mut flags = Contract::new();
    // Positional arguments are listed first.
    for (index, argument) in ARGUMENT.captures_iter(help).enumerate() {
        let name = match &argument[2] {
            "<" | "[" => format!("argument {}", index + 1),
            long => long.to_owned(),
        };
        flags.extend(argument.get(1).map(|short| short.as_str().to_owned()));
        for (word, pattern) in [
            ("$", r"\[env: ([A-Z_]+)"),
            // Without defaults that are described in words, and without the version in an image's tag.
            (
                "by default ",
                r"\[default: ([!-~]+?)(?::[0-9]+\.[!-~]+)?\](?:[ \n]|$)",
            ),
            ("", r"\[possible values: (.*?)\]"),
            ("", r"\n +- ([[:word:].-]+)"),
        ] {
            let values = captures(pattern, &argument[3])
                .into_iter()
                .flat_map(|list| list.split(", "));
            flags.extend(values.map(|value| format!("{name} {word}{value}")));
        }
        flags.insert(name);
    }
    flags
}
