//! The rules for an app's ids, program, resources and scheduling.

use super::report::Report;
use crate::app::App;
use crate::definition::{ContainerKind, Limit, UnreachableStrategy};
use crate::id;
use crate::limits::{MAX_CONSTRAINTS, MIN_AMOUNT};

/// The label of an app that must never have two tasks, not even during an upgrade.
const SINGLE_INSTANCE: &str = "MARATHON_SINGLE_INSTANCE_APP";

pub(super) fn check(app: &App, report: &mut Report<'_>) {
    report.add(id::problem(&app.id), "/id", &app.id);
    for (index, dependency) in app.dependencies.iter().enumerate() {
        report.add(
            id::problem(dependency),
            format_args!("/dependencies({index})"),
            dependency,
        );
    }
    check_program(app, report);
    check_container(app, report);
    check_resources(app, report);
    check_scheduling(app, report);
    check_labels(app, report);
}

fn check_program(app: &App, report: &mut Report<'_>) {
    let has_one_program = match (&app.cmd, app.args.as_slice()) {
        (None, []) => app.docker().is_some(),
        (cmd, args) => cmd.is_none() || args.is_empty(),
    };
    let error = "AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'.";
    report.require(has_one_program, "/", error, (&app.cmd, &app.args));
    report.require(
        !app.env.contains_key(""),
        "/env",
        "must not have an empty name",
        (),
    );
    for (index, file) in app.fetch.iter().enumerate() {
        let path = format_args!("/fetch({index})/uri");
        report.require(is_uri(&file.uri), path, "URI has invalid syntax.", &file.uri);
    }
}

/// Whether `java.net.URI` accepts the text. Unlike a URL parser, it allows relative references and escapes nothing by itself.
fn is_uri(text: &str) -> bool {
    let is_illegal = |it: char| it.is_whitespace() || it.is_control() || "\"<>\\^`{|}".contains(it);
    let is_escape = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    let is_scheme = |scheme: &str| {
        scheme.starts_with(|it: char| it.is_ascii_alphabetic())
            && scheme
                .chars()
                .all(|it| it.is_ascii_alphanumeric() || "+-.".contains(it))
    };
    let has_valid_start = match text.split_once(':') {
        Some((scheme, rest)) if !scheme.contains(['/', '?', '#']) => {
            is_scheme(scheme) && !matches!(rest, "" | "//")
        }
        _ => true,
    };
    has_valid_start
        && !text.contains(is_illegal)
        && text.split('%').skip(1).all(is_escape)
        && text.matches('#').count() <= 1
}

fn check_container(app: &App, report: &mut Report<'_>) {
    match app.container_kind() {
        Some(ContainerKind::Docker) => {
            report.require(app.docker().is_some(), "/container/docker", "not defined", ());
            let error = "the Docker containerizer ignores tty; use the Docker parameter tty instead";
            report.require(app.tty != Some(true), "/tty", error, ());
        }
        Some(ContainerKind::Mesos) => {
            let parameters = app.docker().map(|docker| &docker.parameters);
            let holds = parameters.is_none_or(Vec::is_empty);
            report.require(holds, "/container/docker/parameters", "must be empty", parameters);
        }
        None => {}
    }
}

fn check_resources(app: &App, report: &mut Report<'_>) {
    let limits = app.resource_limits.unwrap_or_default();
    for (name, amount, limit) in [
        ("cpus", app.cpus, limits.cpus),
        ("mem", app.mem, limits.mem),
        ("disk", app.disk, None),
    ] {
        let error = format_args!("must be 0 or at least {MIN_AMOUNT}, which is the smallest amount in Mesos");
        report.require(
            amount == 0.0 || amount >= MIN_AMOUNT,
            format_args!("/{name}"),
            error,
            (name, amount),
        );
        if let Some(Limit::Amount(limit)) = limit {
            let error = format_args!(
                "resource limit must be greater than or equal to requested resource ({amount:?})"
            );
            report.require(
                limit >= amount,
                format_args!("/resourceLimits/{name}"),
                error,
                (name, limit),
            );
        }
    }
    let holds = app
        .accepted_resource_roles
        .as_ref()
        .is_none_or(|roles| !roles.is_empty());
    report.require(holds, "/acceptedResourceRoles", "must not be empty", ());
}

fn check_scheduling(app: &App, report: &mut Report<'_>) {
    report.limit("/constraints", app.constraints.len(), MAX_CONSTRAINTS);
    if let UnreachableStrategy::After {
        inactive_after_seconds,
        expunge_after_seconds,
    } = app.unreachable_strategy
    {
        report.require(
            inactive_after_seconds <= expunge_after_seconds,
            "/unreachableStrategy/inactiveAfterSeconds",
            "must not be greater than expungeAfterSeconds",
            &app.unreachable_strategy,
        );
    }
}

pub(super) fn is_single_instance(app: &App) -> bool {
    app.labels
        .get(SINGLE_INSTANCE)
        .is_some_and(|value| value == "true")
}

/// Whether a stored app is from a release in which the label had no meaning, so that it can be scaled as before.
pub(super) fn ignores_single_instance_label(app: &App) -> bool {
    let strategy = &app.upgrade_strategy;
    is_single_instance(app)
        && (app.instances > 1
            || strategy.maximum_over_capacity > 0.0
            || strategy.minimum_health_capacity > 0.0)
}

fn check_labels(app: &App, report: &mut Report<'_>) {
    let label = |name: &str| app.labels.get(name).map_or("", String::as_str);
    if is_single_instance(app) {
        for (field, value) in [
            ("maximumOverCapacity", app.upgrade_strategy.maximum_over_capacity),
            (
                "minimumHealthCapacity",
                app.upgrade_strategy.minimum_health_capacity,
            ),
        ] {
            let error =
                format_args!("got {value:?}, expected 0.0 for an app with the label {SINGLE_INSTANCE}");
            report.require(
                value == 0.0,
                format_args!("/upgradeStrategy/{field}"),
                error,
                field,
            );
        }
    }
    let migration = [
        "DCOS_MIGRATION_API_VERSION",
        "DCOS_PACKAGE_FRAMEWORK_NAME",
        "DCOS_MIGRATION_API_PATH",
    ]
    .map(label);
    report.require(
        migration[0].is_empty() || (migration[0] == "v1" && !migration.contains(&"")),
        "/",
        "DCOS_PACKAGE_FRAMEWORK_NAME and DCOS_MIGRATION_API_PATH must be defined when using DCOS_MIGRATION_API_VERSION",
        migration,
    );
}
