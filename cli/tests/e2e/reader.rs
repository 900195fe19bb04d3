//! Runs the commands of a page of the manual word for word, and compares their output with what the page shows.

use std::fs::write;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use mesoscloud_e2e::command::{kubectl, run};
use mesoscloud_e2e::{Context as _, Error, Result};
use regex::Regex;
use tempfile::TempDir;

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

/// Someone who follows a page in an empty directory, with a kubeconfig of their own.
pub struct Reader {
    page: String,
    directory: TempDir,
}

impl Reader {
    pub async fn new(page: &str) -> Result<Self> {
        let reader = Self {
            page: page.to_owned(),
            directory: tempfile::tempdir()?,
        };
        let kubeconfig = kubectl(&["config", "view", "--minify", "--flatten"], "").await?;
        write(reader.file("kubeconfig"), kubeconfig.stdout)?;
        Ok(reader)
    }

    /// The path of a file in the reader's directory.
    pub fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Types the first block of commands after these words. Returns its output.
    pub async fn types(&self, words: &str) -> Result<String> {
        let (_, text) = self.page.split_once(words).context(words)?;
        let (_, text) = text.split_once("```console\n").context(words)?;
        self.types_block(text).await
    }

    /// Types every block of commands that the page assigns to this test. Returns how many there are.
    pub async fn types_all(&self, test: &str) -> Result<usize> {
        let beginning = format!("<!-- run by {test} -->\n```console\n");
        let blocks: Vec<_> = self.page.split(&beginning).skip(1).collect();
        for block in &blocks {
            self.types_block(block).await?;
        }
        Ok(blocks.len())
    }

    /// Types the block with which this text begins. If it shows any output, it has to show all of it.
    async fn types_block(&self, text: &str) -> Result<String> {
        let (block, _) = text.split_once("```").context("the block ends")?;
        let (commands, shown) = commands_and_output(block);
        // kubectl finds its plugins on the PATH.
        let program = Path::new(env!("CARGO_BIN_EXE_kubectl-mesos"));
        let programs = program.parent().context("it is in a directory")?.display();
        let script = format!(
            "exec 2>&1\ncd '{}'\nexport KUBECONFIG=kubeconfig PATH=\"{programs}:$PATH\"\n{}",
            self.directory.path().display(),
            commands.join("\n")
        );
        let printed = run("bash", &["-euo", "pipefail", "-c", &script], "").await?;
        if shown.is_empty() || agrees(&shown, &printed.lines().collect::<Vec<_>>()) {
            return Ok(printed);
        }
        let message = format!("the page shows\n{block}\nbut the commands printed\n{printed}");
        Err(Error::new(message))
    }
}

/// Separates the lines that are typed, including here-documents, from those that are printed.
fn commands_and_output(block: &str) -> (Vec<&str>, Vec<&str>) {
    let (mut commands, mut output, mut is_in_document) = (Vec::new(), Vec::new(), false);
    for line in block.lines() {
        if is_in_document {
            is_in_document = line != "END";
            commands.push(line);
        } else if let Some(command) = line.strip_prefix("$ ") {
            is_in_document = command.ends_with("<<END");
            commands.push(command);
        } else {
            output.push(line);
        }
    }
    (commands, output)
}

/// Whether the lines on a page show this output.
fn agrees(shown: &[&str], printed: &[&str]) -> bool {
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
