//! The errors of the API server.

use anyhow::{Result, anyhow};

/// The API server's message, without the name of the library.
pub fn api_error(error: kube::Error) -> anyhow::Error {
    match error {
        kube::Error::Api(status) => anyhow!("{}", status.message),
        other => other.into(),
    }
}

/// The result of a deletion, which succeeds if there is nothing to delete.
pub fn ignore_missing<T>(deleted: kube::Result<T>) -> Result<()> {
    match deleted {
        // A namespace that is being deleted already is a conflict.
        Err(kube::Error::Api(status)) if status.is_not_found() || status.is_conflict() => Ok(()),
        deleted => deleted.map(drop).map_err(api_error),
    }
}
