//! The output of a task, read from its sandbox in the slave's pod.

use anyhow::{Context as _, Error, Result, bail, ensure};
use clap::Args;
use futures::StreamExt as _;
use futures::stream::iter;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::ListParams;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_marathon_api::responses::app::AppState;
use mesoscloud_marathon_api::responses::envelopes::One;
use reqwest::Method;
use serde_json::from_value;
use tokio::io::{stderr, stdout};

use crate::cluster::cloud::Cloud;
use crate::marathon::apps;
use crate::output::text::escaped;

/// Slaves that are searched at the same time.
const CONCURRENCY: usize = 16;
/// Prints the path of a file (`$1`) in the sandbox of a task (`$0`), or nothing. Mesos defines the folders.
const FIND: &str =
    r#"ls "$MESOS_WORK_DIR"/slaves/*/frameworks/*/executors/"$0"/runs/*/"$1" 2>/dev/null | head -n 1"#;

/// Prints a file (`$0`), after the part that the slave's guard has rotated out of it.
const PRINT: &str = r#"cat "$0.1" 2>/dev/null; cat "$0""#;
/// Prints a file (`$0`) with its rotated part, and then what is added to it, until the standard input closes.
const FOLLOW: &str = r#"cat "$0.1" 2>/dev/null; tail -fc+1 "$0" & cat >/dev/null; kill $!"#;

/// Options of `logs`.
#[derive(Debug, Args)]
pub struct Logs {
    /// Id of the app, such as /shop/web.
    #[arg(value_parser = apps::id)]
    app: String,
    /// Keeps printing new output.
    #[arg(short, long)]
    follow: bool,
    /// Prints stdout and stderr of the last task that failed, even if another task is running.
    #[arg(short, long)]
    previous: bool,
    /// Prints stderr instead of stdout.
    #[arg(long)]
    stderr: bool,
}

impl Logs {
    /// Prints the output.
    pub async fn run(&self, cloud: &Cloud) -> Result<()> {
        let id = &self.app;
        ensure!(
            cloud.object.spec.external.is_none(),
            "the slaves of an external cluster are not pods: `kubectl mesos ui` links to Mesos' web UI, which shows the output of tasks"
        );
        let app = cloud
            .request_marathon(Method::GET, &format!("/v2/apps/{id}"))
            .await
            .with_context(|| format!("app /{id}"))?;
        let One { app } = from_value(app).context("Marathon's response cannot be read")?;
        let task = if self.previous {
            failed_task(&app).with_context(|| format!("no task of app /{id} has failed"))?
        } else {
            newest_task(&app).with_context(|| format!("app /{id} has not had a task yet"))?
        };
        let file = if self.stderr { "stderr" } else { "stdout" };
        let selected = ListParams::default().labels(&cloud.selector(Component::Slave));
        let slaves = cloud.api::<Pod>().list(&selected).await?;
        let searches = slaves.iter().map(|slave| async {
            let find = ["sh", "-c", FIND, task, file];
            let path = cloud
                .run_in(&slave.name_any(), Component::Slave.container(), &find)
                .await?;
            Ok::<_, Error>((slave.name_any(), path.trim_end().to_owned()))
        });
        let searches = iter(searches.collect::<Vec<_>>()).buffer_unordered(CONCURRENCY);
        let answers: Vec<_> = searches.collect().await;
        let mut found = answers.iter().flatten().filter(|(_, path)| !path.is_empty());
        let Some((slave, path)) = found.next() else {
            // A slave that could not be searched may have the sandbox.
            answers.into_iter().collect::<Result<Vec<_>>>()?;
            bail!("no slave has the sandbox of task {task} any more");
        };
        eprintln!("task {} on {slave}", escaped(task));
        if self.follow {
            let follow = ["sh", "-c", FOLLOW, path];
            return cloud
                .copy_output(slave, Component::Slave.container(), &follow, &mut stdout())
                .await;
        }
        let print = ["sh", "-c", PRINT, path];
        cloud
            .copy_output(slave, Component::Slave.container(), &print, &mut stdout())
            .await?;
        // Most programs write there why they fail.
        match path.strip_suffix("stdout") {
            Some(folder) if self.previous => {
                let print = ["sh", "-c", PRINT, &format!("{folder}stderr")];
                cloud
                    .copy_output(slave, Component::Slave.container(), &print, &mut stderr())
                    .await
            }
            _ => Ok(()),
        }
    }
}

/// Id of the task that started last; if none is running, of the last one that failed; otherwise of one that is about to start.
fn newest_task(app: &AppState) -> Option<&str> {
    let running = app.tasks.iter().filter(|task| task.started_at.is_some());
    let newest = running.max_by_key(|task| &task.started_at);
    let [newest, first] = [newest, app.tasks.first()].map(|task| Some(task?.id.as_str()));
    newest.or(failed_task(app)).or(first)
}

/// Id of the task that failed last.
fn failed_task(app: &AppState) -> Option<&str> {
    Some(&app.last_task_failure.as_ref()?.task_id)
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::process::{Command, Stdio};

    use serde_json::json;

    use super::*;

    #[test]
    fn no_program_is_left_when_the_connection_ends() {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(b"one\n").unwrap();
        let mut follow = Command::new("sh");
        follow.args(["-c", FOLLOW]).arg(file.path());
        let mut follow = follow
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut output = follow.stdout.take().unwrap();
        let mut read = [0; 4];
        output.read_exact(&mut read).unwrap();
        file.write_all(b"two\n").unwrap();
        output.read_exact(&mut read).unwrap();
        assert_eq!(&read, b"two\n");
        drop(follow.stdin.take());
        follow.wait().unwrap();
        // The output ends with the last program that could write to it.
        assert_eq!(output.read(&mut read).unwrap(), 0);
    }

    #[test]
    fn the_newest_task_is_shown_or_the_last_that_failed() {
        let running = json!([
            {"id": "shop.3", "startedAt": "2016-05-01T10:00:01.000Z"},
            {"id": "shop.2", "startedAt": "2016-05-01T10:00:00.000Z"},
            {"id": "shop.4", "startedAt": null},
        ]);
        let coming = json!([{"id": "shop.4", "startedAt": null}]);
        let (failure, none) = (json!({"taskId": "shop.1"}), json!(null));
        for (tasks, failure, expected) in [
            (&running, &failure, Some("shop.3")),
            (&coming, &failure, Some("shop.1")),
            (&coming, &none, Some("shop.4")),
            (&json!([]), &none, None),
        ] {
            let app = json!({"tasks": tasks, "lastTaskFailure": failure});
            assert_eq!(newest_task(&from_value(app).unwrap()), expected);
        }
    }
}
