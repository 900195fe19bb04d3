//! Fields of MesosClouds and MarathonApps exist: those in backquotes, in YAML and in patches.

use std::sync::LazyLock;

use regex::Regex;
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::page::{Block, Page, Spot};
use crate::shell;

/// Ends of names that look like fields, such as `marathon.yaml`.
const NO_FIELDS: [&str; 8] = ["gz", "json", "log", "md", "mesos", "rs", "service", "yaml"];

struct Kind {
    name: String,
    /// What kubectl calls it.
    names: Vec<String>,
    schema: Value,
}

static KINDS: LazyLock<[Kind; 2]> = LazyLock::new(|| {
    [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()].map(|definition| {
        let names = definition.spec.names;
        let all = [names.singular, Some(names.plural)].into_iter().flatten();
        Kind {
            name: names.kind,
            names: all.chain(names.short_names.into_iter().flatten()).collect(),
            schema: json!(definition.spec.versions[0].schema)["openAPIV3Schema"].clone(),
        }
    })
});

pub fn findings(page: &Page) -> Vec<Spot> {
    let mut findings = Vec::new();
    for Spot { line, text } in &page.codes {
        let unknown = (!is_field(text)).then(|| format!("there is no field {text}"));
        findings.extend(unknown.map(|text| Spot { line: *line, text }));
    }
    for block in &page.blocks {
        for (line, document) in documents(block) {
            findings.extend(problems(&document).into_iter().map(|text| Spot { line, text }));
        }
    }
    for Spot { line, text } in page.commands() {
        let patches = shell::commands(&text)
            .into_iter()
            .flat_map(|words| in_patch(&words));
        findings.extend(patches.map(|text| Spot { line, text }));
    }
    findings
}

/// A field, perhaps with its value.
static FIELD: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"^([a-z]\w*(?:\.\w+)+)(?:: .+)?$").unwrap());

/// Whether this is a field such as `spec.marathon.image` or `marathon.replicas: 2`, or something else than a field.
fn is_field(code: &str) -> bool {
    let Some(field) = FIELD.captures(code) else {
        return true;
    };
    let mut path: Vec<_> = field[1].split('.').collect();
    if NO_FIELDS.contains(path.last().unwrap()) {
        return true;
    }
    let is_whole = ["spec", "status"].contains(&path[0]);
    if !is_whole {
        let block = &KINDS[0].schema["properties"]["spec"]["properties"][path[0]];
        if block["properties"].is_null() {
            return true;
        }
        path.insert(0, "spec");
    }
    KINDS.iter().any(|kind| has(&kind.schema, &path))
}

fn has(schema: &Value, path: &[&str]) -> bool {
    let Some((name, rest)) = path.split_first() else {
        return true;
    };
    match field(schema, name) {
        Some(schema) => has(schema, rest),
        None => is_open(schema),
    }
}

/// The schema of a field, also of one in the items of a list.
fn field<'a>(schema: &'a Value, name: &str) -> Option<&'a Value> {
    let schema = schema.get("items").unwrap_or(schema);
    let field = schema["properties"].get(name);
    field.or_else(|| schema.get("additionalProperties"))
}

/// Whether an object can have fields that its schema does not list.
fn is_open(schema: &Value) -> bool {
    let schema = schema.get("items").unwrap_or(schema);
    let has_any = schema["type"] == "object" && schema["properties"].is_null();
    has_any || schema["x-kubernetes-preserve-unknown-fields"] == true
}

/// The YAML documents in a block, also those that a command reads up to a line such as END.
fn documents(block: &Block) -> Vec<(usize, String)> {
    if block.language == "yaml" {
        return vec![(block.line, block.text.clone())];
    }
    let begin = Regex::new(r#"<<-? *['"]?(\w+)"#).unwrap();
    let mut documents = Vec::new();
    let mut lines = block.text.lines().zip(block.line + 1..);
    while let Some((text, line)) = lines.next() {
        let Some(end) = begin.captures(text) else { continue };
        let document = lines.by_ref().map(|(text, _)| text);
        let document = document.take_while(|text| text.trim() != &end[1]);
        documents.push((line, document.collect::<Vec<_>>().join("\n")));
    }
    documents
}

/// What is wrong with the MesosClouds and MarathonApps in a YAML text.
fn problems(text: &str) -> Vec<String> {
    let mut problems = Vec::new();
    for document in serde_yaml_ng::Deserializer::from_str(text) {
        let object = match Value::deserialize(document) {
            Ok(object) => object,
            Err(error) if KINDS.iter().any(|kind| text.contains(&kind.name)) => {
                return vec![format!("this is no valid YAML: {error}")];
            }
            Err(_) => return problems,
        };
        let kind = KINDS.iter().find(|kind| object["kind"] == *kind.name);
        problems.extend(kind.into_iter().flat_map(|kind| kind.problems(&object)));
    }
    problems
}

impl Kind {
    /// What is wrong with an object of this kind, or with a part of one.
    fn problems(&self, object: &Value) -> Vec<String> {
        let mut unknown = Vec::new();
        add_unknown(
            &self.schema["properties"]["spec"],
            &object["spec"],
            "spec",
            &mut unknown,
        );
        let unknown = unknown.iter();
        unknown
            .map(|field| format!("a {} has no field {field}", self.name))
            .collect()
    }
}

/// Adds the fields of an object that are not in its schema.
fn add_unknown(schema: &Value, value: &Value, path: &str, unknown: &mut Vec<String>) {
    for item in value.as_array().into_iter().flatten() {
        add_unknown(schema, item, path, unknown);
    }
    for (name, value) in value.as_object().into_iter().flatten() {
        let path = format!("{path}.{name}");
        match field(schema, name) {
            Some(schema) => add_unknown(schema, value, &path, unknown),
            None if is_open(schema) => {}
            None => unknown.push(path),
        }
    }
}

/// What is wrong with the fields in a command such as `kubectl patch mesoscloud cloud -p '{"spec": …}'`.
fn in_patch(words: &[String]) -> Vec<String> {
    if !words.starts_with(&["kubectl".to_owned(), "patch".to_owned()]) {
        return Vec::new();
    }
    let is_named = |kind: &&Kind| {
        // The sample's namespace has the name of a kind.
        let arguments = words.windows(2).filter(|pair| pair[0] != "-n");
        let mut resources = arguments.map(|pair| pair[1].split('/').next().unwrap());
        resources.any(|resource| kind.names.iter().any(|name| name == resource))
    };
    let Some(kind) = KINDS.iter().find(is_named) else {
        return Vec::new();
    };
    let patches = words.iter().filter_map(|word| {
        let patch = &word[word.find('{')?..];
        serde_json::from_str::<Value>(patch).ok()
    });
    patches.flat_map(|patch| kind.problems(&patch)).collect()
}

#[test]
fn unknown_fields_are_found() {
    let text = r#"
`spec.zookeeper.storage.size`, `masters.guard: false`, `slaves.extraMounts.readOnly`, `spec.app.anything`, `status.addresses`
`marathon.yaml`, `container.docker.image`, `app.kubernetes.io/name`, `masters`, `slaves.podOverrides.metadata`
`spec.zookeeper.disk`
`masters.disk.size: 1Gi`
```yaml
kind: MesosCloud
metadata: {name: cloud, labels: {a: b}}
spec: {marathon: {replicas: 2, copies: 2}, slaves: {extraMounts: [{path: /opt}]}}
---
kind: Deployment
spec: {copies: 2}
```
```console
$ kubectl patch mc/cloud --type=merge -p '{"spec": {"masters": {"storage": {"size": "5Gi", "volume": "x"}}}}'
$ kubectl apply -f - <<END
kind: MarathonApp
spec: {cloudRef: {name: cloud}, app: {id: /x}, definition: {}}
END
```"#;
    let expected = [
        "4: no field spec.zookeeper.disk",
        "5: no field masters.disk.size",
        "6: MesosCloud has no field spec.marathon.copies",
        "6: spec.slaves.extraMounts.path",
        "16: MarathonApp has no field spec.definition",
        "15: spec.masters.storage.volume",
    ];
    crate::assert_finds(findings, text, &expected);
}
