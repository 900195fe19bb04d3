//! The real HAProxy accepts every configuration that the operator writes.

use std::process::Command;

use mesoscloud_e2e::proxy_pod::environment;
use mesoscloud_sidecars::haproxy::{Access, Following, Kind, RUN_DIR, Server, config, server_states};

#[test]
fn haproxy_accepts_every_configuration_without_a_warning() {
    for (kind, name) in [
        (Kind::Mesos, "master"),
        (Kind::Marathon, "marathon"),
        (Kind::ZooKeeper, "zk"),
    ] {
        let open = Access::default();
        let closed = Access {
            password: true,
            tls: true,
        };
        // Number of servers, leader, what the configuration asks of clients, and what is mounted in the pod. A pod that
        // is older than the configuration lacks the Secrets.
        let table = [
            (1, None, open, open),
            (1, Some(0), open, open),
            (3, None, open, open),
            (3, Some(2), closed, open),
            (7, Some(6), closed, closed),
        ];
        for (count, leader, asked, mounted) in table {
            let servers: Vec<_> = (0..count)
                .map(|n| Server {
                    name: format!("{name}-{n}"),
                    address: format!("10.96.0.{}:{}", n + 1, kind.port()),
                })
                .collect();
            let leader = leader.map(|n| format!("{name}-{n}"));
            let config = config(
                kind,
                &servers,
                leader.as_deref(),
                Following::default(),
                asked,
                None,
            );
            let dir = tempfile::tempdir().unwrap();
            let path = |name: &str| dir.path().join(name);
            // The state file says that some servers are up and the others down.
            let states = server_states(&config.state, |_, server| server.name.ends_with(['0', '2', '4']));
            std::fs::write(path("servers.state"), states).unwrap();
            let mut cfg = config.cfg.replace(RUN_DIR, dir.path().to_str().unwrap());
            if mounted == closed {
                // The agent adds such lines, and the certificate.
                cfg += "\nglobal\n    description 0123456789\n\nuserlist clients\n    user ann insecure-password 'it'\\''s'\n";
                let certified = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
                let pem = certified.cert.pem() + &certified.signing_key.serialize_pem();
                std::fs::write(path("certificate.pem"), pem).unwrap();
            }
            std::fs::write(path("haproxy.cfg"), cfg).unwrap();
            let output = Command::new(&*mesoscloud_support::haproxy::HAPROXY)
                .envs(environment(mounted))
                .args(["-c", "-f"])
                .arg(path("haproxy.cfg"))
                .output()
                .unwrap();
            let log = String::from_utf8_lossy(&output.stderr).into_owned();
            // HAProxy also warns that servers are down because the state file says so.
            let complaints: Vec<_> = log
                .lines()
                .filter(|line| line.starts_with("[WARNING]") || line.starts_with("[ALERT]"))
                .filter(|line| !line.contains("changed from server-state"))
                .filter(|line| !line.contains(" is DOWN via "))
                .filter(|line| !line.contains("has no server available"))
                .collect();
            assert!(
                output.status.success() && complaints.is_empty(),
                "{kind:?} {count} {leader:?}: {log}"
            );
        }
    }
}
