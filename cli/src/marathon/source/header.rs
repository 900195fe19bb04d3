//! An HTTP header whose value does not appear on the command line.

use std::{env, fs};

use anyhow::{Context as _, Result};
use reqwest::header::{HeaderName, HeaderValue};

/// Explains the format. No message quotes the actual value, because it may be a password.
const USAGE: &str = "--header expects a name and the source of the value, not the value itself: Authorization=VARIABLE or Authorization=@FILE";

/// The name of a header, and the source of its value: a variable, or a file after `@`.
#[derive(Clone, Debug)]
pub struct Header(String);

impl From<String> for Header {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl Header {
    /// The header's name and value.
    pub fn read(&self) -> Result<(HeaderName, HeaderValue)> {
        let (name, place) = self.0.split_once('=').context(USAGE)?;
        let name: HeaderName = name.parse().ok().context(USAGE)?;
        let value = match place.strip_prefix('@') {
            Some(path) => fs::read_to_string(path).ok(),
            None => env::var(place).ok(),
        };
        let value = value.with_context(|| format!("there is no such variable or file: {USAGE}"))?;
        let value = HeaderValue::from_str(value.trim());
        let mut value = value.with_context(|| format!("the value for {name} is not allowed in a header"))?;
        value.set_sensitive(true);
        Ok((name, value))
    }
}
