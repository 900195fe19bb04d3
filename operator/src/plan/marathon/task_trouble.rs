//! Whether a task failed because of the cloud and not because of its app. Then no task can run.

/// What keeps tasks from running, and the remedy, according to the message of the last failure; `None` if the cloud is not the cause.
/// `app_user` is the user in the app's definition.
///
/// The messages are those of Mesos and of Docker's engine (docs/developers/originals.md).
pub fn task_trouble(message: &str, app_user: Option<&str>) -> Option<String> {
    // The first message is from 0.28.1, the second from 1.x.
    let unknown_user = ["Failed to get user information for '", "No such user '"];
    if let Some((_, user)) = unknown_user.iter().find_map(|words| message.split_once(words)) {
        let user = user.split('\'').next().unwrap_or_default();
        return (app_user != Some(user)).then(|| {
            format!(
                "the slaves' image has no user \"{user}\": set marathon.taskUser to a user that exists there, such as root"
            )
        });
    }
    let executor = ["mesos-docker-executor", "mesos-executor"];
    if executor.iter().any(|name| message.contains(name)) && message.contains("No such file or directory") {
        return Some(
            "the slaves' image lacks Mesos' executors: use an image with a complete installation of Mesos"
                .to_owned(),
        );
    }
    if message.to_lowercase().contains("no space left on device") {
        return Some("Docker's disk is full: free some space, or enlarge it".to_owned());
    }
    if message.contains("Failed to get exit status of container") {
        return Some(
            "Mesos does not see the processes of Docker's containers: approve the slaves' update (kubectl mesos update --slaves), or \
             restart Docker if there is none"
                .to_owned(),
        );
    }
    let refusals = ["client version", "find 'ContainerConfig"];
    refusals.iter().any(|refusal| message.contains(refusal)).then(|| {
        "the slaves' Docker client does not work with their Docker: delete the slaves' pods, so that they choose a client again, or set \
         slaves.dockerClient.image"
            .to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::fixtures::assert_says;

    #[test]
    fn only_failures_that_no_app_can_avoid_count() {
        let no_user = "Failed to launch container: Failed to chown: Failed to get user information for '?'";
        for (message, user, words) in [
            (no_user, None, Some("\"?\"")),
            (no_user, Some("?"), None),
            (
                "Failed to create executor directory: Failed to chown '/var/lib/mesos/runs/1' to user '?': No such user '?'",
                None,
                Some("\"?\""),
            ),
            (no_user, Some("root"), Some("marathon.taskUser")),
            (
                "Failed to launch container: Failed to os::execvpe on path '/usr/libexec/mesos/mesos-docker-executor': \
                 No such file or directory",
                None,
                Some("executors"),
            ),
            (
                "Failed to launch container: Failed to 'docker -H unix:///var/run/docker.sock pull app:1': exit status = \
                 exited with status 1 stderr = Error response from daemon: client version 1.23 is too old.",
                None,
                Some("slaves.dockerClient.image"),
            ),
            (
                "Unable to create image: Failed to find 'ContainerConfig.Entrypoint': Intermediate JSON value not an object",
                None,
                Some("slaves.dockerClient.image"),
            ),
            (
                "Docker container run error: Container exited on error: exited with status 1",
                None,
                None,
            ),
            (
                "Failed to launch container: Failed to 'docker pull nothing:1': stderr = manifest unknown",
                None,
                None,
            ),
            (
                "Failed to 'docker pull app:1': stderr = write /var/lib/docker/x: no space left on device",
                None,
                Some("full"),
            ),
            // It may only be restarting.
            (
                "stderr = Cannot connect to the Docker daemon at unix:///x.",
                None,
                None,
            ),
            (
                "Failed to get exit status of container",
                None,
                Some("update --slaves"),
            ),
            ("Command exited with status 127", None, None),
            ("Abnormal executor termination", None, None),
            ("", None, None),
        ] {
            assert_says(task_trouble(message, user).as_deref(), words);
        }
    }
}
