//! The normal form of an app: with the defaults that depend on other fields, and without duplicates and fields that have no effect
//! (`AppNormalization.scala`).

use std::collections::HashSet;
use std::hash::Hash;

use crate::app::App;
use crate::constraint::Constraint;
use crate::definition::{
    CheckProtocol, Container, ContainerKind, HealthCheck, Limit, Network, NetworkMode, PortDefinition,
    PortMapping, Residency,
};
use crate::id;

/// The name of the port that an app has if it declares none.
pub const DEFAULT_PORT_NAME: &str = "default";

/// Brings an app into its normal form.
pub fn normalize(app: &mut App) {
    complete_ports(app);
    for dependency in &mut app.dependencies {
        *dependency = id::resolve("/", dependency);
    }
    app.health_checks.iter_mut().for_each(normalize_check);
    if let Some(container) = &mut app.container
        && let Some(docker) = &mut container.docker
    {
        docker.privileged &= container.kind == ContainerKind::Docker;
    }
    for volume in app
        .container
        .iter_mut()
        .flat_map(|container| &mut container.volumes)
    {
        volume.mode = volume.mode.filter(|_| volume.secret.is_none());
    }
    app.residency = app.is_resident().then(Residency::default);
    app.constraints.iter_mut().for_each(Constraint::drop_empty_value);
    // These are sets in the original.
    deduplicate(&mut app.constraints);
    deduplicate(&mut app.dependencies);
    deduplicate(&mut app.health_checks);
    app.accepted_resource_roles.iter_mut().for_each(deduplicate);
    for check in &mut app.readiness_checks {
        deduplicate(&mut check.http_status_codes_for_ready);
    }
}

/// Gives a normalized app the fields of the stored one wherever both mean the same. Any difference would restart the tasks, and an app
/// that an earlier release stored need not be in today's normal form.
pub fn keep_stored_form(app: &mut App, stored: &App) {
    let mut normal = stored.clone();
    normalize(&mut normal);
    for (number, stored) in numbers(app).zip(numbers(&mut normal)) {
        // The JSON parser can be off in the last digit of a number such as 0.30000000000000004, each time that it reads it.
        if (*number - *stored).abs() <= stored.abs() * 1e-12 {
            *number = *stored;
        }
    }
    if is_same_set(&app.constraints, &normal.constraints) {
        app.constraints.clone_from(&stored.constraints);
    }
    if is_same_set(&app.dependencies, &normal.dependencies) {
        app.dependencies.clone_from(&stored.dependencies);
    }
    if is_same_set(&with_port_indexes(app), &with_port_indexes(&normal)) {
        app.health_checks.clone_from(&stored.health_checks);
    }
    if app.readiness_checks == normal.readiness_checks {
        app.readiness_checks.clone_from(&stored.readiness_checks);
    }
    if let (Some(roles), Some(normal)) = (&app.accepted_resource_roles, &normal.accepted_resource_roles)
        && is_same_set(roles, normal)
    {
        app.accepted_resource_roles
            .clone_from(&stored.accepted_resource_roles);
    }
    if (app.container_kind(), app.docker()) == (normal.container_kind(), normal.docker())
        && let Some(container) = &mut app.container
    {
        container.docker = stored.docker().cloned();
    }
}

/// The fields of an app that can have a fraction.
fn numbers(app: &mut App) -> impl Iterator<Item = &mut f64> {
    let limits = app
        .resource_limits
        .iter_mut()
        .flat_map(|limits| [&mut limits.cpus, &mut limits.mem]);
    let limits = limits.filter_map(|limit| match limit {
        Some(Limit::Amount(amount)) => Some(amount),
        _ => None,
    });
    let always = [
        &mut app.cpus,
        &mut app.mem,
        &mut app.disk,
        &mut app.backoff_factor,
        &mut app.upgrade_strategy.maximum_over_capacity,
        &mut app.upgrade_strategy.minimum_health_capacity,
    ];
    always.into_iter().chain(limits)
}

/// Makes explicit that a check without a port is one of the first port.
pub fn add_port_index(check: &mut HealthCheck) {
    if check.protocol != CheckProtocol::Command && check.port.is_none() {
        check.port_index.get_or_insert(0);
    }
}

fn with_port_indexes(app: &App) -> Vec<HealthCheck> {
    let mut checks = app.health_checks.to_vec();
    checks.iter_mut().for_each(add_port_index);
    checks
}

/// Leaves a check only the fields that its protocol uses (`HealthCheckConversion.scala`).
fn normalize_check(check: &mut HealthCheck) {
    let is_marathon_http = check.is_http() && check.is_made_by_marathon();
    check.ignore_http1xx = is_marathon_http.then_some(check.ignore_http1xx == Some(true));
    if !check.is_http() {
        check.path = None;
    }
    if check.protocol == CheckProtocol::Command {
        (check.port, check.port_index) = (None, None);
    }
    if check.is_made_by_marathon() {
        check.delay_seconds = HealthCheck::default().delay_seconds;
    }
}

/// Gives an app its default network, and either port definitions or port mappings.
pub fn complete_ports(app: &mut App) {
    if app.networks.is_empty() {
        app.networks.push(Network {
            mode: NetworkMode::Host,
            ..Network::default()
        });
    }
    let name = || Some(DEFAULT_PORT_NAME.to_owned());
    if app.is_on_host_network() {
        if let Some(container) = &mut app.container {
            container.port_mappings = None;
        }
        app.port_definitions.get_or_insert_with(|| {
            vec![PortDefinition {
                name: name(),
                ..PortDefinition::default()
            }]
        });
        return;
    }
    app.require_ports = false;
    let container = app.container.get_or_insert_with(|| Container {
        kind: ContainerKind::Mesos,
        ..Container::default()
    });
    let mappings = container.port_mappings.get_or_insert_with(|| {
        vec![PortMapping {
            name: name(),
            ..PortMapping::default()
        }]
    });
    // In earlier versions, `ports` said how many there are.
    let defined = app
        .port_definitions
        .take()
        .map_or(0, |definitions| definitions.len());
    mappings.resize_with(mappings.len().max(defined), PortMapping::default);
    if app
        .networks
        .iter()
        .any(|network| network.mode == NetworkMode::Bridge)
    {
        for mapping in mappings {
            mapping.host_port.get_or_insert(0);
        }
    }
}

/// Keeps the first of equal items.
fn deduplicate<T: Clone + Eq + Hash>(items: &mut Vec<T>) {
    let mut seen = HashSet::new();
    items.retain(|item| seen.insert(item.clone()));
}

fn is_same_set<T: Eq + Hash>(left: &[T], right: &[T]) -> bool {
    left.iter().collect::<HashSet<_>>() == right.iter().collect()
}
