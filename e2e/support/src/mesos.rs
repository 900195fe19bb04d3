//! Starts real Mesos masters and agents.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, LazyLock, Mutex, Once, Weak};

use serde_json::Value;
use tempfile::TempDir;
use tokio::time::timeout;

use crate::marathon::Site;
use crate::zookeeper::ZooKeeper;
use crate::{Program, eventually, free_port, http, seconds, testbed};

/// The version of [`Master`] and [`Agent`].
const VERSION: &str = "1.11.0";

/// A path under which only the masters of one test are found.
pub fn new_path() -> String {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    format!("/mesos/{}", NEXT.fetch_add(1, Ordering::Relaxed))
}

/// The directory with `mesos-master`, `mesos-agent` and their libraries.
pub fn programs(version: &str) -> PathBuf {
    testbed::install("mesos", &[version])
}

/// The variables by which a master or an agent knows its address and its work directory.
pub fn environment(port: u16, work_dir: &Path) -> [(&'static str, String); 5] {
    [
        ("PATH", "/usr/bin:/bin".to_owned()),
        ("MESOS_IP", "127.0.0.1".to_owned()),
        ("MESOS_HOSTNAME", "127.0.0.1".to_owned()),
        ("MESOS_PORT", port.to_string()),
        ("MESOS_WORK_DIR", work_dir.display().to_string()),
    ]
}

/// Starts a master or an agent from the [`programs`] of any version. `more` are further settings.
pub fn launch(program: &Path, port: u16, work_dir: &Path, more: &[(&str, &str)]) -> Program {
    let environment = environment(port, work_dir);
    let settings = environment.iter().map(|(name, value)| (*name, value.as_str()));
    Program::start(program, &settings.chain(more.iter().copied()).collect::<Vec<_>>())
}

fn program(name: &str) -> PathBuf {
    static PROGRAMS: LazyLock<PathBuf> = LazyLock::new(|| programs(VERSION));
    PROGRAMS.join(name)
}

/// Puts what an agent starts into `launcher`: the containerizer of Mesos, and the executors and the fetcher of this
/// repository.
fn fill_launcher(launcher: &Path) {
    static BUILT: Once = Once::new();
    BUILT.call_once(|| testbed::build("mesos-executors"));
    let executors = testbed::built("mesos-executors");
    std::fs::create_dir(launcher).unwrap();
    for (name, target) in [
        ("mesos-containerizer", &program("mesos-containerizer")),
        ("mesos-executor", &executors),
        ("mesos-fetcher", &executors),
    ] {
        symlink(target, launcher.join(name)).unwrap();
    }
}

fn start(name: &str, port: u16, directory: &TempDir, more: &[(&str, &str)]) -> Program {
    launch(&program(name), port, &directory.path().join("work"), more)
}

/// A running master.
pub struct Master {
    /// Its HTTP port.
    pub port: u16,
    settings: Vec<(String, String)>,
    program: Mutex<Program>,
    directory: TempDir,
}

impl Master {
    /// Starts one of `2 * quorum - 1` masters. `more` are further settings.
    pub fn start(url: &str, quorum: &str, more: &[(&str, &str)]) -> Self {
        let (port, directory) = (free_port(), TempDir::new().unwrap());
        let settings = [
            ("MESOS_ZK", url),
            ("MESOS_QUORUM", quorum),
            ("MESOS_REGISTRY", "replicated_log"),
            // A new leader may wait for the replica of a dead one, and exits after this time.
            ("MESOS_REGISTRY_FETCH_TIMEOUT", "15secs"),
            ("MESOS_ALLOCATION_INTERVAL", "200ms"),
            // A framework that is killed while it subscribes stays connected for the master, and would keep its offers for ever. Other
            // tests need them.
            ("MESOS_OFFER_TIMEOUT", "5secs"),
        ];
        let settings = [settings.as_slice(), more].concat();
        let program = start("mesos-master", port, &directory, &settings);
        let settings = settings.into_iter();
        Self {
            port,
            settings: settings
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect(),
            program: Mutex::new(program),
            directory,
        }
    }

    /// Starts it again if it has exited, as a cloud does. Masters exit when they lose ZooKeeper.
    fn keep_running(&self) {
        let mut program = self.program.lock().unwrap();
        if program.has_ended() {
            let settings = self.settings.iter();
            let settings: Vec<_> = settings
                .map(|(name, value)| (name.as_str(), value.as_str()))
                .collect();
            *program = start("mesos-master", self.port, &self.directory, &settings);
        }
    }

    /// Whether its replica of the masters' log has caught up with the others.
    pub fn has_log(&self) -> bool {
        let log = self.program.lock().unwrap().log();
        log.contains("Persisted replica status to VOTING") || log.contains("Replica is in VOTING status")
    }

    /// What it knows of the framework with this id.
    pub async fn framework(&self, id: &str) -> Option<Value> {
        let state = http::get(self.port, "/master/state").await.ok()?.json();
        let frameworks = state["frameworks"].as_array()?;
        frameworks.iter().find(|framework| framework["id"] == id).cloned()
    }
}

/// Waits until one of the masters leads, and returns its port.
pub async fn wait_for_leader(masters: &[Master]) -> u16 {
    eventually("a master leads", seconds(90), async || {
        for master in masters {
            master.keep_running();
            // While Mesos starts, it leaves some requests unanswered for good.
            let reply = timeout(seconds(3), http::get(master.port, "/master/api/v1/scheduler")).await;
            if matches!(reply, Ok(Ok(reply)) if matches!(reply.status, 401 | 405)) {
                return Some(master.port);
            }
        }
        None
    })
    .await
}

/// An agent with the Mesos containerizer. Its tasks end with it.
pub struct Agent {
    program: Program,
    _directory: TempDir,
}

impl Agent {
    /// Starts an agent of the masters at this ZooKeeper URL.
    pub fn start(url: &str) -> Self {
        let directory = TempDir::new().unwrap();
        let path = |name: &str| directory.path().join(name).display().to_string();
        fill_launcher(&directory.path().join("launcher"));
        let settings: [(&str, &str); 9] = [
            ("MESOS_MASTER", url),
            (
                "MESOS_RESOURCES",
                "cpus:100;mem:100000;disk:1000;ports:[31000-31999]",
            ),
            ("MESOS_RUNTIME_DIR", &path("run")),
            ("MESOS_LAUNCHER_DIR", &path("launcher")),
            ("MESOS_CONTAINERIZERS", "mesos"),
            ("MESOS_LAUNCHER", "posix"),
            ("MESOS_ISOLATION", "posix/cpu,posix/mem"),
            ("MESOS_SYSTEMD_ENABLE_SUPPORT", "false"),
            ("MESOS_DOCKER_KILL_ORPHANS", "false"),
        ];
        Self {
            program: start("mesos-agent", free_port(), &directory, &settings),
            _directory: directory,
        }
    }

    /// Keeps the agent from answering, or lets it answer again. Its tasks run on.
    pub fn hang(&self, hangs: bool) {
        self.program.send_signal(if hangs { "STOP" } else { "CONT" });
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        self.hang(false);
        // At this signal an agent ends its executors first. They would wait for another one if it was just killed.
        self.program.send_signal("USR1");
        self.program.wait();
    }
}

/// A ZooKeeper, a master and an agent.
pub struct Mesos {
    _agent: Agent,
    /// The only master.
    pub master: Master,
    /// The master's path in ZooKeeper.
    pub path: String,
    /// The ZooKeeper of the master and of all Marathons.
    pub zookeeper: ZooKeeper,
}

impl Mesos {
    /// The ones that all tests share that run at the same time. They end with the last of these tests.
    pub async fn shared() -> Arc<Self> {
        static SHARED: tokio::sync::Mutex<Weak<Mesos>> = tokio::sync::Mutex::const_new(Weak::new());
        static BUILT: Once = Once::new();
        let mut shared = SHARED.lock().await;
        // A build blocks the test's thread, so it has to finish before the test has a ZooKeeper session that could expire.
        BUILT.call_once(|| testbed::build("original-marathon"));
        if let Some(mesos) = shared.upgrade() {
            return mesos;
        }
        let (zookeeper, path) = (ZooKeeper::start().await, new_path());
        let url = zookeeper.url(&path);
        let master = Master::start(&url, "1", &[]);
        let agent = Agent::start(&url);
        wait_for_leader(std::slice::from_ref(&master)).await;
        let mesos = Arc::new(Self {
            _agent: agent,
            master,
            path,
            zookeeper,
        });
        *shared = Arc::downgrade(&mesos);
        mesos
    }

    /// Marathons that register with the master.
    pub async fn site(&self) -> Site {
        Site::new(&self.zookeeper, &self.path).await
    }
}
