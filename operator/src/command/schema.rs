//! Checks a cloud against the schema of its definition, as the API server does. The types need no check, because the cloud has been
//! parsed.

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    JSONSchemaProps, JSONSchemaPropsOrArray, JSONSchemaPropsOrBool,
};
use mesoscloud_crds::{MesosCloud, definition};
use regex::Regex;
use serde_json::Value;

/// What the API server would refuse, apart from violations of the CEL rules in the definition.
pub fn violations(cloud: &MesosCloud) -> Vec<String> {
    // The API's own types always are JSON.
    let cloud = serde_json::to_value(cloud).unwrap_or_default();
    let mut found = Vec::new();
    for version in definition().spec.versions {
        if let Some(schema) = version.schema.and_then(|schema| schema.open_api_v3_schema) {
            check(&schema, &cloud, "", &mut found);
        }
    }
    found
}

fn check(schema: &JSONSchemaProps, value: &Value, path: &str, found: &mut Vec<String>) {
    match value {
        Value::Number(number) => {
            let number = number.as_f64().unwrap_or_default();
            if let Some(least) = schema.minimum.filter(|least| number < *least) {
                found.push(format!("{path}: {number} is less than {least}"));
            }
            if let Some(most) = schema.maximum.filter(|most| number > *most) {
                found.push(format!("{path}: {number} is more than {most}"));
            }
        }
        Value::String(text) => {
            let limits = (schema.min_length, schema.max_length);
            found.extend(wrong_size(path, "character", text.chars().count(), limits));
            let is_violated =
                |pattern: &&String| Regex::new(pattern).is_ok_and(|regex| !regex.is_match(text));
            let pattern = schema.pattern.as_ref().filter(is_violated);
            found.extend(pattern.map(|pattern| format!("{path} must match {pattern}")));
        }
        Value::Array(items) => {
            let limits = (schema.min_items, schema.max_items);
            found.extend(wrong_size(path, "item", items.len(), limits));
            for (n, item) in items.iter().enumerate() {
                let path = format!("{path}[{n}]");
                let is_duplicate = |keys: &&Vec<String>| {
                    let mut others = items[..n].iter();
                    others.any(|other| keys.iter().all(|key| other[key] == item[key]))
                };
                let keys = schema.x_kubernetes_list_map_keys.as_ref().filter(is_duplicate);
                let keys = keys.map(|keys| keys.join(" and "));
                found.extend(keys.map(|keys| format!("{path}: another item has the same {keys}")));
                if let Some(JSONSchemaPropsOrArray::Schema(schema)) = &schema.items {
                    check(schema, item, &path, found);
                }
            }
        }
        Value::Object(fields) => {
            let limits = (schema.min_properties, schema.max_properties);
            found.extend(wrong_size(path, "field", fields.len(), limits));
            for (name, field) in fields {
                let known = schema.properties.as_ref().and_then(|known| known.get(name));
                let schema = match &schema.additional_properties {
                    Some(JSONSchemaPropsOrBool::Schema(any)) => known.or(Some(any)),
                    _ => known,
                };
                if let Some(schema) = schema {
                    let path = format!("{path}.{name}");
                    check(schema, field, path.trim_start_matches('.'), found);
                }
            }
        }
        Value::Null | Value::Bool(_) => {}
    }
}

/// What is wrong with the number of characters, items or fields, according to the minimum and the maximum.
fn wrong_size(path: &str, what: &str, size: usize, limits: (Option<i64>, Option<i64>)) -> Option<String> {
    let size = i64::try_from(size).unwrap_or(i64::MAX);
    match limits {
        (Some(least), _) if size < least => Some(format!("{path} has fewer than {least} {what}")),
        (_, Some(most)) if size > most => Some(format!("{path} has more than {most} {what}s")),
        _ => None,
    }
}
