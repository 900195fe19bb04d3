//! A real ZooKeeper server.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;
use zookeeper_client as zk;

use crate::port::free_port;
use crate::testbed;
use crate::wait::{eventually, seconds};

/// The settings in which a benchmark's server differs from a test's.
pub struct Settings {
    /// A version of which `e2e/testbed/zookeeper` knows the dependencies: 3.4 or 3.9.
    pub version: &'static str,
    /// Where it listens.
    pub address: SocketAddr,
    /// The longest session that it grants.
    pub max_session_timeout_ms: u32,
    /// The limit of Java's heap.
    pub heap_mib: u32,
}

/// A standalone server. It is killed when this is dropped.
pub struct ZooKeeper {
    /// Its client port.
    pub port: u16,
    directory: TempDir,
    command: Command,
    child: Child,
}

/// Opens a session with the server at this address.
pub async fn client_of(address: &str) -> Result<zk::Client, zk::Error> {
    let connector = zk::Client::connector()
        .with_server_version(3, 4, 8)
        .with_fail_eagerly();
    connector.connect(address).await
}

impl ZooKeeper {
    /// Starts the oldest supported version on a free port, with the session timeout that the operator configures.
    pub async fn start() -> Self {
        Self::start_with(Settings {
            version: "3.4.8",
            address: (Ipv4Addr::LOCALHOST, free_port()).into(),
            max_session_timeout_ms: 4000,
            heap_mib: 64,
        })
        .await
    }

    /// Starts a server, and waits until it accepts sessions.
    pub async fn start_with(settings: Settings) -> Self {
        let directory = TempDir::new().unwrap();
        let mut command = configure(directory.path(), &settings);
        let zookeeper = Self {
            port: settings.address.port(),
            child: command.spawn().expect("Java starts"),
            directory,
            command,
        };
        zookeeper.client().await;
        zookeeper
    }

    /// The URL by which Mesos and Marathon name this path.
    pub fn url(&self, path: &str) -> String {
        format!("zk://127.0.0.1:{}{path}", self.port)
    }

    /// Waits until the server responds, and opens a session.
    pub async fn client(&self) -> zk::Client {
        let address = format!("127.0.0.1:{}", self.port);
        let connect = async || client_of(&address).await.ok();
        eventually("ZooKeeper responds", seconds(30), connect).await
    }

    /// Kills the server. Sessions and nodes are kept on disk.
    pub fn stop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Kills the server and deletes its data.
    pub fn lose_data(&mut self) {
        self.stop();
        std::fs::remove_dir_all(self.directory.path().join("data")).unwrap();
    }

    /// The server's process.
    pub fn process_id(&self) -> u32 {
        self.child.id()
    }

    /// Starts a stopped server on the same port, and waits until it accepts sessions.
    pub async fn start_again(&mut self) {
        self.child = self.command.spawn().expect("Java starts");
        self.client().await;
    }
}

impl Drop for ZooKeeper {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Writes the configuration, and returns the command that starts the server with it. The server creates its data directory.
fn configure(directory: &Path, settings: &Settings) -> Command {
    let config = directory.join("zoo.cfg");
    let text = format!(
        "tickTime=500\ninitLimit=40\nsyncLimit=20\nmaxSessionTimeout={}\nmaxClientCnxns=0\ndataDir={}\n\
         clientPort={}\nclientPortAddress={}\nadmin.enableServer=false\n",
        settings.max_session_timeout_ms,
        directory.join("data").display(),
        settings.address.port(),
        settings.address.ip(),
    );
    std::fs::write(&config, text).unwrap();
    let mut command = Command::new("java");
    command
        .arg(format!("-Xmx{}m", settings.heap_mib))
        .args(["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"])
        .arg(testbed::install("zookeeper", &[settings.version]))
        .arg("org.apache.zookeeper.server.quorum.QuorumPeerMain")
        .arg(config)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    command
}
