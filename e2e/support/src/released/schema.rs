//! The fields and printer columns of the custom resources.

use serde_json::Value;

use super::Contract;

/// Fields whose content Kubernetes defines.
const OF_KUBERNETES: [&str; 8] = [
    "affinity",
    "conditions",
    "configFrom",
    "env",
    "from",
    "imagePullSecrets",
    "resources",
    "tolerations",
];

/// The lines `field` and `column` of a CustomResourceDefinition.
pub fn contract(definition: &Value) -> Contract {
    let kind = definition["spec"]["names"]["kind"].as_str().unwrap();
    let mut versions = definition["spec"]["versions"].as_array().unwrap().iter();
    let version = versions.find(|version| version["name"] == "v1alpha1").unwrap();
    // Scripts select a column by its position.
    let columns = version["additionalPrinterColumns"]
        .as_array()
        .unwrap()
        .iter()
        .zip(1..);
    let columns = columns.map(|(column, position)| {
        let wide = if column["priority"].as_u64() > Some(0) {
            " wide"
        } else {
            ""
        };
        format!("column {kind} {position}: {}{wide}", column["name"])
    });
    let mut lines = columns.collect();
    add_fields(&version["schema"]["openAPIV3Schema"], kind, &mut lines);
    lines
}

/// Adds the schema of each field without its description, the fields in it, and its rules.
fn add_fields(schema: &Value, path: &str, fields: &mut Contract) {
    let mut own = schema.as_object().unwrap().clone();
    own.retain(|name, _| !["description", "title", "x-kubernetes-validations"].contains(&name.as_str()));
    let is_ours = !OF_KUBERNETES
        .iter()
        .any(|name| path.ends_with(&format!(".{name}")));
    let children = [
        ("properties", "."),
        ("items", "[]"),
        ("additionalProperties", ".*"),
    ];
    for (name, separator) in children {
        let Some(content) = own.remove(name).filter(|_| is_ours) else {
            continue;
        };
        if name != "properties" {
            add_fields(&content, &format!("{path}{separator}"), fields);
            continue;
        }
        // It is that of its fields.
        own.remove("default");
        for (name, field) in content.as_object().unwrap() {
            add_fields(field, &format!("{path}{separator}{name}"), fields);
        }
    }
    fields.insert(format!("field {path}: {}", Value::Object(own)));
}
