//! Runs the commands of the manual word for word, and compares their output with what the manual shows.

use std::fs::{read_to_string, write};
use std::path::{Path, PathBuf};

use mesoscloud_support::console::{agrees, commands_and_output};
use mesoscloud_support::testbed::built;
use tempfile::TempDir;

use crate::command::{kubectl, shell};
use crate::{Cloud, Context as _, Error, Result, SAMPLE_NAME, SAMPLE_NAMESPACE, operator};

const FENCE: &str = "```console\n";

/// Someone who follows a page in an empty directory, with a kubeconfig of their own.
pub struct Reader {
    page: String,
    directory: TempDir,
}

impl Reader {
    /// A reader of this text.
    pub async fn new(page: &str) -> Result<Self> {
        let reader = Self {
            page: page.to_owned(),
            directory: tempfile::tempdir()?,
        };
        let kubeconfig = kubectl(&["config", "view", "--minify", "--flatten"], "").await?;
        write(reader.file("kubeconfig"), kubeconfig.stdout)?;
        Ok(reader)
    }

    /// A reader of the pages about troubleshooting, backups and operations. The cloud must have the name that they use, but can be in any namespace.
    pub async fn in_emergency(cloud: &Cloud) -> Result<Self> {
        assert_eq!(cloud.name, SAMPLE_NAME);
        let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
        let pages =
            ["troubleshooting.md", "backup.md", "operations.md"].map(|page| read_to_string(docs.join(page)));
        let pages: String = pages.into_iter().collect::<std::io::Result<_>>()?;
        let [usual, own, system] =
            [SAMPLE_NAMESPACE, &cloud.namespace, operator::NAMESPACE].map(|name| format!("-n {name}"));
        Self::new(
            &pages
                .replace(&usual, &own)
                .replace(&format!("{own}-system"), &system),
        )
        .await
    }

    /// The path of a file in the reader's directory.
    pub fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Types the first block below this heading, and returns its output. `names` are words of the page, and what the test has instead.
    pub async fn types(&self, heading: &str, names: &[(&str, &str)]) -> Result<String> {
        self.types_block(self.block(heading, 1).context(heading)?, names)
            .await
    }

    /// Types the second block below this heading.
    pub async fn types_next(&self, heading: &str) -> Result<String> {
        self.types_block(self.block(heading, 2).context(heading)?, &[])
            .await
    }

    /// Types the first block of commands after these words. Returns its output.
    pub async fn types_after(&self, words: &str) -> Result<String> {
        let (_, text) = self.page.split_once(words).context(words)?;
        let (_, text) = text.split_once(FENCE).context(words)?;
        self.types_block(text, &[]).await
    }

    /// Types every block of commands that the page assigns to this test. Returns how many there are.
    pub async fn types_all(&self, test: &str) -> Result<usize> {
        let beginning = format!("<!-- run by {test} -->\n{FENCE}");
        let blocks: Vec<_> = self.page.split(&beginning).skip(1).collect();
        for block in &blocks {
            self.types_block(block, &[]).await?;
        }
        Ok(blocks.len())
    }

    fn block(&self, heading: &str, number: usize) -> Option<&str> {
        let (_, text) = self.page.split_once(&format!("# {heading}\n"))?;
        // The other blocks are examples.
        let marked = text.split("\n#").next()?.split("<!-- run by ").nth(number)?;
        Some(marked.split_once(FENCE)?.1)
    }

    /// Types the block with which this text begins. If it shows any output, it has to show all of it, including standard error.
    async fn types_block(&self, text: &str, names: &[(&str, &str)]) -> Result<String> {
        let mut block = text.split_once("```").context("the block ends")?.0.to_owned();
        for (name, own) in names {
            assert!(block.contains(name), "{name} is missing in {block}");
            block = block.replace(name, own);
        }
        println!("{block}");
        let (mut commands, shown) = commands_and_output(&block);
        if !shown.is_empty() {
            commands.insert(0, "exec 2>&1");
        }
        // kubectl finds its plugins on the PATH.
        let plugin = built("kubectl-mesos");
        let plugins = plugin.parent().context("it is in a directory")?;
        let environment = [
            format!("--chdir={}", self.directory.path().display()),
            "KUBECONFIG=kubeconfig".to_owned(),
            format!("PATH={}:{}", plugins.display(), std::env::var("PATH")?),
        ];
        let printed = shell(&environment, &commands.join("\n")).await?;
        if shown.is_empty() || agrees(&shown, &printed.lines().collect::<Vec<_>>()) {
            return Ok(printed);
        }
        let message = format!("the page shows\n{block}\nbut the commands printed\n{printed}");
        Err(Error::new(message))
    }
}
