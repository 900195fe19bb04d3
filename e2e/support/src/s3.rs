//! A real S3 server: SeaweedFS.

use std::net::Ipv4Addr;

use serde_json::json;
use tempfile::TempDir;
use tokio::net::TcpStream;

use crate::port::free_port;
use crate::program::Program;
use crate::wait::{eventually, seconds};
use crate::{http, testbed};

/// Its only bucket.
pub const BUCKET: &str = "backups";
/// The credentials of an account that may read, write and list, but not create buckets.
pub const CREDENTIALS: [(&str, &str); 2] = [
    ("AWS_ACCESS_KEY_ID", "ann"),
    ("AWS_SECRET_ACCESS_KEY", "open-sesame"),
];

/// The server. It is killed when this is dropped.
pub struct S3 {
    /// The port of its S3 API.
    pub port: u16,
    filer_port: u16,
    ports: [u16; 8],
    _program: Program,
    _directory: TempDir,
}

impl S3 {
    /// Starts one on loopback. Its S3 API also listens at this address, such as that of Docker's network.
    pub async fn start(address: Ipv4Addr) -> Self {
        let directory = TempDir::new().unwrap();
        let [(_, id), (_, key)] = CREDENTIALS;
        let account = json!({"name": id, "credentials": [{"accessKey": id, "secretKey": key}], "actions": ["Read", "Write", "List"]});
        let accounts = directory.path().join("accounts.json");
        std::fs::write(&accounts, json!({"identities": [account]}).to_string()).unwrap();
        let ports = [(); 8].map(|()| free_port());
        let servers = ["s3", "filer", "master", "volume"]
            .into_iter()
            .zip(ports.chunks(2));
        let arguments = servers.flat_map(|(server, ports)| {
            [
                format!("-{server}.port={}", ports[0]),
                format!("-{server}.port.grpc={}", ports[1]),
            ]
        });
        let mut arguments: Vec<_> = arguments.collect();
        arguments.extend([
            format!("-dir={}", directory.path().display()),
            format!("-s3.config={}", accounts.display()),
            format!("-s3.ip.bind={address}"),
        ]);
        let fixed = "server -ip=127.0.0.1 -ip.bind=127.0.0.1 -s3 -s3.port.iceberg=0 -master.peers=none -master.telemetry=false \
                     -master.volumeSizeLimitMB=64 -volume.max=20 -volume.minFreeSpace=0";
        let arguments: Vec<_> = fixed
            .split(' ')
            .chain(arguments.iter().map(String::as_str))
            .collect();
        let s3 = Self {
            port: ports[0],
            filer_port: ports[2],
            ports,
            _program: Program::start_with(testbed::install("seaweedfs", &[]), &arguments, &[]),
            _directory: directory,
        };
        eventually("the S3 server has its bucket", seconds(60), async || {
            TcpStream::connect((address, s3.port)).await.ok()?;
            let created = http::send("POST", s3.filer_port, &format!("/buckets/{BUCKET}/"), &[], "").await;
            (created.ok()?.status == 201).then_some(())
        })
        .await;
        s3
    }

    /// The names in a directory of the bucket, without asking the program that is tested.
    pub async fn names(&self, directory: &str) -> Vec<String> {
        let (path, headers) = (
            format!("/buckets/{BUCKET}/{directory}"),
            [("accept", "application/json")],
        );
        let listed = http::send("GET", self.filer_port, &path, &headers, "")
            .await
            .unwrap();
        let listed = if listed.status == 404 {
            json!({})
        } else {
            listed.json()
        };
        let entries = listed["Entries"].as_array().into_iter().flatten();
        let names = entries.map(|entry| {
            entry["FullPath"]
                .as_str()
                .unwrap()
                .rsplit('/')
                .next()
                .unwrap()
                .to_owned()
        });
        // Parts of unfinished uploads, which S3 does not list.
        names.filter(|name| name != ".uploads").collect()
    }
}

impl Drop for S3 {
    /// It has a socket for each port, always in `/tmp`.
    fn drop(&mut self) {
        for file in std::fs::read_dir("/tmp").into_iter().flatten().flatten() {
            let name = file.file_name().to_string_lossy().into_owned();
            if name.starts_with("seaweedfs-")
                && self
                    .ports
                    .iter()
                    .any(|port| name.ends_with(&format!("-{port}.sock")))
            {
                let _ = std::fs::remove_file(file.path());
            }
        }
    }
}
