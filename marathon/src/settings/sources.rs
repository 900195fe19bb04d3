//! Finds the flags in the environment and on the command line.

pub const PREFIX: &str = "MARATHON_";

/// The items of a list that is separated by commas.
pub fn split_list(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty())
}

/// Whether Kubernetes has set this variable for a Service whose name begins with `marathon`.
fn is_service_link(name: &str, value: &str) -> bool {
    let is_protocol = |part: &str| matches!(part, "TCP" | "UDP" | "SCTP");
    let mut parts = name.split('_');
    ["tcp://", "udp://", "sctp://"]
        .iter()
        .any(|scheme| value.starts_with(scheme))
        || name.ends_with("SERVICE_HOST")
        || name.contains("SERVICE_PORT")
        || parts.any(|part| part == "PORT")
            && parts.next().is_some_and(|port| port.parse::<u16>().is_ok())
            && parts.next().is_some_and(is_protocol)
}

/// The settings among the variables, and their names as flags. `MARATHON_APP_…` belongs to an app that Marathon itself runs.
pub fn from_environment(variables: impl Iterator<Item = (String, String)>) -> Vec<(String, Option<String>)> {
    variables
        .filter_map(|(name, value)| {
            let flag = name.strip_prefix(PREFIX)?;
            let is_ours = !flag.starts_with("APP") && !is_service_link(flag, &value);
            is_ours.then(|| (flag.to_lowercase(), Some(value)))
        })
        .collect()
}

/// The flags of a command line: `--name value`, `--name=value` or `--name`.
pub fn from_command_line(
    arguments: impl Iterator<Item = String>,
) -> Result<Vec<(String, Option<String>)>, String> {
    let mut flags: Vec<(String, Option<String>)> = Vec::new();
    for argument in arguments {
        if let Some(flag) = argument.strip_prefix("--") {
            let (name, value) = match flag.split_once('=') {
                Some((name, value)) => (name, Some(value.to_owned())),
                None => (flag, None),
            };
            flags.push((name.replace('-', "_"), value));
        } else {
            match flags.last_mut() {
                Some((_, value @ None)) => *value = Some(argument),
                _ => {
                    return Err(format!(
                        "unexpected argument '{argument}', which is not the value of any flag"
                    ));
                }
            }
        }
    }
    Ok(flags)
}
