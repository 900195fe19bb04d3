//! The rules for persistent volumes, and for the apps that have them (`AppValidation.scala`, `AppDefinition.scala`).

use std::collections::{BTreeMap, HashSet};

use super::report::Report;
use crate::app::{ANY_ROLE, App};
use crate::constraint::{Constraint, Operator};
use crate::definition::{DiskKind, PersistentVolume, UnreachableStrategy, Volume, VolumeMode};
use crate::error::{ValidationError, Violation};
use crate::limits::{MAX_CONSTRAINTS, MAX_PERSISTENT_VOLUMES};

/// Mesos names a directory after the id of a volume, which has the app's id, the volume's path, and 38 bytes more.
const MAX_ID_AND_PATH_BYTES: usize = 255 - 38;

pub(super) fn check(app: &App, report: &mut Report<'_>) {
    let mut paths = HashSet::new();
    for (index, volume) in app.volumes().iter().enumerate() {
        let place = format!("/container/volumes({index})");
        let sources = [
            volume.host_path.is_some(),
            volume.persistent.is_some(),
            volume.secret.is_some(),
        ];
        let holds = sources.into_iter().filter(|is_given| *is_given).count() <= 1;
        report.require(
            holds,
            &place,
            "can only have one of hostPath, persistent and secret",
            volume,
        );
        if volume.host_path.is_none() && sources.contains(&true) {
            let holds = paths.insert(&volume.container_path);
            report.require(
                holds,
                format_args!("{place}/containerPath"),
                "must be unique",
                volume,
            );
        }
        if let Some(persistent) = &volume.persistent {
            check_mount(app, volume, &place, report);
            check_disk(persistent, &format!("{place}/persistent"), report);
        }
    }
    if app.is_resident() {
        check_resident(app, report);
    }
}

fn check_mount(app: &App, volume: &Volume, place: &str, report: &mut Report<'_>) {
    let path = &volume.container_path;
    let longest = MAX_ID_AND_PATH_BYTES.saturating_sub(app.task_prefix().len());
    let problem = if path.contains('/') {
        Some("value must not contain \"/\"".to_owned())
    } else if matches!(path.as_str(), "." | "..")
        || path.contains(|it: char| it.is_control() || "#\\".contains(it))
    {
        Some("must be the name of a directory, without # and \\".to_owned())
    } else {
        (path.len() > longest).then(|| {
            format!(
                "has {} bytes, but at most {longest} are allowed in this app",
                path.len()
            )
        })
    };
    report.add(problem, format_args!("{place}/containerPath"), path);
    let is_writable = volume.mode != Some(VolumeMode::Ro);
    report.require(
        is_writable,
        format_args!("{place}/mode"),
        "does not equal RW",
        path,
    );
}

fn check_disk(volume: &PersistentVolume, place: &str, report: &mut Report<'_>) {
    let error = "got 0, expected more than 0";
    report.require(volume.size > 0, format_args!("{place}/size"), error, volume);
    let is_about_path = |constraint: &Constraint| {
        constraint.field == "path" && matches!(constraint.operator, Operator::Like | Operator::Unlike)
    };
    for (holds, error) in [
        (
            volume.max_size.is_none() || volume.kind == DiskKind::Mount,
            "Only mount volumes can have maxSize",
        ),
        (
            volume.max_size.is_none_or(|most| most > volume.size),
            "Max size must be larger than size",
        ),
        (
            volume.constraints.is_empty() || volume.kind != DiskKind::Root,
            "Constraints on root volumes are not supported",
        ),
        (
            volume.constraints.iter().all(is_about_path),
            "constraints of a volume must have the field path, and the operator LIKE or UNLIKE",
        ),
    ] {
        report.require(holds, place, error, volume);
    }
    report.limit(
        &format!("{place}/constraints"),
        volume.constraints.len(),
        MAX_CONSTRAINTS,
    );
}

fn check_resident(app: &App, report: &mut Report<'_>) {
    report.limit(
        "/container/volumes",
        app.persistent_volumes().count(),
        MAX_PERSISTENT_VOLUMES,
    );
    let surplus = app.upgrade_strategy.maximum_over_capacity;
    let error = format_args!("got {surplus:?}, expected 0.0");
    report.require(surplus == 0.0, "/upgradeStrategy/maximumOverCapacity", error, ());
    report.require(
        matches!(app.unreachable_strategy, UnreachableStrategy::Never(_)),
        "/",
        "unreachableStrategy must be disabled for resident tasks",
        &app.unreachable_strategy,
    );
    report.require(
        app.accepted_resource_roles
            .iter()
            .flatten()
            .all(|role| role == ANY_ROLE),
        "/acceptedResourceRoles",
        "A resident app must have `acceptedResourceRoles = [\"*\"]`.",
        &app.accepted_resource_roles,
    );
}

/// Rejects a change after which the reservations of an app would no longer fit it. That includes the return to an earlier version.
pub fn check_resident_update(old: &App, new: &App) -> Result<(), ValidationError> {
    if !old.is_resident() && !new.is_resident() {
        return Ok(());
    }
    let mut found = Vec::new();
    let [before, after] = [old, new].map(|app| app.persistent_volumes().collect::<BTreeMap<_, _>>());
    if before != after {
        found.push(Violation::new(
            "/container/volumes",
            "Persistent volumes can not be changed!",
        ));
    }
    let [ports_before, ports_after] = [old, new].map(|app| {
        let mut ports = app.host_ports();
        ports.sort_unstable();
        ports
    });
    let differs = |before: f64, after: f64| {
        (before * 1000.0)
            .round()
            .total_cmp(&(after * 1000.0).round())
            .is_ne()
    };
    for (path, has_changed) in [
        ("/cpus", differs(old.cpus, new.cpus)),
        ("/mem", differs(old.mem, new.mem)),
        ("/disk", differs(old.disk, new.disk)),
        (super::network::ports_path(new), ports_before != ports_after),
    ] {
        let error = "Services with persistent volumes configured may not change resource requirements. If you need to make this change, \
                     please create a new service.";
        found.extend(has_changed.then(|| Violation::new(path, error)));
    }
    ValidationError::unless_valid(&found)
}
