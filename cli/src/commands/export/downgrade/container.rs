//! Networks, volumes and downloads that Marathon 1.1 does not support.

use serde_json::{Value, json};

use crate::marathon::definition::port_variable;
use crate::output::json::{is_empty, items};

/// Gives an app with an address of its own ports of its node instead.
pub fn restrict_network(app: &mut Value, remarks: &mut Vec<String>) {
    if app["container"]["docker"].is_object() {
        // Marathon 1.1 accepts an image only with this type.
        if app["container"]["type"] == "MESOS" {
            remarks.push("it now runs in Docker instead of the Mesos containerizer, because Marathon 1.1 can only start images with \
                 Docker".to_owned());
        }
        app["container"]["type"] = json!("DOCKER");
        if app["container"]["docker"]["network"] == "USER" {
            leave_network(app, remarks);
        }
    }
    name_ports(app, remarks);
}

fn leave_network(app: &mut Value, remarks: &mut Vec<String>) {
    let address = app["ipAddress"].take();
    let mut mappings = items(&app["container"]["docker"]["portMappings"])
        .cloned()
        .collect::<Vec<_>>();
    if mappings.is_empty() {
        let ports = items(&address["discovery"]["ports"]).filter(|port| port.is_object());
        mappings.extend(ports.map(|port| {
            let mut mapping = port.clone();
            mapping["containerPort"] = mapping["number"].take();
            mapping
        }));
    }
    let is_known = !mappings.is_empty();
    // A check that names a port of the container needs a mapping for it.
    for check in app["healthChecks"].as_array_mut().into_iter().flatten() {
        let Some(port) = check.get("port").and_then(Value::as_u64) else {
            continue;
        };
        let index = mappings
            .iter()
            .position(|mapping| mapping["containerPort"] == port);
        check["portIndex"] = json!(index.unwrap_or(mappings.len()));
        check["port"].take();
        if index.is_none() {
            mappings.push(json!({"containerPort": port}));
        }
    }
    let now = match (is_known, mappings.is_empty()) {
        (true, _) => "clients now reach it through ports on its node",
        (_, false) => {
            "only the port of its health check is now mapped to a port on its node: add the others to portMappings"
        }
        _ => "it is unreachable until you add its ports to portMappings",
    };
    remarks.push(format!(
        "it was in the network {}, which Marathon 1.1 does not support: {now}",
        address["networkName"].as_str().unwrap_or("of its slave")
    ));
    let docker = &mut app["container"]["docker"];
    docker["network"] = json!("BRIDGE");
    docker["portMappings"] = json!(mappings);
}

/// Since 1.3, Marathon has set a variable for every port with a name.
fn name_ports(app: &Value, remarks: &mut Vec<String>) {
    let mappings = &app["container"]["docker"]["portMappings"];
    let ports = if is_empty(mappings) {
        &app["portDefinitions"]
    } else {
        mappings
    };
    let named = items(ports).enumerate().filter_map(|(index, port)| {
        // Newer versions call an unnamed port this.
        let name = port["name"].as_str().filter(|name| *name != "default")?;
        Some((port_variable(name), format!("PORT{index}")))
    });
    let (names, numbers): (Vec<_>, Vec<_>) = named.unzip();
    if !names.is_empty() {
        remarks.push(format!(
            "Marathon 1.1 does not set {}: use {}",
            names.join(" and "),
            numbers.join(" and ")
        ));
    }
}

/// Completes what volumes need in Marathon 1.1.
pub fn restrict_volumes(app: &mut Value, remarks: &mut Vec<String>) {
    let volumes = app
        .pointer_mut("/container/volumes")
        .and_then(Value::as_array_mut);
    let mut is_resident = false;
    for volume in volumes.into_iter().flatten() {
        is_resident |= !volume["persistent"].is_null();
        let Some(disk) = volume.get_mut("external").filter(|disk| disk.is_object()) else {
            continue;
        };
        let size = disk["size"].take();
        let size = size
            .as_u64()
            .map(|size| format!(" with {size} GiB"))
            .unwrap_or_default();
        let driver = disk["options"]["dvdi/driver"]
            .as_str()
            .unwrap_or("its provider")
            .to_owned();
        remarks.push(format!(
            "the volume {} needs the original Marathon with MARATHON_ENABLE_FEATURES=external_volumes, the driver of {driver} on the slaves, \
             and a disk{size}, which Marathon 1.1 does not create",
            disk["name"].as_str().unwrap_or_default()
        ));
    }
    if is_resident && app["residency"].is_null() {
        app["residency"] = json!({"taskLostBehavior": "WAIT_FOREVER"});
        if app["upgradeStrategy"].is_null() {
            app["upgradeStrategy"] = json!({"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0});
        }
        remarks.push("its volumes need the original Marathon, and start out empty: copy the data".to_owned());
    }
}

/// Removes new names of fetched files.
pub fn restrict_downloads(app: &mut Value, remarks: &mut Vec<String>) {
    for file in app["fetch"].as_array_mut().into_iter().flatten() {
        let Some(name) = file.get_mut("destPath").map(Value::take) else {
            continue;
        };
        let uri = file["uri"].as_str().unwrap_or_default();
        let path = uri.split(['?', '#']).next().unwrap_or_default();
        let real = path.rsplit('/').next().unwrap_or_default();
        if let Some(name) = name.as_str().filter(|name| *name != real) {
            remarks.push(format!(
                "Marathon 1.1 does not rename fetched files (destPath): {name} will be named {real}"
            ));
        }
    }
}
