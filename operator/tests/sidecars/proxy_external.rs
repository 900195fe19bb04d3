//! A proxy in front of an external estate: its members have names and addresses of their own, and may ask for more than a cloud's own.

use std::sync::Arc;
use std::time::Duration;

use mesoscloud_common::http::client_builder;
use mesoscloud_crds::spec::Scheme;
use mesoscloud_sidecars::haproxy::{Following, Foreign, Kind, Place};
use mesoscloud_sidecars::proxy_agent::Secrets;
use mesoscloud_support::zookeeper::ZooKeeper;
use rustls::pki_types::PrivateKeyDer;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;
use tokio_rustls::TlsAcceptor;
use zookeeper_client as zk;

use crate::proxy_lab::Lab;
use crate::proxy_lab::client::{Client, assert_no_standby};
use crate::proxy_lab::fakes::Role;
use crate::proxy_secrets::mount;
use crate::{create_folder, create_sequential};

/// `Basic` with the login `ann:open-sesame`.
const LOGIN: &str = "authorization: basic yw5uom9wzw4tc2vzyw1l\r\n";

/// Candidacies of masters in an estate's ZooKeeper.
struct Candidates(zk::Client);

impl Candidates {
    /// Lets a member of the lab stand for election, which calls itself by its address. Returns its node.
    async fn add(&self, lab: &Lab, member: usize) -> String {
        let address = &lab.fakes[member].server.address;
        let (ip, port) = address.rsplit_once(':').unwrap();
        let data =
            format!(r#"{{"address":{{"hostname":"mesos{member}.example.com","ip":"{ip}","port":{port}}}}}"#);
        let number = create_sequential(&self.0, "/mesos/json.info_", &data).await;
        format!("/mesos/json.info_{number:010}")
    }
}

/// Writes the settings that the operator writes when it finds these members in ZooKeeper, of which the first leads.
fn report_members(lab: &mut Lab, members: &[usize]) {
    let servers: Vec<_> = members.iter().map(|n| lab.fakes[*n].server.clone()).collect();
    let candidates = servers
        .iter()
        .map(|server| (server.address.clone(), server.name.clone()));
    let hosts = servers
        .iter()
        .map(|server| (server.name.clone(), "localhost".to_owned()));
    let foreign = lab.foreign.get_or_insert_default();
    (foreign.candidates, foreign.hosts) = (candidates.collect(), hosts.collect());
    lab.write_settings(lab.settings(&servers, members.first().copied()));
}

#[tokio::test(flavor = "multi_thread")]
async fn members_of_an_estate_come_and_go_and_no_request_fails() {
    let zookeeper = ZooKeeper::start().await;
    let candidates = Candidates(zookeeper.client().await);
    create_folder(&candidates.0, "/mesos").await;
    let following = Following {
        place: Some(Place {
            ensemble: vec![format!("127.0.0.1:{}", zookeeper.port)],
            path: "/mesos".to_owned(),
            cloud: "berlin".to_owned(),
        }),
        hold_timeout_ms: 5000,
    };
    let mut lab = Lab::start_with_secrets(Kind::Mesos, 3, following, Secrets::default()).await;
    for fake in &mut lab.fakes {
        fake.server.name.clone_from(&fake.server.address);
    }
    let names: Vec<_> = lab.fakes.iter().map(|fake| fake.server.name.clone()).collect();
    let mut nodes = vec![candidates.add(&lab, 0).await, candidates.add(&lab, 1).await];
    report_members(&mut lab, &[0, 1]);
    lab.wait_until_served_by(&names[0]).await;

    let client = Client::start(lab.port);
    // A third one joins. It stands by at first.
    nodes.push(candidates.add(&lab, 2).await);
    report_members(&mut lab, &[0, 1, 2]);
    lab.wait_until_reloaded(2).await;
    // Each leader dies in turn. The one before is no candidate any more, and leaves.
    for next in [1, 2] {
        lab.fakes[next - 1].kill().await;
        lab.fakes[next].set_role(Role::Recovering);
        candidates.0.delete(&nodes[next - 1], None).await.unwrap();
        lab.fakes[next].set_role(Role::Leader);
        lab.wait_until_served_by(&names[next]).await;
        // The operator waits for a minute. HAProxy may pause for a second before it tries an interrupted request again, and a worker that a
        // reload has replaced does not learn of the next change.
        sleep(Duration::from_millis(1500)).await;
        let left: Vec<_> = (next..3).collect();
        report_members(&mut lab, &left);
        lab.wait_until_reloaded(2 + next).await;
    }
    let counts = client.stop().await;
    assert_no_standby(&counts);
    assert!(
        counts.keys().all(|kind| kind.starts_with("200")),
        "a request failed: {counts:?}"
    );
}

/// Lets in who has a login, over TLS, and leads to a server that wants neither. Returns its address.
async fn guard(server: String, tls: TlsAcceptor) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (server, tls) = (server.clone(), tls.clone());
            tokio::spawn(async move {
                let mut client = tls.accept(stream).await?;
                let mut head = Vec::new();
                while !head.ends_with(b"\r\n\r\n") {
                    head.push(client.read_u8().await?);
                }
                if !String::from_utf8_lossy(&head).to_lowercase().contains(LOGIN) {
                    let refusal =
                        b"HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
                    client.write_all(refusal).await?;
                    return client.shutdown().await;
                }
                let mut server = TcpStream::connect(server).await?;
                server.write_all(&head).await?;
                copy_bidirectional(&mut client, &mut server).await.map(drop)
            });
        }
    });
    address
}

#[tokio::test(flavor = "multi_thread")]
async fn a_marathon_may_want_tls_and_a_password() {
    let certified = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let key = PrivateKeyDer::try_from(certified.signing_key.serialize_der()).unwrap();
    let config =
        rustls::ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![certified.cert.der().clone()], key)
            .unwrap();
    let tls = TlsAcceptor::from(Arc::new(config));
    let estate = TempDir::new().unwrap();
    let ca = certified.cert.pem();
    let login = [("marathon", "ann:open-sesame\n"), ("ca.crt", ca.as_str())];
    mount(estate.path(), "..1", &login);
    let secrets = Secrets {
        estate: Some(estate.path().to_owned()),
        ..Secrets::default()
    };
    let mut lab = Lab::start_with_secrets(Kind::Marathon, 2, Following::default(), secrets).await;
    for fake in &mut lab.fakes {
        fake.server.address = guard(fake.server.address.clone(), tls.clone()).await;
        fake.server.name.clone_from(&fake.server.address);
    }
    let leader = lab.fakes[0].server.name.clone();
    lab.foreign = Some(Foreign {
        scheme: Scheme::HTTPS,
        ..Foreign::default()
    });
    report_members(&mut lab, &[0, 1]);
    lab.wait_until_reloaded(1).await;
    lab.wait_until("the leader is found", async |lab| lab.is_up(&leader).await)
        .await;
    assert!(!lab.is_up(&lab.fakes[1].server.name).await);
    // Clients of the proxy bring a login of their own.
    let http = client_builder().build().unwrap();
    let url = format!("http://127.0.0.1:{}/", lab.port);
    assert_eq!(http.get(&url).send().await.unwrap().status(), 401);
    let request = http.get(&url).basic_auth("ann", Some("open-sesame"));
    assert_eq!(request.send().await.unwrap().status(), 200);
    let cfg = lab.settings(&lab.servers(), Some(0)).cfg;
    assert!(!cfg.contains("open-sesame") && !cfg.contains("Basic "), "{cfg}");
}
