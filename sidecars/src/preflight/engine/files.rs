//! The files of a container, which need not be running.

use std::error::Error;
use std::io::Read as _;
use std::path::Path;

use mesoscloud_common::http;
use reqwest::{Body, Method, RequestBuilder, StatusCode};
use tar::Archive;

use super::{Engine, send, successful};

/// How many symbolic links are followed to read a file.
const MAX_LINKS: usize = 8;

impl Engine {
    /// The content of a text file.
    pub async fn read_file(&self, container: &str, path: &Path) -> Result<String, Box<dyn Error>> {
        let mut path = path.to_owned();
        for _ in 0..MAX_LINKS {
            let response = successful(send(self.archive(Method::GET, container, &path)).await?).await?;
            let body = http::read(Body::from(response), None)
                .await
                .map_err(|error| error.to_string())?;
            let mut archive = Archive::new(&*body);
            let mut entry = archive.entries()?.next().ok_or("the archive is empty")??;
            if let Some(target) = entry.link_name()? {
                path.pop();
                path.push(target);
                continue;
            }
            let mut content = Vec::new();
            entry.read_to_end(&mut content)?;
            return Ok(String::from_utf8_lossy(&content).into_owned());
        }
        Err(format!("too many links lead to {}", path.display()).into())
    }

    pub async fn has_path(&self, container: &str, path: &Path) -> Result<bool, String> {
        let response = send(self.archive(Method::HEAD, container, path)).await?;
        if response.status() == StatusCode::NOT_FOUND {
            return Ok(false);
        }
        successful(response).await.map(|_| true)
    }

    /// Extracts a tar archive into a directory that exists, with the owners in the archive. No directory is replaced by a file.
    pub async fn extract(&self, container: &str, directory: &Path, archive: Vec<u8>) -> Result<(), String> {
        let request = self
            .archive(Method::PUT, container, directory)
            .query(&[("noOverwriteDirNonDir", true)]);
        successful(send(request.body(archive)).await?).await.map(drop)
    }

    fn archive(&self, method: Method, container: &str, path: &Path) -> RequestBuilder {
        self.request(method, &format!("containers/{container}/archive"))
            .query(&[("path", path)])
    }
}
