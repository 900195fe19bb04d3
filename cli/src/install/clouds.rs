//! The clouds that depend on the operator.

use anyhow::Result;
use kube::api::ListParams;
use kube::{Api, Client, Error, ResourceExt as _};
use mesoscloud_crds::MesosCloud;

use super::error::api_error;

/// All clouds of the cluster. Without a definition there are none.
pub async fn clouds(client: &Client) -> Result<Vec<MesosCloud>> {
    match Api::all(client.clone()).list(&ListParams::default()).await {
        Ok(clouds) => Ok(clouds.items),
        // In plain text, because the API server does not know the path.
        Err(Error::Api(status)) if status.code == 404 => Ok(Vec::new()),
        Err(error) => {
            Err(api_error(error).context("nothing was changed, because the clouds cannot be listed"))
        }
    }
}

/// The number of clouds, in words.
pub fn count(clouds: usize) -> String {
    format!("{clouds} {}", if clouds == 1 { "cloud" } else { "clouds" })
}

/// The namespaces and names of clouds.
pub fn names(clouds: &[MesosCloud]) -> String {
    let name = |cloud: &MesosCloud| format!("{}/{}", cloud.namespace().unwrap_or_default(), cloud.name_any());
    clouds.iter().map(name).collect::<Vec<_>>().join(", ")
}
