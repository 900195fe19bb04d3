//! Commands exist with all their options: `kubectl mesos` and `make`. So do the containers and workloads that `kubectl` is to use.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::LazyLock;

use mesoscloud_support::manifests::{documents, snapshot};
use regex::Regex;
use serde_json::Value;

use crate::page::{Page, Spot};
use crate::repository::REPOSITORY;
use crate::shell;

/// The objects and containers of the operator and of the cloud that the manual is about, such as `service cloud-mesos-proxy`.
static OBJECTS: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
    let mut names = BTreeSet::new();
    let operator = &REPOSITORY.files["manifests/operator/operator.yaml"];
    for manifest in [&snapshot("kind.yaml"), operator] {
        for object in documents::<Value>(manifest) {
            let kind = object["kind"].as_str().unwrap_or_default().to_lowercase();
            let name = object["metadata"]["name"].as_str().unwrap_or_default();
            names.insert(format!("{kind} {name}"));
            add_containers(&object, &mut names);
        }
    }
    names
});

pub fn findings(page: &Page) -> Vec<Spot> {
    let mut findings = Vec::new();
    for Spot { line, text } in page.commands() {
        for words in shell::commands(&text) {
            let words: Vec<_> = words.iter().map(String::as_str).collect();
            let problems = match &words[..] {
                ["kubectl", "mesos", arguments @ ..] => Vec::from_iter(refusal(arguments)),
                ["kubectl", arguments @ ..] => unknown_objects(arguments),
                ["make", targets @ ..] => unknown_targets(targets),
                _ => continue,
            };
            findings.extend(problems.into_iter().map(|text| Spot { line, text }));
        }
    }
    findings
}

/// What `kubectl mesos` says against these arguments. With `--help`, it does nothing but read them.
fn refusal(arguments: &[&str]) -> Option<String> {
    let mut program = Command::new(env!("CARGO_BIN_EXE_kubectl-mesos"));
    let output = program
        .args(arguments)
        .arg("--help")
        .env_clear()
        .output()
        .unwrap();
    if output.status.success() {
        return None;
    }
    let error = String::from_utf8(output.stderr).unwrap();
    // What users replace is in capitals, and an option can stand there without its value.
    let refused =
        Regex::new("(unexpected argument|unrecognized subcommand|invalid value) '[a-z/-].*").unwrap();
    let refused = refused.find(&error)?;
    Some(format!("kubectl mesos refuses this: {}", refused.as_str()))
}

fn unknown_targets(words: &[&str]) -> Vec<String> {
    let is_target = |word: &str| word.starts_with(is_lowercase) && !word.contains('=');
    let targets = words.iter().filter(|word| is_target(word));
    let makefile = &REPOSITORY.files["Makefile"];
    let unknown = targets.filter(|target| !makefile.contains(&format!("\n{target}:")));
    unknown
        .map(|target| format!("there is no make {target}"))
        .collect()
}

fn is_lowercase(letter: char) -> bool {
    letter.is_ascii_lowercase()
}

fn unknown_objects(words: &[&str]) -> Vec<String> {
    let containers = words.windows(2).filter_map(|words| match words {
        ["-c" | "--container", name] => Some(("container", *name)),
        _ => None,
    });
    let workloads = words.iter().filter_map(|word| {
        let (kind, name) = word.split_once('/')?;
        let kinds = ["deployment", "statefulset", "daemonset", "service"];
        (kinds.contains(&kind) && name.starts_with("cloud-")).then_some((kind, name))
    });
    containers
        .chain(workloads)
        .filter(|(_, name)| name.starts_with(is_lowercase))
        .filter(|(kind, name)| !OBJECTS.contains(&format!("{kind} {name}")))
        .map(|(kind, name)| format!("the cloud has no {kind} {name}"))
        .collect()
}

/// Adds the names of the containers in an object or in a part of one.
fn add_containers(value: &Value, names: &mut BTreeSet<String>) {
    for (field, value) in value.as_object().into_iter().flatten() {
        for item in value.as_array().into_iter().flatten() {
            if ["containers", "initContainers"].contains(&field.as_str()) {
                names.extend(item["name"].as_str().map(|name| format!("container {name}")));
            }
        }
        add_containers(value, names);
    }
}

#[test]
fn unknown_commands_are_found() {
    let text = "
`kubectl mesos status --watch`, `kubectl mesos backup FILE`, `kubectl mesos install --image`, `kubectl mesos COMMAND`, `make`, `A=1 make up`
`kubectl logs deployment/cloud-mesos-proxy -c proxy-agent`, `kubectl exec cloud-zk-0 -c CONTAINER`, `kubectl logs pod/cloud-zk-0`
`kubectl mesos statsu`
`kubectl mesos status --wach`
`make upp`
```console
$ kubectl get x && kubectl mesos -n x logs /shop/web --previuos
$ kubectl logs cloud-mesos-proxy -c agent
$ kubectl wait deployment/cloud-proxy
```";
    let expected = [
        "4: statsu",
        "5: --wach",
        "6: make upp",
        "8: --previuos",
        "9: container agent",
        "10: deployment cloud-proxy",
    ];
    crate::assert_finds(findings, text, &expected);
}
