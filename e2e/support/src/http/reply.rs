//! The response that both clients return.

use std::io::{Error, Result};

use hyper::HeaderMap;
use serde_json::Value;

/// A complete response.
#[derive(Debug)]
pub struct Reply {
    /// The status code.
    pub status: u16,
    /// The headers.
    pub headers: HeaderMap,
    /// The body as text.
    pub body: String,
}

impl Reply {
    /// The body as JSON. Panics if it is not.
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// The value of a header.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).and_then(|value| value.to_str().ok())
    }

    /// The body as JSON, or null if it is something else, such as a proxy's error page.
    pub fn json_or_null(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_default()
    }

    /// The server that responded, according to a cloud's proxy. There is none if HAProxy itself responded.
    pub fn server(&self) -> Option<&str> {
        self.header("x-mesoscloud-server")
    }

    /// Fails unless the response has one of these statuses.
    pub fn expect(self, statuses: &[u16]) -> Result<Self> {
        if statuses.contains(&self.status) {
            return Ok(self);
        }
        Err(Error::other(format!("status {}: {}", self.status, self.body)))
    }
}
