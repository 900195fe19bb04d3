//! The arguments of `docker run`, as Mesos writes them (src/docker/docker.cpp): its own options as `NAME VALUE` or `NAME=VALUE`, the app's
//! parameters as `NAME=VALUE`, the image, and the command. Values and the command are users' text, and are never taken for options.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt as _;

use super::error::Result;

/// Options that take no value.
const SWITCHES: [&str; 3] = ["--privileged", "--init", "--rm"];

#[derive(Debug)]
pub struct RunArguments {
    options: Vec<RunOption>,
    pub image: String,
    command: Vec<OsString>,
}

#[derive(Debug)]
struct RunOption {
    name: String,
    value: Option<OsString>,
    /// Whether the value is an argument of its own.
    is_separate: bool,
}

impl RunOption {
    fn parse(argument: &OsStr) -> Self {
        let mut parts = argument.as_bytes().splitn(2, |byte| *byte == b'=');
        Self {
            name: String::from_utf8_lossy(parts.next().unwrap_or_default()).into_owned(),
            value: parts.next().map(|value| OsStr::from_bytes(value).to_owned()),
            is_separate: false,
        }
    }

    fn is_among(&self, names: &[&str]) -> bool {
        names.contains(&self.name.as_str())
    }
}

impl RunArguments {
    pub fn parse(arguments: &[OsString]) -> Result<Self> {
        let (mut rest, mut options) = (arguments.iter().cloned().peekable(), Vec::new());
        while let Some(argument) = rest.next_if(|it| it.as_bytes().starts_with(b"-")) {
            let mut option = RunOption::parse(&argument);
            if option.value.is_none() && !option.is_among(&SWITCHES) {
                (option.value, option.is_separate) = (rest.next(), true);
            }
            options.push(option);
        }
        let image = rest.next().ok_or("the container has no image")?;
        Ok(Self {
            options,
            image: image.to_string_lossy().into_owned(),
            command: rest.collect(),
        })
    }

    /// The values of the option with these names, in their order.
    pub fn values<'a>(&'a self, names: &'a [&str]) -> impl Iterator<Item = &'a str> {
        let options = self.options.iter().filter(|option| option.is_among(names));
        options.filter_map(|option| option.value.as_ref()?.to_str())
    }

    /// Replaces each value of the option for which `replace` returns another.
    pub fn replace(&mut self, names: &[&str], replace: impl Fn(&str) -> Option<String>) {
        for option in self.options.iter_mut().filter(|option| option.is_among(names)) {
            if let Some(value) = option.value.as_ref().and_then(|value| replace(value.to_str()?)) {
                option.value = Some(value.into());
            }
        }
    }

    /// Adds `NAME=VALUE` before the other options, so that the app's own take precedence.
    pub fn add(&mut self, option: &str) {
        self.options.insert(0, RunOption::parse(option.as_ref()));
    }

    pub fn remove(&mut self, names: &[&str]) {
        self.options.retain(|option| !option.is_among(names));
    }

    /// Whether the container has name servers, or joins the network of another container, in which case Docker rejects DNS options.
    pub fn has_own_dns(&self) -> bool {
        let mut networks = self.values(&["--net", "--network"]);
        self.values(&["--dns"]).next().is_some() || networks.any(|network| network.starts_with("container:"))
    }

    pub fn arguments(&self) -> Vec<OsString> {
        let mut arguments = Vec::new();
        for option in &self.options {
            let parts: Vec<_> = [option.name.clone().into()]
                .into_iter()
                .chain(option.value.clone())
                .collect();
            if option.is_separate {
                arguments.extend(parts);
            } else {
                arguments.push(parts.join(OsStr::new("=")));
            }
        }
        arguments.push(self.image.clone().into());
        arguments.extend(self.command.iter().cloned());
        arguments
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStringExt as _;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn users_text() -> impl Strategy<Value = OsString> {
        prop_oneof![
            "(--user|--dns|--name|-v|container:)(=x)?".prop_map(OsString::from),
            vec(1..=255_u8, 0..6).prop_map(OsString::from_vec),
        ]
    }

    proptest! {
        #[test]
        fn users_text_is_kept_and_is_never_an_option(variables in vec(users_text(), 0..4), command in vec(users_text(), 0..4)) {
            let mut arguments = vec![OsString::from("--privileged")];
            arguments.extend(variables.into_iter().flat_map(|variable| ["-e".into(), variable]));
            arguments.extend(["--name", "c", "--user=a=b", "image"].map(OsString::from));
            arguments.extend(command);
            let run = RunArguments::parse(&arguments).unwrap();
            prop_assert_eq!(run.values(&["--name", "--user", "-v"]).collect::<Vec<_>>(), ["c", "a=b"]);
            prop_assert!(run.image == "image" && !run.has_own_dns());
            prop_assert_eq!(run.arguments(), arguments);
        }
    }
}
