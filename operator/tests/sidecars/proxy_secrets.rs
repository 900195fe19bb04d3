//! A proxy takes the passwords of its users and its certificate from mounted Secrets, and follows their changes.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;

use kube::{Client, Config};
use mesoscloud_sidecars::haproxy::{Following, Kind};
use mesoscloud_sidecars::proxy_agent::Secrets;
use tempfile::TempDir;
use tokio::time::sleep;

use crate::proxy_lab::Lab;

/// Contains characters that have a special meaning in a quoted word of HAProxy's configuration.
const PASSWORD: &str = r#"it's "$HOME" \#1"#;

/// When rcgen's certificates end: with the year 4095.
const END_OF_CERTIFICATE: usize = 67_090_118_400;

/// Mounts a Secret as the kubelet does: its files are links into a folder, and each change replaces that folder.
pub fn mount(dir: &Path, version: &str, files: &[(&str, &str)]) {
    std::fs::create_dir(dir.join(version)).unwrap();
    for (name, content) in files {
        std::fs::write(dir.join(version).join(name), content).unwrap();
        let _ = symlink(format!("..data/{name}"), dir.join(name));
    }
    symlink(version, dir.join("..data_tmp")).unwrap();
    std::fs::rename(dir.join("..data_tmp"), dir.join("..data")).unwrap();
}

/// Mounts a new certificate for localhost. Returns it in the form in which a client can trust it.
fn mount_certificate(dir: &Path, version: &str) -> Vec<u8> {
    let certified = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let key = certified.signing_key.serialize_pem();
    mount(
        dir,
        version,
        &[("tls.crt", &certified.cert.pem()), ("tls.key", &key)],
    );
    certified.cert.der().to_vec()
}

/// Sends a request as the user `ann`, who trusts this certificate. Returns the body of the answer, or the error.
async fn request(lab: &Lab, certificate: &[u8], password: &str) -> Result<String, String> {
    let mut config = Config::new(format!("https://localhost:{}", lab.port).parse().unwrap());
    config.root_cert = Some(vec![certificate.to_owned()]);
    config.auth_info.username = Some("ann".to_owned());
    config.auth_info.password = Some(password.to_owned().into());
    let client = Client::try_from(config).unwrap();
    let get = hyper::Request::get("/headers").body(Vec::new()).unwrap();
    let answer = client.request_text(get).await;
    answer.map_err(|error| format!("{error:?}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proxy_answers_its_users_over_tls() {
    let [users, certificate] = [(); 2].map(|()| TempDir::new().unwrap());
    mount(users.path(), "..1", &[("ann", PASSWORD)]);
    let trusted = mount_certificate(certificate.path(), "..1");
    let secrets = Secrets {
        users: Some(users.path().to_owned()),
        certificate: Some(certificate.path().to_owned()),
        estate: None,
    };
    let lab = Lab::start_with_secrets(Kind::Mesos, 3, Following::default(), secrets).await;
    lab.wait_until("the leader answers", async |lab| {
        request(lab, &trusted, PASSWORD).await.is_ok()
    })
    .await;
    lab.wait_until("the end of the certificate is known", async |lab| {
        lab.metric("mesoscloud_proxy_certificate_expiration_timestamp_seconds ") == END_OF_CERTIFICATE
    })
    .await;
    let forwarded = request(&lab, &trusted, PASSWORD).await.unwrap().to_lowercase();
    assert!(forwarded.contains("x-forwarded-proto: https\r\n"), "{forwarded}");
    assert!(!forwarded.contains("authorization"), "{forwarded}");
    let refused = request(&lab, &trusted, "wrong").await.unwrap_err();
    assert!(refused.contains("401"), "{refused}");
    assert!(
        lab.get("/").await.is_none_or(|answer| answer.server().is_none()),
        "a request without TLS must not reach a server"
    );

    // An unusable password is ignored, and other settings still take effect.
    mount(users.path(), "..2", &[("ann", "\n")]);
    sleep(Duration::from_secs(2)).await;
    lab.write_settings(lab.settings(&lab.servers()[..2], Some(0)));
    lab.wait_until_reloaded(1).await;
    assert!(request(&lab, &trusted, PASSWORD).await.is_ok());
    assert!(request(&lab, &trusted, "").await.is_err());

    mount(users.path(), "..3", &[("ann", "another\n")]);
    let renewed = mount_certificate(certificate.path(), "..2");
    lab.wait_until("the new certificate and password are used", async |lab| {
        request(lab, &renewed, "another").await.is_ok()
    })
    .await;
    let refused = request(&lab, &renewed, PASSWORD).await.unwrap_err();
    assert!(refused.contains("401"), "{refused}");
    let metrics = lab.status.metrics();
    assert!(!metrics.contains("outcome=\"failure\""), "{metrics}");
}
