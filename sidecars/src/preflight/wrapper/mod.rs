//! `preflight docker`: the program that Mesos calls as `docker`. It passes a command on to the real client, unless that would not work or
//! would do harm (docs/developers/design.md, "The Docker wrapper").
//!
//! - `settings` has what `preflight check` found out, and writes the script that Mesos calls.
//! - `run_arguments` parses `docker run`, and `volumes` corrects the paths of persistent volumes in it.
//! - `ownership` gives a container's user its files.
//! - `proxy_process` represents a container whose processes the slave cannot see.
//! - `inspection` and `stop` replace the commands of these names.

mod error;
mod inspection;
mod ownership;
pub mod proxy_process;
mod run_arguments;
pub mod settings;
mod stop;
mod volumes;

use std::env;
use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio, exit};
use std::time::Duration;

use mesoscloud_common::cloud::names::PULL_SECRETS_DIR;

use self::error::Result;
use self::run_arguments::RunArguments;
use self::settings::Settings;
use self::volumes::Sandbox;
use super::credentials;
use super::engine::Engine;

/// The exit status of `docker run` if the container cannot be created.
const NOT_CREATED: i32 = 125;

struct Wrapper<'a> {
    run_dir: &'a Path,
    settings: Settings,
}

/// Does what `docker` with these arguments should do for the slave that has this directory.
pub async fn run(run_dir: &Path, arguments: &[OsString]) -> Result {
    let settings = Settings::read(run_dir)?;
    let wrapper = Wrapper { run_dir, settings };
    let words: Vec<_> = arguments
        .iter()
        .map(|it| it.to_str().unwrap_or_default())
        .collect();
    match words[..] {
        ["--version"] | ["-H", _, "--version"] => {
            // Mesos expects three numbers and a comma, and cannot parse `26.1.5+dfsg1`.
            let mut parts = wrapper
                .settings
                .client_version
                .split(|c: char| !c.is_ascii_digit() && c != '.');
            println!(
                "Docker version {}, build unknown",
                parts.next().unwrap_or_default()
            );
        }
        // Mesos names an image with its tag; no container has a colon in its name.
        ["-H", host, "inspect", image] | ["-H", host, "inspect", "--type=image", image]
            if image.contains(':') =>
        {
            wrapper.engine(host)?.image(image).await?;
            println!("{}", inspection::IMAGE);
        }
        ["-H", host, "inspect", name] | ["-H", host, "inspect", "--type=container", name] => {
            let mut container = wrapper.engine(host)?.container(name).await?;
            if !wrapper.settings.sees_containers {
                container.state.pid = proxy_process::id_for_caller(&container);
            }
            println!("{}", inspection::public(&container));
        }
        ["-H", host, "stop", "-t", seconds, name] => {
            let grace_period = Duration::from_secs(seconds.parse::<u32>()?.into());
            stop::stop(
                &wrapper.engine(host)?,
                name,
                grace_period,
                &run_dir.join("stopping"),
            )
            .await?;
        }
        ["-H", host, "run", ..] => {
            wrapper
                .run_container(host, RunArguments::parse(&arguments[3..])?)
                .await?;
        }
        _ => {
            if let (["-H", _, "pull", ..], Some(directory)) = (&words[..], wrapper.credentials()) {
                credentials::collect(Path::new(PULL_SECRETS_DIR), &directory)?;
            }
            return Err(wrapper.client().args(arguments).exec().into());
        }
    }
    Ok(())
}

impl Wrapper<'_> {
    fn engine(&self, host: &str) -> Result<Engine> {
        let socket = host.strip_prefix("unix://").unwrap_or(host);
        Ok(Engine::with_api(Path::new(socket), self.settings.api)?)
    }

    /// The directory for the credentials of the pod's pull secrets, unless the app has its own in its HOME, as usual with Mesos.
    fn credentials(&self) -> Option<PathBuf> {
        let has_own =
            env::var_os("HOME").is_some_and(|home| Path::new(&home).join(".docker/config.json").exists());
        (self.settings.has_pull_secrets && !has_own).then(|| self.run_dir.join("docker-config"))
    }

    /// The real client. Mesos starts its executors without PATH.
    fn client(&self) -> Command {
        let mut client = Command::new(&self.settings.client);
        client
            .env(
                "PATH",
                "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
            )
            .env("DOCKER_API_VERSION", self.settings.api.to_string())
            .envs(self.credentials().map(|directory| ("DOCKER_CONFIG", directory)));
        client
    }

    fn command(&self, host: &str, subcommand: &str) -> Command {
        let mut client = self.client();
        client.args(["-H", host, subcommand]);
        client
    }

    /// Creates a container, looks up its user in it, and gives that user its files. Exits if the container cannot be created.
    async fn create_for_user(
        &self,
        host: &str,
        engine: &Engine,
        name: &str,
        run: &mut RunArguments,
        sandbox: Option<&Sandbox>,
    ) -> Result {
        let call = |subcommand, arguments: &[OsString]| -> Result {
            if !self
                .command(host, subcommand)
                .args(arguments)
                .stdout(Stdio::null())
                .status()?
                .success()
            {
                exit(NOT_CREATED);
            }
            Ok(())
        };
        // Only `docker run` has these.
        run.remove(&["--detach", "--detach-keys", "--sig-proxy"]);
        call("create", &run.arguments())?;
        let Some(uid) = ownership::user_of(engine, name).await? else {
            return Ok(());
        };
        if ownership::give_tmpfs(run, uid) {
            call("rm", &["--volumes".into(), name.into()])?;
            call("create", &run.arguments())?;
        }
        ownership::hand_over(engine, name, run, sandbox, uid).await
    }

    /// `docker run`. Exits with the container's status, and returns only if the client cannot be started.
    async fn run_container(&self, host: &str, mut run: RunArguments) -> Result {
        let (engine, settings) = (self.engine(host)?, &self.settings);
        let name = run
            .values(&["--name"])
            .last()
            .ok_or("the container has no name")?
            .to_owned();
        let sandbox = Sandbox::of(&run, &settings.work_dir);
        if let Some(sandbox) = &sandbox {
            sandbox.mount_volumes(&mut run, &settings.work_dir)?;
        }
        if !run.has_own_dns() {
            settings.dns.iter().rev().for_each(|option| run.add(option));
        }
        if !settings.sees_containers {
            run.add(&proxy_process::label());
        }
        let mut attached;
        if ownership::runs_as_root(&engine, &run).await {
            attached = self.command(host, "run");
            attached.args(run.arguments());
        } else {
            // The task may not need the files.
            if let Err(error) = self
                .create_for_user(host, &engine, &name, &mut run, sandbox.as_ref())
                .await
            {
                eprintln!("warning: failed to give the container's user its files: {error}");
            }
            attached = self.command(host, "start");
            let interactive = run
                .values(&["--interactive"])
                .map(|value| format!("--interactive={value}"));
            attached.args(interactive).args(["--attach", &name]);
        }
        if settings.sees_containers {
            return Err(attached.exec().into());
        }
        exit(
            proxy_process::run(
                attached,
                self.command(host, "run"),
                &engine,
                &name,
                &settings.work_dir,
            )
            .await?,
        )
    }
}
