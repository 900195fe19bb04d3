//! Reads the secrets that waiting apps need from the secrets directory. It does so again and again, because Kubernetes adds and replaces
//! files at any time.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, ErrorKind, Read as _};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use mesoscloud_marathon_api::definition::Secret;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::leadership::Leader;
use crate::engine::scheduling::secrets::{MAX_TASK_SECRET_BYTES, SecretValue, Secrets};

/// The pause between two readings. With very many secrets it is longer, so that reading takes at most a tenth of the time.
const INTERVAL: Duration = Duration::from_millis(500);

pub async fn run(leader: Arc<Leader>) {
    let mut has_secrets = false;
    loop {
        let begun = Instant::now();
        let sources = leader.state.lock().await.wanted_secrets();
        if std::mem::replace(&mut has_secrets, !sources.is_empty()) || has_secrets {
            let directory = leader.settings.secrets_directory.clone();
            let secrets = spawn_blocking(move || read_all(directory.as_deref(), sources)).await;
            leader
                .handle(|state| state.provide_secrets(secrets.unwrap_or_default()))
                .await;
        }
        sleep(INTERVAL.max(begun.elapsed() * 9)).await;
    }
}

/// Reads the secrets with these sources, or finds out why one cannot be read.
pub fn read_all(directory: Option<&Path>, sources: BTreeSet<String>) -> Secrets {
    let read = |source: String| {
        let secret = Secret { source };
        let value = directory.map_or_else(
            || Err("this Marathon has no --secrets_directory".to_owned()),
            |directory| read(directory, &secret).map_err(|error| error.to_string()),
        );
        (secret.source, value)
    };
    Secrets(sources.into_iter().map(read).collect())
}

/// Reads `db/password`, or else `db_password`: the keys of a Secret in Kubernetes cannot contain slashes.
fn read(directory: &Path, secret: &Secret) -> io::Result<SecretValue> {
    let path = secret
        .path()
        .ok_or_else(|| io::Error::other("its source is not a valid path in the secrets directory"))?;
    let key = path.replace('/', "_");
    let found = directory
        .join(path)
        .canonicalize()
        .or_else(|_| directory.join(&key).canonicalize());
    let file = found.map_err(|error| match error.kind() {
        ErrorKind::NotFound => io::Error::other(format!("the secrets directory has no file {key}")),
        _ => error,
    })?;
    // Kubernetes uses links within the directory. Opening a pipe would block.
    if !file.starts_with(directory.canonicalize()?) || !file.is_file() {
        return Err(io::Error::other(
            "it is not a regular file in the secrets directory",
        ));
    }
    let mut bytes = Vec::new();
    File::open(file)?
        .take(MAX_TASK_SECRET_BYTES as u64 + 1)
        .read_to_end(&mut bytes)?;
    if bytes.len() > MAX_TASK_SECRET_BYTES {
        return Err(io::Error::other(format!(
            "it has more than {MAX_TASK_SECRET_BYTES} bytes"
        )));
    }
    Ok(bytes.into())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_source_names_a_file_in_the_directory_and_nothing_else() {
        let outer = tempfile::tempdir().unwrap();
        let directory = outer.path().join("secrets");
        for name in ["db", "..data"] {
            fs::create_dir_all(directory.join(name)).unwrap();
        }
        for name in ["../outside", "db/password", "..data/api_key"] {
            fs::write(directory.join(name), name).unwrap();
        }
        fs::write(directory.join("large"), vec![b'a'; MAX_TASK_SECRET_BYTES + 1]).unwrap();
        for (target, name) in [
            ("..data/api_key", "api_key"),
            ("../outside", "link"),
            ("..", "up"),
        ] {
            symlink(target, directory.join(name)).unwrap();
        }
        let absolute = outer.path().join("outside").display().to_string();
        for (source, expected) in [
            ("/db/password", Ok("db/password")),
            ("db/password", Ok("db/password")),
            ("api_key", Ok("..data/api_key")),
            ("/api/key", Ok("..data/api_key")),
            ("db/missing", Err("has no file db_missing")),
            (&absolute, Err("has no file")),
            (&format!("/{absolute}"), Err("not a valid path in")),
            ("../outside", Err("not a valid path in")),
            ("db/../../outside", Err("not a valid path in")),
            ("..data/api_key", Err("not a valid path in")),
            ("db\0", Err("not a valid path in")),
            ("/", Err("not a valid path in")),
            ("link", Err("not a regular file")),
            ("up/outside", Err("not a regular file")),
            ("db", Err("not a regular file")),
            ("large", Err("more than 65536 bytes")),
        ] {
            let Secrets(mut read) = read_all(Some(&directory), [source.to_owned()].into());
            match (read.remove(source).unwrap(), expected) {
                (Ok(value), Ok(text)) => assert_eq!(value, text.as_bytes().to_vec().into(), "{source}"),
                (Err(error), Err(text)) => assert!(error.contains(text), "{source}: {error}"),
                (found, _) => panic!("{source}: {found:?}"),
            }
        }
    }
}
