//! The passwords and certificates for an estate.

use std::fmt::{Debug, Formatter, Result as Written};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::net::SocketAddr;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use k8s_openapi::api::core::v1::Secret;
use mesoscloud_crds::spec::Scheme;
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderValue};
use reqwest::{Certificate, Client, Url};
use serde::{Deserialize, Serialize};

use crate::http::client_builder;

/// Keys of the Secret of `external.credentialsSecret`.
const KEYS: [&str; 3] = ["zookeeper", "marathon", "ca.crt"];

/// The content of the Secret of `external.credentialsSecret`.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Login {
    /// `user:password` for ZooKeeper.
    pub zookeeper: Option<String>,
    /// `user:password` for Marathon.
    pub marathon: Option<String>,
    /// The CA certificates for Marathon's certificate, in PEM.
    pub ca: Option<String>,
}

impl Login {
    /// Reads the Secret.
    pub fn of(secret: &Secret) -> Result<Self, String> {
        let data = secret.data.as_ref();
        Self::read(|key| Ok(data.and_then(|data| data.get(key)).map(|value| value.0.clone())))
    }

    /// Reads the values of its keys.
    pub fn read(value: impl Fn(&str) -> Result<Option<Vec<u8>>, String>) -> Result<Self, String> {
        let entry = |key: &str| {
            let text = value(key)?.map(String::from_utf8).transpose();
            let text = text.map_err(|_| format!("its key {key} is not text"))?;
            // Editors and `echo` add a newline at the end.
            Ok::<_, String>(text.map(|text| text.trim_end_matches(['\r', '\n']).to_owned()))
        };
        let login = |key: &str| {
            let is_login = |login: &str| login.contains(':') && !login.contains(char::is_control);
            match entry(key)? {
                Some(login) if !is_login(&login) => Err(format!("its key {key} must be user:password")),
                login => Ok(login),
            }
        };
        let [zookeeper, marathon, ca] = KEYS;
        Ok(Self {
            zookeeper: login(zookeeper)?,
            marathon: login(marathon)?,
            ca: entry(ca)?,
        })
    }

    /// A number that changes with the login.
    fn number(&self) -> u64 {
        let mut hash = DefaultHasher::new();
        (&self.marathon, &self.ca).hash(&mut hash);
        hash.finish()
    }

    /// The value of the header `Authorization` for Marathon.
    pub fn authorization(&self) -> Option<String> {
        let login = self.marathon.as_ref()?;
        Some(format!("Basic {}", BASE64_STANDARD.encode(login)))
    }

    /// Access to the Marathon with this host name and address.
    pub fn access(&self, scheme: Scheme, host: &str, address: SocketAddr) -> Result<Access, String> {
        let builder = client_builder();
        let (builder, url) = match scheme {
            Scheme::HTTP => (builder, format!("http://{address}")),
            Scheme::HTTPS => {
                let missing = "with external.marathonScheme HTTPS the Secret of external.credentialsSecret needs the key ca.crt";
                let ca = self.ca.as_ref().ok_or(missing)?;
                let ca = Certificate::from_pem_bundle(ca.as_bytes()).unwrap_or_default();
                if ca.is_empty() {
                    return Err(
                        "the key ca.crt of external.credentialsSecret has no certificates in PEM format"
                            .to_owned(),
                    );
                }
                let builder = builder.tls_certs_only(ca);
                let named = format!("https://{host}:{}", address.port());
                // The name is only used for the certificate, and not resolved again.
                match Url::parse(&named).ok().as_ref().and_then(Url::domain) {
                    Some(domain) => (builder.resolve(domain, address), named),
                    None => (builder, format!("https://{address}")),
                }
            }
        };
        let mut headers = HeaderMap::new();
        if let Some(authorization) = self.authorization() {
            let mut authorization =
                HeaderValue::try_from(authorization).map_err(|error| error.to_string())?;
            authorization.set_sensitive(true);
            headers.insert(AUTHORIZATION, authorization);
        }
        let client = builder.default_headers(headers).build();
        Ok(Access {
            address,
            login: self.number(),
            url,
            client: client.map_err(|error| error.to_string())?,
        })
    }
}

/// Hides the passwords.
impl Debug for Login {
    fn fmt(&self, f: &mut Formatter<'_>) -> Written {
        f.debug_struct("Login").finish_non_exhaustive()
    }
}

/// HTTP access to a master or Marathon, with its password.
#[derive(Clone, Debug)]
pub struct Access {
    /// Its address.
    pub address: SocketAddr,
    /// A number that changes with the login.
    pub login: u64,
    /// The prefix of all paths.
    pub url: String,
    /// The client, which does not follow redirects: a Marathon could redirect it to another address, which would receive the app with the
    /// values of Secrets.
    pub client: Client,
}

impl Access {
    /// Access without a password.
    pub fn new(address: SocketAddr, client: Client) -> Self {
        let url = format!("http://{address}");
        Self {
            address,
            login: 0,
            url,
            client,
        }
    }
}
