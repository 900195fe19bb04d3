//! HAProxy's files, in the folder that it shares with its agent: the configuration, and the initial state of its servers.

use std::fs;
use std::io;
use std::path::Path;

use super::config_map::Desired;
use super::socket::States;
use crate::haproxy::{CA_FILE, CERTIFICATE_FILE, CFG_KEY, STREAMS_VARIABLE, server_states};

/// The state of the servers that a new process assumes at first (`server-state-file`).
const STATES: &str = "servers.state";
/// The last configuration with which HAProxy ran.
const GOOD: &str = "good.json";

/// The last configuration with which HAProxy ran in this pod, also if a previous agent wrote it.
pub fn good(dir: &Path) -> Option<Desired> {
    serde_json::from_slice(&fs::read(dir.join(GOOD)).ok()?).ok()
}

/// Remembers that HAProxy runs with this configuration.
pub fn remember(dir: &Path, good: &Desired) -> io::Result<()> {
    put(dir, GOOD, &serde_json::to_vec(good)?)
}

/// Writes a configuration for the next process. A server is up at first only if it is up in `known`, with
/// the same name and address. The others must be checked first: without a previous process, all of them.
pub fn write(dir: &Path, desired: &Desired, known: &States) -> io::Result<()> {
    let states = server_states(&desired.state, |backend, server| {
        let known = known.of(backend, &server.name);
        known.is_some_and(|known| known.up && known.address == server.address)
    });
    // First, because for a process that starts in between, a server that is wrongly down is better than
    // one that is wrongly up.
    put(dir, STATES, states.as_bytes())?;
    if let Some(certificate) = &desired.certificate {
        put(dir, CERTIFICATE_FILE, certificate.as_bytes())?;
    }
    if let Some(ca) = &desired.login.ca {
        put(dir, CA_FILE, ca.as_bytes())?;
    }
    for (name, content) in &desired.files {
        put(dir, name, content.as_bytes())?;
    }
    // The operator writes one configuration for the agents of all releases.
    let cfg = format!("global\n    setenv {STREAMS_VARIABLE} 1\n\n{}", desired.cfg);
    put(dir, CFG_KEY, cfg.as_bytes())
}

/// Replaces a file atomically, because HAProxy may read it at any time.
fn put(dir: &Path, name: &str, content: &[u8]) -> io::Result<()> {
    let new = dir.join(format!("{name}.new"));
    fs::write(&new, content)?;
    fs::rename(new, dir.join(name))
}
