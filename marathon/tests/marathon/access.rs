//! Who gets answers: passwords, HTTPS, metrics.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{free_port, http};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

#[tokio::test]
async fn a_password_and_a_certificate_protect_all_but_ping_and_metrics() {
    let mesos = Mesos::shared().await;
    let (site, folder) = (mesos.site().await, TempDir::new().unwrap());
    let certified = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let write = |name: &str, text: String| {
        let path = folder.path().join(name).display().to_string();
        std::fs::write(&path, text).unwrap();
        path
    };
    let certificate = write("tls.crt", certified.cert.pem());
    let key = write("tls.key", certified.signing_key.serialize_pem());
    let https = free_port();
    let settings = [
        ("MARATHON_HTTP_CREDENTIALS", "ann:open:sesame"),
        ("MARATHON_SSL_CERTIFICATE_PATH", &certificate),
        ("MARATHON_SSL_KEY_PATH", &key),
        ("MARATHON_HTTPS_PORT", &https.to_string()),
    ];
    let marathon = site.start_at(free_port(), &settings);
    marathon.wait_until_ready().await;
    let login = |text: &str| format!("Basic {}", STANDARD.encode(text));
    for (path, login, status) in [
        ("/v2/apps", login("ann:open:sesame"), 200),
        ("/v2/apps", login("ann:open:sesam"), 401),
        ("/v2/apps", String::new(), 401),
        ("/ping", String::new(), 200),
        ("/metrics", String::new(), 200),
    ] {
        let headers = [("authorization", login.as_str())];
        let reply = http::send("GET", marathon.port, path, &headers, "")
            .await
            .unwrap();
        assert_eq!(reply.status, status, "{path} {login}");
    }
    let metrics = http::get(marathon.port, "/metrics").await.unwrap().body;
    for line in [
        "marathon_leading 1",
        "marathon_http_requests_total{code=\"401\"} 2",
    ] {
        assert!(metrics.contains(line), "{line}: {metrics}");
    }

    let mut roots = RootCertStore::empty();
    roots.add(certified.cert.der().clone()).unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let stream = TcpStream::connect(("127.0.0.1", https)).await.unwrap();
    let name = ServerName::try_from("localhost").unwrap();
    let mut stream = TlsConnector::from(Arc::new(config))
        .connect(name, stream)
        .await
        .unwrap();
    let request = b"GET /ping HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n";
    stream.write_all(request).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
}
