//! What earlier versions of Marathon, and earlier releases of this one, made of the parts that a definition leaves open. The stored app
//! shows which of these readings it got. It keeps that reading, so that a file that has not changed restarts nothing. A definition that
//! spells a value out always gets that value.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::app::App;
use crate::definition::{PortDefinition, PortMapping, UnreachableStrategy};
use crate::legacy::{is_archive_in_1_1, is_archive_in_1_11, list};
use crate::normalize::{DEFAULT_PORT_NAME, complete_ports};

/// The default of `maxLaunchDelaySeconds` before 1.8.
const MAX_LAUNCH_DELAY_SECONDS: u64 = 3600;
/// The default in the first versions that had the field.
const UNREACHABLE_STRATEGY: UnreachableStrategy = UnreachableStrategy::After {
    inactive_after_seconds: 300,
    expunge_after_seconds: 600,
};

/// Gives a normalized app the readings of `body` that the stored app got. `declared` are the port definitions in `body`.
///
/// What tasks or their clients depend on is always kept. Other earlier defaults last until the tasks are replaced anyway.
pub fn keep_earlier_readings(
    app: &mut App,
    stored: &App,
    body: &Value,
    declared: Option<Vec<PortDefinition>>,
) {
    keep_extraction(app, stored, body);
    let has_declared_ports = declared.is_some();
    let readings = port_readings(app, stored, body, declared).into_iter();
    let mut readings = readings.map(|ports| with_ports(app, ports));
    let with_stored_ports = readings.find(|reading| has_ports_of(reading, stored));
    let mut earlier = match with_stored_ports {
        Some(reading) if has_declared_ports => {
            app.clone_from(&reading);
            reading
        }
        Some(reading) => reading,
        None => app.clone(),
    };
    if body["maxLaunchDelaySeconds"].is_null() && stored.max_launch_delay_seconds == MAX_LAUNCH_DELAY_SECONDS
    {
        earlier.max_launch_delay_seconds = MAX_LAUNCH_DELAY_SECONDS;
    }
    if body["unreachableStrategy"].is_null() && stored.unreachable_strategy == UNREACHABLE_STRATEGY {
        earlier.unreachable_strategy = UNREACHABLE_STRATEGY;
    }
    if earlier != *app && restarts_nothing(&earlier, stored, body) {
        *app = earlier;
    }
}

/// `uris` does not say which files are unpacked, and the versions disagree about some names.
fn keep_extraction(app: &mut App, stored: &App, body: &Value) {
    if list(body, "uris").is_empty() || !list(body, "fetch").is_empty() {
        return;
    }
    let stored: BTreeMap<_, _> = stored.fetch.iter().map(|it| (&it.uri, it.extract)).collect();
    for file in &mut app.fetch {
        if is_archive_in_1_1(&file.uri) != is_archive_in_1_11(&file.uri) {
            file.extract = stored.get(&file.uri).copied().unwrap_or(file.extract);
        }
    }
}

/// The ports that an app may have got if it does not list them where its network needs them.
fn port_readings(
    app: &App,
    stored: &App,
    body: &Value,
    declared: Option<Vec<PortDefinition>>,
) -> Vec<Vec<PortDefinition>> {
    let container = &body["container"];
    // Versions that had the mappings in `docker` made no difference between an empty list and none.
    let has_mappings = !container["portMappings"].is_null()
        || !list(&container["docker"], "portMappings").is_empty()
        || !list(&body["ipAddress"]["discovery"], "ports").is_empty();
    let is_listed = if app.is_on_host_network() {
        declared.is_some()
    } else {
        has_mappings
    };
    let named = PortDefinition {
        name: Some(DEFAULT_PORT_NAME.to_owned()),
        ..PortDefinition::default()
    };
    match declared {
        _ if is_listed => Vec::new(),
        Some(declared) => vec![declared],
        // A partial update has inherited them, with their service ports.
        None if has_ports_of(app, stored) => Vec::new(),
        // PUT once created apps without a port, and the default port had no name in 1.1.
        None => vec![Vec::new(), vec![PortDefinition::default()], vec![named]],
    }
}

/// The app with these ports instead of its own. Before 1.5, an app on a bridge that had no mappings had port definitions.
pub fn with_ports(app: &App, ports: Vec<PortDefinition>) -> App {
    let mut app = app.clone();
    let is_on_host_network = app.is_on_host_network();
    match &mut app.container {
        Some(container) if !is_on_host_network => {
            let mappings = ports.into_iter().map(|port| PortMapping {
                service_port: port.port,
                name: port.name,
                protocol: port.protocol,
                labels: port.labels,
                ..PortMapping::default()
            });
            container.port_mappings = Some(mappings.collect());
        }
        _ => app.port_definitions = Some(ports),
    }
    complete_ports(&mut app);
    app
}

fn has_ports_of(app: &App, stored: &App) -> bool {
    let app = with_assigned_ports(app, stored);
    let mappings = |app: &App| app.container.as_ref().and_then(|it| it.port_mappings.clone());
    app.port_definitions == stored.port_definitions && mappings(&app) == mappings(stored)
}

/// The app with the service ports of the stored one wherever it asks for any.
fn with_assigned_ports(app: &App, stored: &App) -> App {
    let mut app = app.clone();
    for (port, stored) in app.service_ports_mut().zip(stored.service_ports()) {
        if *port == 0 {
            *port = stored;
        }
    }
    app
}

/// Whether an app runs like the stored one, once Marathon has filled in what it assigns.
fn restarts_nothing(app: &App, stored: &App, body: &Value) -> bool {
    let mut app = with_assigned_ports(app, stored);
    app.version_info.clone_from(&stored.version_info);
    if body["role"].is_null() {
        app.role.clone_from(&stored.role);
    }
    app.runs_like(stored)
}
