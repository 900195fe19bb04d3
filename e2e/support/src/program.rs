//! A child process with its log.

use std::fs::File;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::wait::seconds;

/// One run of a program; killed when dropped.
pub struct Program {
    child: Child,
    directory: TempDir,
}

impl Program {
    /// Starts a program with `settings` as its whole environment.
    pub fn start(program: impl AsRef<Path>, settings: &[(&str, &str)]) -> Self {
        Self::start_with(program, &[], settings)
    }

    /// The same, with arguments.
    pub fn start_with(program: impl AsRef<Path>, arguments: &[&str], settings: &[(&str, &str)]) -> Self {
        let directory = TempDir::new().unwrap();
        let log = File::create(directory.path().join("log")).unwrap();
        let child = Command::new(program.as_ref())
            .args(arguments)
            .env_clear()
            .envs(settings.iter().copied())
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap();
        Self { child, directory }
    }

    /// Sends it a signal, such as `KILL`.
    pub fn send_signal(&self, name: &str) {
        let process = self.child.id().to_string();
        let sent = Command::new("/bin/kill").args(["-s", name, &process]).status();
        assert!(sent.unwrap().success(), "kill -s {name}");
    }

    /// The most memory that it has used so far, in megabytes.
    pub fn memory(&self) -> f64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        let kilobytes = line.unwrap().trim().trim_end_matches(" kB");
        kilobytes.parse::<f64>().unwrap() / 1024.0
    }

    /// The CPU time that it has used, in seconds.
    pub fn cpu_seconds(&self) -> f64 {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.child.id())).unwrap();
        // `utime` and `stime` are the 12th and 13th fields after the name, in hundredths of a second.
        let times = stat
            .rsplit(')')
            .next()
            .unwrap()
            .split_whitespace()
            .skip(11)
            .take(2);
        times.map(|time| time.parse::<f64>().unwrap()).sum::<f64>() / 100.0
    }

    /// What it has written so far.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.directory.path().join("log")).unwrap()
    }

    /// Whether it has exited or was killed.
    pub fn has_ended(&mut self) -> bool {
        self.child.try_wait().unwrap().is_some()
    }

    /// Waits until the program has ended, and returns its exit code.
    pub fn wait(&mut self) -> Option<i32> {
        let begun = Instant::now();
        while begun.elapsed() < seconds(60) {
            if let Some(status) = self.child.try_wait().unwrap() {
                return status.code();
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        panic!("{} still runs", self.child.id());
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            eprintln!("--- log of {} ---\n{}", self.child.id(), self.log());
        }
    }
}
