//! Answers for programs.

use anyhow::Result;
use clap::{Args, ValueEnum};
use serde::Serialize;

use super::text::escaped_lines;

/// How a command prints its answer.
#[derive(Clone, Copy, Debug, Args)]
pub struct Output {
    /// Prints the result in a machine-readable format, with the fields listed below.
    #[arg(short, long, value_name = "FORMAT")]
    output: Option<Format>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Format {
    Json,
}

impl Output {
    /// Prints the answer as JSON if somebody asked for it, otherwise as text.
    pub fn print(self, answer: &impl Serialize, text: impl FnOnce() -> String) -> Result<()> {
        match self.output {
            // The same escapes are valid in the strings of JSON.
            Some(Format::Json) => println!("{}", escaped_lines(&serde_json::to_string_pretty(answer)?)),
            None => print!("{}", text()),
        }
        Ok(())
    }
}
