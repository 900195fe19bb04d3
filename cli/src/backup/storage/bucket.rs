//! Objects in an S3-compatible bucket.

use std::env;
use std::fmt;
use std::fs::File;
use std::io::{Read as _, Write as _};
use std::time::Duration;

use anyhow::{Context as _, Error, Result, anyhow, ensure};
use futures::TryStreamExt as _;
use k8s_openapi::api::core::v1::Secret;
use mesoscloud_common::cloud::backup::CREDENTIALS;
use mesoscloud_crds::spec::S3;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey};
use object_store::client::HttpError;
use object_store::path::Path;
use object_store::{ObjectStore as _, ObjectStoreExt as _, RetryConfig};

use super::http::Connector;
use crate::cluster::cloud::Cloud;

/// The size of the parts of an upload. A store accepts 10,000 of them.
const PART_BYTES: u64 = 8 << 20;
/// Variables of which one is set wherever there are credentials. Without them, the library would wait for a metadata service.
const CREDENTIAL_SOURCES: [&str; 4] = [
    CREDENTIALS[0],
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
];

/// `s3://BUCKET/PATH`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Url {
    bucket: String,
    path: Path,
}

impl Url {
    pub const SCHEME: &str = "s3://";

    pub fn parse(text: &str) -> Result<Self> {
        let rest = text.strip_prefix(Self::SCHEME).unwrap_or_default();
        let (bucket, path) = rest.split_once('/').unwrap_or((rest, ""));
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
        let has_bucket = !bucket.is_empty() && bucket.chars().all(is_allowed);
        let path = Path::parse(path).ok().filter(|_| has_bucket);
        Ok(Self {
            bucket: bucket.to_owned(),
            path: path.with_context(|| format!("{text} does not have the form s3://BUCKET/PATH"))?,
        })
    }

    #[must_use]
    pub fn join(&self, name: &str) -> Self {
        self.with(self.path.parts().chain([name.into()]).collect())
    }

    /// Another object in the same directory.
    #[must_use]
    pub fn sibling(&self, name: &str) -> Self {
        let mut parts: Vec<_> = self.path.parts().collect();
        parts.pop();
        self.with(parts.into_iter().collect()).join(name)
    }

    pub fn names_object(&self) -> bool {
        self.path.filename().is_some()
    }

    fn with(&self, path: Path) -> Self {
        let bucket = self.bucket.clone();
        Self { bucket, path }
    }
}

impl fmt::Display for Url {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}{}/{}", Self::SCHEME, self.bucket, self.path)
    }
}

/// A client for one bucket.
pub struct Bucket {
    store: AmazonS3,
    name: String,
}

impl Bucket {
    /// Connects as the variables `AWS_*` say. What they leave open is taken from the cloud, if its backups are in this bucket.
    pub async fn open(url: &Url, cloud: Option<&Cloud>) -> Result<Self> {
        let is_set = |name: &str| env::var_os(name).is_some_and(|value| !value.is_empty());
        let mut builder = AmazonS3Builder::from_env().with_bucket_name(&url.bucket);
        let mut has_credentials = CREDENTIAL_SOURCES.into_iter().any(is_set);
        if let Some((cloud, s3)) = cloud.and_then(|cloud| Some((cloud, setting(cloud, url)?))) {
            let settings = [
                (AmazonS3ConfigKey::Endpoint, &s3.endpoint),
                (AmazonS3ConfigKey::Region, &s3.region),
            ];
            for (key, value) in settings {
                if let (None, Some(value)) = (builder.get_config_value(&key), value) {
                    builder = builder.with_config(key, value.trim_end_matches('/'));
                }
            }
            if !has_credentials {
                let [id, key] = credentials(cloud, &s3.credentials_secret).await?;
                builder = builder.with_access_key_id(id).with_secret_access_key(key);
                has_credentials = true;
            }
        }
        ensure!(
            has_credentials,
            "there are no credentials for the bucket {}: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and AWS_ENDPOINT_URL unless the \
             bucket is in Amazon S3",
            url.bucket
        );
        // Editors and `echo` add a newline at the end.
        for key in [AmazonS3ConfigKey::AccessKeyId, AmazonS3ConfigKey::SecretAccessKey] {
            if let Some(value) = builder.get_config_value(&key) {
                builder = builder.with_config(key, value.trim());
            }
        }
        let endpoint = builder.get_config_value(&AmazonS3ConfigKey::Endpoint);
        let is_url = |text: &String| {
            reqwest::Url::parse(text).is_ok_and(|url| ["http", "https"].contains(&url.scheme()))
        };
        ensure!(
            endpoint
                .as_ref()
                .is_none_or(|endpoint| is_url(endpoint) && is_one_word(endpoint)),
            "AWS_ENDPOINT_URL must be https://HOST or http://HOST, optionally with a port"
        );
        // They become a part of the request, at which the library would panic.
        for (key, name) in [
            (AmazonS3ConfigKey::AccessKeyId, "AWS_ACCESS_KEY_ID"),
            (AmazonS3ConfigKey::Region, "AWS_REGION"),
            (AmazonS3ConfigKey::Token, "AWS_SESSION_TOKEN"),
        ] {
            let value = builder.get_config_value(&key).unwrap_or_default();
            ensure!(
                is_one_word(&value),
                "{name} contains a space or another invalid character: correct it"
            );
        }
        let uses_tls = endpoint.is_none_or(|endpoint| !endpoint.starts_with("http://"));
        let retry = RetryConfig {
            max_retries: 4,
            retry_timeout: Duration::from_secs(180),
            ..RetryConfig::default()
        };
        let connector = Connector::new(uses_tls).context("this machine's CA certificates cannot be read")?;
        let builder = builder.with_http_connector(connector).with_retry(retry);
        Ok(Self {
            store: builder.with_disable_bulk_delete(true).build()?,
            name: url.bucket.clone(),
        })
    }

    pub async fn has(&self, url: &Url) -> Result<bool> {
        // The response to HEAD would not say what is wrong.
        match self.store.get(&url.path).await {
            Ok(_) => Ok(true),
            Err(error @ object_store::Error::NotFound { .. })
                if code(&error) != Some("NoSuchBucket".into()) =>
            {
                Ok(false)
            }
            Err(error) => Err(self.explained(error)),
        }
    }

    /// Uploads the rest of a file. The object only exists when all of it has arrived.
    pub async fn upload(&self, url: &Url, file: &File) -> Result<()> {
        let next_part = || -> Result<Vec<u8>> {
            let mut part = Vec::new();
            file.take(PART_BYTES).read_to_end(&mut part)?;
            Ok(part)
        };
        let explained = |error| self.explained(error);
        let mut part = next_part()?;
        if (part.len() as u64) < PART_BYTES {
            return self
                .store
                .put(&url.path, part.into())
                .await
                .map(drop)
                .map_err(explained);
        }
        let mut upload = self.store.put_multipart(&url.path).await.map_err(explained)?;
        let uploaded = async {
            while !part.is_empty() {
                upload.put_part(part.into()).await.map_err(explained)?;
                part = next_part()?;
            }
            upload.complete().await.map(drop).map_err(explained)
        };
        let uploaded = uploaded.await;
        if uploaded.is_err() {
            // Parts that stay are never listed, but take room.
            let _ = upload.abort().await;
        }
        uploaded
    }

    pub async fn download(&self, url: &Url, mut file: &File) -> Result<()> {
        let explained = |error| self.explained(error);
        let mut parts = self.store.get(&url.path).await.map_err(explained)?.into_stream();
        while let Some(part) = parts.try_next().await.map_err(explained)? {
            let written = file.write_all(&part);
            written.context("there is no room to download it: set TMPDIR to another directory")?;
        }
        Ok(())
    }

    /// The names and sizes of the objects in a directory.
    pub async fn list(&self, directory: &Url) -> Result<Vec<(String, u64)>> {
        let listed = self.store.list_with_delimiter(Some(&directory.path)).await;
        let objects = listed.map_err(|error| self.explained(error))?.objects.into_iter();
        let named = objects.filter_map(|object| Some((object.location.filename()?.to_owned(), object.size)));
        Ok(named.collect())
    }

    pub async fn delete(&self, url: &Url) -> Result<()> {
        let deleted = self.store.delete(&url.path).await;
        deleted.map_err(|error| self.explained(error))
    }

    /// The error with its remedy.
    fn explained(&self, error: object_store::Error) -> Error {
        let (bucket, code) = (&self.name, code(&error));
        let error = Error::from(error);
        match code.as_deref() {
            Some("NoSuchBucket") => anyhow!("there is no bucket {bucket}: create it, or correct its name"),
            Some("NoSuchKey") => {
                anyhow!("the bucket has no such object: `kubectl mesos backups` lists a cloud's archives")
            }
            Some(code @ ("InvalidAccessKeyId" | "SignatureDoesNotMatch" | "ExpiredToken")) => {
                anyhow!(
                    "the object store does not accept the credentials ({code}): correct AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
                )
            }
            Some("AccessDenied") => anyhow!(
                "access to the bucket {bucket} is denied: check its name, and let these credentials list, read, write and delete in it"
            ),
            Some(code @ ("PermanentRedirect" | "AuthorizationHeaderMalformed")) => {
                anyhow!(
                    "the bucket {bucket} is in another region ({code}): set backup.s3.region, or AWS_REGION"
                )
            }
            None if error.chain().any(<dyn std::error::Error>::is::<HttpError>) => anyhow!(
                "the object store does not respond ({}): check that it is running, and check its address in backup.s3.endpoint or \
                 AWS_ENDPOINT_URL",
                error.root_cause()
            ),
            _ => anyhow!(
                "the object store reported an error, so check its log and its free space: {}",
                error.root_cause()
            ),
        }
    }
}

fn is_one_word(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_graphic())
}

/// The code in the store's response, which the library only quotes.
fn code(error: &object_store::Error) -> Option<String> {
    let text = error.to_string();
    Some(text.split_once("<Code>")?.1.split_once('<')?.0.to_owned())
}

/// The cloud's setting, if it names the same bucket.
fn setting<'a>(cloud: &'a Cloud, url: &Url) -> Option<&'a S3> {
    let s3 = cloud.object.spec.backup.as_ref()?.s3.as_ref();
    s3.filter(|s3| Url::parse(&s3.url).is_ok_and(|own| own.bucket == url.bucket))
}

async fn credentials(cloud: &Cloud, name: &str) -> Result<[String; 2]> {
    let secret = cloud.api::<Secret>().get(name).await;
    let secret = secret.with_context(|| {
        format!("the bucket's credentials cannot be read from the Secret {name}, so set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
    })?;
    let data = secret.data.unwrap_or_default();
    let value = |key: &str| {
        let value = data
            .get(key)
            .and_then(|value| String::from_utf8(value.0.clone()).ok());
        value.with_context(|| format!("the Secret {name} has no key {key}: add it"))
    };
    Ok([value(CREDENTIALS[0])?, value(CREDENTIALS[1])?])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_name_a_bucket_and_a_path() {
        for (text, expected) in [
            ("s3://b/x/y.tar.gz", Some("s3://b/x/copy")),
            ("s3://b/y.tar.gz", Some("s3://b/copy")),
            ("s3://b", Some("s3://b/copy")),
            ("s3:///y", None),
            ("s3://b/x//y", None),
            ("s3://b/../y", None),
            ("s3://user:password@b/y", None),
        ] {
            let sibling = Url::parse(text).map(|url| url.sibling("copy").to_string());
            assert_eq!(sibling.ok().as_deref(), expected, "{text}");
        }
    }
}
