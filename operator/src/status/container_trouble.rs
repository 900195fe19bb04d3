//! What is wrong with a container.

use k8s_openapi::api::core::v1::{ContainerStateTerminated, ContainerStatus, Node};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::preflight_failure::PreflightFailure;
use mesoscloud_common::cloud::sentence::sentence;
use mesoscloud_common::cloud::{architecture, message, reason};

use super::marathon_exit;
use crate::state::member::HAS_SERVED;

/// Restarts after which a program that keeps exiting needs a person. A few are normal at the start: Mesos and Marathon exit until ZooKeeper
/// serves.
const RESTARTS_OF_A_START: i32 = 5;

/// Only a failure proves it, because a node may emulate another architecture.
pub fn wrong_architecture(container: &ContainerStatus, node: Option<&Node>) -> Option<Finding> {
    let state = container.state.as_ref().filter(|state| state.running.is_none())?;
    let last = container
        .last_state
        .as_ref()
        .and_then(|state| state.terminated.as_ref());
    let exit = state
        .terminated
        .as_ref()
        .or(last)
        .and_then(|end| end.message.as_deref());
    let waiting = state
        .waiting
        .as_ref()
        .and_then(|waiting| waiting.message.as_deref());
    exit.into_iter()
        .chain(waiting)
        .find(|message| architecture::is_mismatch_error(message))?;
    let of_node = node.and_then(|node| node.labels().get(architecture::LABEL));
    let of_node = of_node.map(|it| format!(" ({it})")).unwrap_or_default();
    let what = format!(
        "image {} is not for the architecture of its node{of_node}. Remedy: {}",
        container.image,
        architecture::REMEDY
    );
    Some(Finding::new(reason::WRONG_ARCHITECTURE, what))
}

/// What is wrong with a container at `now`, if anything.
pub fn container_trouble(container: &ContainerStatus, now: Timestamp) -> Option<Finding> {
    let image = &container.image;
    let waiting = container.state.as_ref().and_then(|s| s.waiting.as_ref());
    let why = &sentence(waiting.and_then(|w| w.message.as_deref()).unwrap_or_default());
    match waiting.and_then(|w| w.reason.as_deref()) {
        Some(
            "ErrImagePull"
            | "ImagePullBackOff"
            | "InvalidImageName"
            | "ErrImageNeverPull"
            | "ImageInspectError"
            | "SignatureValidationFailed"
            | "RegistryUnavailable",
        ) => {
            let what = format!("image {image} cannot be pulled: {why} {}", image_remedy(why));
            return Some(Finding::new(reason::IMAGE_PULL_FAILED, what));
        }
        Some("CreateContainerConfigError" | "CreateContainerError" | "RunContainerError") => {
            return Some(cannot_start(container, why));
        }
        _ => {}
    }
    let running = container.state.as_ref().and_then(|s| s.running.as_ref());
    let since = running.and_then(|running| running.started_at.as_ref());
    let has_served = since.is_some_and(|since| now.duration_since(since.0) >= HAS_SERVED);
    // One that needs minutes to start may end in the same way again.
    if has_served && container.started != Some(false) {
        return None;
    }
    let mut states = [&container.state, &container.last_state].into_iter().flatten();
    let end = states.find_map(|state| state.terminated.as_ref())?;
    (end.exit_code != 0 && !container.ready).then(|| exit_trouble(container, end))
}

fn cannot_start(container: &ContainerStatus, why: &str) -> Finding {
    let what = format!(
        "container {} cannot be created: {why} Correct env, podOverrides or what they refer to.",
        container.name
    );
    Finding::new(reason::CONTAINER_CONFIG_FAILED, what)
}

/// Registries still have images of early 2016 with a manifest format that current runtimes refuse.
fn image_remedy(why: &str) -> &'static str {
    if why.contains("manifest.v1") || why.contains("schema 1") {
        "Its manifest has schema 1, which this node no longer reads: copy it to your own registry with \
         `skopeo copy --format v2s2 docker://OLD docker://NEW`, and use the copy."
    } else {
        "Correct the image, or set imagePullSecrets."
    }
}

/// Of all programs, only ZooKeeper and the masters have volumes of their own.
fn space_remedy(container: &str) -> &'static str {
    let mut with_volumes = [Component::ZooKeeper, Component::Master].into_iter();
    if with_volumes.any(|component| component.container() == container) {
        "Enlarge storage.size, or free some space."
    } else {
        "Free some space on its node."
    }
}

fn exit_trouble(container: &ContainerStatus, end: &ContainerStateTerminated) -> Finding {
    let log = end.message.as_deref().unwrap_or_default().trim();
    // The status after a `RunContainerError` until containerd's next attempt.
    if end.reason.as_deref() == Some("StartError") {
        return cannot_start(container, &sentence(log));
    }
    if let Ok(report) = message::read::<PreflightFailure>(log.as_bytes()) {
        let reason = reason::preflight(&report.reason);
        let what = format!("{} Remedy: {}", sentence(&report.message), report.remedy);
        return Finding {
            // The operator adds a Docker client on its own.
            needs_person: reason != reason::DOCKER_CLIENT_NEEDED,
            ..Finding::new(reason, what)
        };
    }
    let name = &container.name;
    if let Some(line) = log.lines().find(|line| mentions_disk(line)) {
        let line = sentence(line);
        let what = format!(
            "container {name} has no space left on its disk: {line} {}",
            space_remedy(name)
        );
        return Finding::new(reason::DISK_FULL, what);
    }
    // A full disk leaves an empty transaction log, with which ZooKeeper 3.4 never starts again (ZOOKEEPER-1621).
    if log.contains("java.io.EOFException") && log.contains("FileTxnLog") {
        let what = format!(
            "in container {name}, the newest transaction log is truncated, which happens when the disk is full. Enlarge \
             storage.size, or free some space; then delete the empty log.* in the directory version-2 of the volume."
        );
        return Finding::new(reason::DISK_FULL, what);
    }
    let mut lines = log.lines();
    if let Some(line) = lines.find(|line| line.contains("error while loading shared libraries")) {
        let line = sentence(line);
        let what = format!("container {name} lacks a library: {line} Use an image that has it.");
        return Finding::new(reason::MISSING_LIBRARY, what);
    }
    if *name == Component::Marathon.container()
        && let Some(what) = marathon_exit::explain(end.exit_code, log)
    {
        return Finding::new(reason::MARATHON_CANNOT_START, what);
    }
    let error = telling_line(log).unwrap_or("its log is empty");
    let (code, restarts) = (end.exit_code, container.restart_count);
    let meaning = marathon_exit::meaning(code).filter(|_| *name == Component::Marathon.container());
    let meaning = meaning.map_or_else(String::new, |meaning| format!(" ({meaning})"));
    let what = format!(
        "container {name} terminated with exit code {code}{meaning} after {restarts} restarts: {error}"
    );
    Finding {
        needs_person: restarts >= RESTARTS_OF_A_START,
        ..Finding::new(reason::CRASH_LOOP, what)
    }
}

/// The line that best says why a program ended: the last error, because the lines after it only tell how the program ended.
fn telling_line(log: &str) -> Option<&str> {
    let is_error = |line: &&str| {
        // A place in the code, below the exception of a Java program.
        let is_place = line.trim_start().starts_with("at ");
        // A fatal error as Mesos logs it: F0501 10:00:00.
        let is_fatal = line
            .strip_prefix('F')
            .is_some_and(|rest| rest.len() > 4 && rest.bytes().take(4).all(|byte| byte.is_ascii_digit()));
        !is_place && (is_fatal || line.contains("ERROR") || line.contains("Exception: "))
    };
    // HAProxy's first alert says what is wrong, its last line only that something is.
    let alert = log.lines().find(|line| line.starts_with("[ALERT]"));
    alert
        .or_else(|| log.lines().rfind(is_error))
        .or_else(|| log.lines().next_back())
}

/// Whether this message of a program or of Kubernetes is about a full disk.
pub fn mentions_disk(text: &str) -> bool {
    let signs = [
        "No space left on device",
        // The message of Go programs.
        "no space left on device",
        "ephemeral-storage",
        "ephemeral local storage",
        "DiskPressure",
    ];
    signs.iter().any(|sign| text.contains(sign))
}
