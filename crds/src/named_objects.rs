//! The ConfigMaps and Secrets that a MesosCloud or a MarathonApp names.

use std::collections::BTreeSet;

use serde_json::Value;

const CONFIG_MAP: &str = "ConfigMap";
/// The kind of a Secret.
pub const SECRET: &str = "Secret";
/// The fields that name such an object, including those of a pod in `podOverrides`, and where the name is in each.
const REFERENCES: [(&str, &str, &str); 13] = [
    ("appSecrets", "", SECRET),
    ("certificate", "/name", SECRET),
    ("configMap", "/name", CONFIG_MAP),
    ("configMapKeyRef", "/name", CONFIG_MAP),
    ("configMapRef", "/name", CONFIG_MAP),
    ("credentialsSecret", "", SECRET),
    ("imagePullSecrets", "/name", SECRET),
    ("nodePublishSecretRef", "/name", SECRET),
    ("secret", "/name", SECRET),
    ("secretKeyRef", "/name", SECRET),
    ("secretName", "", SECRET),
    ("secretRef", "/name", SECRET),
    ("users", "/name", SECRET),
];
/// The fields whose keys are chosen by users, or defined by Marathon.
const OPAQUE: [&str; 8] = [
    "annotations",
    "app",
    "attributes",
    "labels",
    "matchLabels",
    "nodeSelector",
    "options",
    "volumeAttributes",
];

/// The kinds and names of the objects that this one names. It takes JSON, because the types lack the fields of later releases.
pub fn named_by(object: &Value) -> BTreeSet<(&'static str, String)> {
    let (mut named, mut rest) = (BTreeSet::new(), vec![("spec", &object["spec"])]);
    while let Some((field, value)) = rest.pop() {
        let places = REFERENCES.iter().filter(|(known, ..)| *known == field);
        named.extend(
            places.filter_map(|(_, place, kind)| Some((*kind, value.pointer(place)?.as_str()?.to_owned()))),
        );
        match value {
            Value::Array(items) => rest.extend(items.iter().map(|item| (field, item))),
            Value::Object(fields) if !OPAQUE.contains(&field) => {
                rest.extend(fields.iter().map(|(field, value)| (field.as_str(), value)));
            }
            _ => {}
        }
    }
    named
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::PodSpec;
    use schemars::generate::SchemaSettings;
    use serde_json::json;

    use super::*;
    use crate::{MarathonAppSpec, MesosCloudSpec};

    /// Fields that mention a Secret or a ConfigMap without naming one.
    const UNRELATED: [&str; 5] = [
        "fsGroupChangePolicy",
        "image.reference",
        "key",
        "marathonScheme",
        "secretFile",
    ];

    /// A value with every field of a schema, in which each string is its own path. Adds the paths that seem to name an object.
    fn example(schema: &Value, path: &str, about: &str, expected: &mut BTreeSet<(&str, String)>) -> Value {
        if let Some(items) = schema.get("items") {
            return json!([example(items, path, about, expected)]);
        }
        if let Some(fields) = schema["properties"].as_object() {
            let field = |(name, schema): (&String, &Value)| {
                let own = format!("{name} {}", schema["description"]).to_lowercase();
                let about = if name == "name" { about } else { &own };
                (
                    name.clone(),
                    example(schema, &format!("{path}.{name}"), about, expected),
                )
            };
            return fields.iter().map(field).collect();
        }
        let is_name =
            schema["type"].to_string().contains("string") && !UNRELATED.iter().any(|it| path.ends_with(it));
        let mut kinds = [CONFIG_MAP, SECRET].into_iter();
        let kind = kinds.find(|kind| is_name && about.contains(&kind.to_lowercase()));
        expected.extend(kind.map(|kind| (kind, path.to_owned())));
        json!(path)
    }

    #[test]
    fn every_field_that_the_schemas_describe_as_a_reference_is_listed() {
        let mut generator = SchemaSettings::openapi3()
            .with(|it| it.inline_subschemas = true)
            .into_generator();
        for schema in [
            generator.root_schema_for::<MesosCloudSpec>(),
            generator.root_schema_for::<MarathonAppSpec>(),
            generator.root_schema_for::<PodSpec>(),
        ] {
            let mut expected = BTreeSet::new();
            let named = named_by(&json!({"spec": example(schema.as_value(), "", "", &mut expected)}));
            let differences: Vec<_> = named.symmetric_difference(&expected).collect();
            assert!(differences.is_empty() && !named.is_empty(), "{differences:?}");
        }
    }

    #[test]
    fn a_label_or_a_variable_of_an_app_names_nothing() {
        let keys = json!({"secretName": "a"});
        assert_eq!(
            named_by(&json!({"spec": {"app": {"env": keys}, "masters": {"labels": keys}}})),
            [].into()
        );
    }
}
