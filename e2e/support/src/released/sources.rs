//! The parts of a contract that are read from the files of a checkout.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use super::{Contract, captures, read};

/// The lines `route`, `alert`, `value` and `target`.
pub fn contract(root: &Path) -> Contract {
    let route = r#"\.route\(\s*"([^"]+)""#;
    let mut lines = Contract::new();
    for (prefix, pattern, text) in [
        (
            "route operator:",
            route,
            code(&root.join("operator/src")).concat(),
        ),
        (
            "route guard:",
            route,
            code(&root.join("sidecars/src/guard")).concat(),
        ),
        (
            "route proxy-agent:",
            route,
            code(&root.join("sidecars/src/proxy_agent")).concat(),
        ),
        (
            "alert",
            r"- alert: (\w+)",
            read(&root.join("charts/mesoscloud/alerts.yaml")),
        ),
        ("target", r"(?m)^([a-z-]+):.*## ", read(&root.join("Makefile"))),
    ] {
        lines.extend(
            captures(pattern, &text)
                .iter()
                .map(|name| format!("{prefix} {name}")),
        );
    }
    let values = read(&root.join("charts/mesoscloud/values.yaml"));
    add_values(&serde_yaml_ng::from_str(&values).unwrap(), "", &mut lines);
    lines
}

fn add_values(value: &Value, path: &str, lines: &mut Contract) {
    match value.as_object().filter(|fields| !fields.is_empty()) {
        Some(fields) => {
            for (name, value) in fields {
                add_values(value, &format!("{path}.{name}"), lines);
            }
        }
        None => lines.extend([format!("value {path}: {value}")]),
    }
}

/// The string literals that have the form of a condition, a reason, or one of our labels and annotations.
pub fn names(root: &Path) -> BTreeSet<String> {
    let code = product(root).concat();
    let names = captures(r#""([A-Z][[:alnum:]]+|mesoscloud\.io/[a-z-]+)""#, &code);
    names.into_iter().map(str::to_owned).collect()
}

/// The values of the string constants, and the reasons of events that are written in place.
pub fn constants(root: &Path) -> BTreeSet<String> {
    let code = product(root).concat();
    let values = captures(r#"(?:&str = |reason: Some\()"([A-Z][a-z][[:alnum:]]+)""#, &code);
    values.into_iter().map(str::to_owned).collect()
}

/// The metric families that the operator and its sidecars register. A running program shows only those that have a value.
pub fn metrics(root: &Path) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for file in product(root) {
        for prefix in captures(r#"with_prefix\("([a-z_]+)""#, &file) {
            for (function, unit) in [
                ("register", ""),
                ("encode_descriptor", ""),
                ("register_seconds", "_seconds"),
            ] {
                let registered = captures(&format!(r#"{function}\([^"()]*"([a-z0-9_]+)""#), &file);
                names.extend(registered.iter().map(|name| format!("{prefix}_{name}{unit}")));
            }
        }
    }
    names
}

fn product(root: &Path) -> Vec<String> {
    let crates = ["cli", "common", "crds", "marathon-api", "operator", "sidecars"].iter();
    crates
        .flat_map(|name| code(&root.join(name).join("src")))
        .collect()
}

/// The Rust files at or below a path, without their tests.
fn code(path: &Path) -> Vec<String> {
    if path
        .file_stem()
        .is_some_and(|name| name == "tests" || name == "fixtures")
    {
        Vec::new()
    } else if path.is_dir() {
        path.read_dir()
            .unwrap()
            .flat_map(|entry| code(&entry.unwrap().path()))
            .collect()
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        vec![
            read(path)
                .split("#[cfg(test)]\nmod tests {")
                .next()
                .unwrap()
                .to_owned(),
        ]
    } else {
        Vec::new()
    }
}
