//! Compares a program's command line and metrics with those of the first release.

use std::collections::{BTreeMap, BTreeSet};

use clap::{Arg, Command};
use regex::Regex;
use serde::de::DeserializeOwned;

const RELEASED: &str = include_str!("../../../operator/tests/contract/released.yaml");

/// By command: its arguments, and the variables, defaults and values of each.
type Offers = BTreeMap<String, BTreeSet<String>>;

/// Marks an argument that has to be given.
const REQUIRED: &str = " is required";

/// A section of `released.yaml`.
pub fn released<T: DeserializeOwned>(section: &str) -> T {
    let all: serde_yaml_ng::Value = serde_yaml_ng::from_str(RELEASED).unwrap();
    serde_yaml_ng::from_value(all[section].clone()).unwrap()
}

/// Asserts that every command line that the first release of this program accepted is still accepted, and means the same.
pub fn assert_accepts_released(program: &Command) {
    let mut now = Offers::new();
    add(program, program.get_name(), &mut now);
    let released: Offers = released("commands");
    let of_program = |command: &str| command.starts_with(program.get_name());
    for (command, released) in released.iter().filter(|(command, _)| of_program(command)) {
        assert!(now.contains_key(command), "{command} is missing");
        let now = &now[command];
        let mut missing: Vec<_> = released.difference(now).collect();
        missing.retain(|offer| !offer.ends_with(REQUIRED));
        assert!(missing.is_empty(), "{command} lacks {missing:?}");
        let mut added = now.difference(released);
        let required = added.find(|offer| offer.ends_with(REQUIRED));
        assert_eq!(required, None, "{command} did not need this before");
    }
}

fn add(command: &Command, path: &str, offers: &mut Offers) {
    let arguments = command.get_arguments().filter(|argument| !argument.is_hide_set());
    offers.insert(path.to_owned(), arguments.flat_map(offers_of).collect());
    for subcommand in command.get_subcommands() {
        add(subcommand, &format!("{path} {}", subcommand.get_name()), offers);
    }
}

fn offers_of(argument: &Arg) -> Vec<String> {
    let name = match argument.get_long() {
        Some(long) => format!("--{long}"),
        None => format!("<{}>", argument.get_id()),
    };
    let mut offers = vec![name.clone()];
    offers.extend(argument.get_short().map(|short| format!("-{short}")));
    offers.extend(
        argument
            .get_env()
            .map(|variable| format!("{name} ${}", variable.display())),
    );
    let defaults = argument.get_default_values().iter();
    offers.extend(defaults.map(|value| format!("{name} by default {}", value.display())));
    if argument.get_action().takes_values() {
        let values = argument.get_possible_values();
        offers.extend(values.iter().map(|value| format!("{name} {}", value.get_name())));
    }
    offers.extend(argument.is_required_set().then(|| format!("{name}{REQUIRED}")));
    offers
}

/// Asserts that these metrics include all of a program's own that the chart's alerts and dashboard use,
/// and those of the first release.
pub fn assert_has_monitored(metrics: &str, is_own: impl Fn(&str) -> bool) {
    let texts = [
        include_str!("../../../charts/mesoscloud/alerts.yaml"),
        include_str!("../../../charts/mesoscloud/dashboard.json"),
        RELEASED,
    ];
    let names = Regex::new(r"\bmesoscloud_[a-z_]+").unwrap();
    let names = texts.iter().flat_map(|text| names.find_iter(text));
    let names: Vec<_> = names
        .map(|name| name.as_str())
        .filter(|name| is_own(name))
        .collect();
    assert!(names.len() >= 4, "{names:?}");
    for name in names {
        let exists = metrics.contains(&format!("\n{name} ")) || metrics.contains(&format!("\n{name}{{"));
        assert!(exists, "{name} is missing in {metrics}");
    }
}
