//! Why a pass over the apps of a cloud fails.

use std::time::Duration;

use mesoscloud_common::marathon;
use thiserror::Error;

#[derive(Debug, Error)]
pub enum Error {
    #[error("request to the API server failed: {0}")]
    ApiServer(#[source] Box<kube::Error>),
    #[error(transparent)]
    Marathon(#[from] marathon::Error),
    #[error(
        "the operator keeps its record of the apps in a ConfigMap named {0}, but somebody else created a ConfigMap with \
         that name: rename it"
    )]
    ForeignRecord(String),
    #[error("the reconciliation took longer than {} s", .0.as_secs())]
    TooLong(Duration),
}

impl From<kube::Error> for Error {
    fn from(error: kube::Error) -> Self {
        Self::ApiServer(Box::new(error))
    }
}
