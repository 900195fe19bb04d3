//! The certificate for HTTPS.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use rustls::ServerConfig;
use rustls::crypto::ring;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::TlsAcceptor;

/// Two PEM files. They are read again when they change, as certificates are renewed while Marathon runs.
pub struct Certificate {
    certificate: PathBuf,
    key: PathBuf,
    /// What was read, and when the files had changed before.
    read: Mutex<([Option<SystemTime>; 2], TlsAcceptor)>,
}

impl Certificate {
    pub fn open(certificate: PathBuf, key: PathBuf) -> Result<Self, String> {
        let acceptor = read(&certificate, &key)?;
        let read = Mutex::new(([changed(&certificate), changed(&key)], acceptor));
        Ok(Self {
            certificate,
            key,
            read,
        })
    }

    /// What accepts the next connection.
    pub fn acceptor(&self) -> TlsAcceptor {
        let now = [changed(&self.certificate), changed(&self.key)];
        let mut known = self.read.lock().unwrap_or_else(PoisonError::into_inner);
        if known.0 != now {
            known.0 = now;
            match read(&self.certificate, &self.key) {
                Ok(acceptor) => known.1 = acceptor,
                Err(error) => tracing::warn!("still using the previous certificate: {error}"),
            }
        }
        known.1.clone()
    }
}

fn changed(path: &PathBuf) -> Option<SystemTime> {
    std::fs::metadata(path).and_then(|about| about.modified()).ok()
}

fn read(certificate: &PathBuf, key: &PathBuf) -> Result<TlsAcceptor, String> {
    let failed =
        |path: &PathBuf, error: &dyn std::fmt::Display| format!("cannot use {}: {error}", path.display());
    let certificates =
        CertificateDer::pem_file_iter(certificate).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let certificates = certificates.map_err(|error| failed(certificate, &error))?;
    let private = PrivateKeyDer::from_pem_file(key).map_err(|error| failed(key, &error))?;
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .and_then(|builder| {
            builder
                .with_no_client_auth()
                .with_single_cert(certificates, private)
        });
    let config = config.map_err(|error| failed(certificate, &error))?;
    Ok(TlsAcceptor::from(Arc::new(config)))
}
