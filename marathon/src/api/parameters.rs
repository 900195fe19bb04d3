//! The parameters of a request: what its address has after the `?`.

/// What the details of apps can begin with in `?embed=`. The original takes any of them everywhere, or none.
const APP_PREFIXES: [&str; 3] = ["group.apps.", "apps.", "app."];

/// Names and values, in their order.
#[derive(Debug, Default)]
pub struct Parameters(pub Vec<(String, String)>);

impl Parameters {
    pub fn text(&self, name: &str) -> Option<&str> {
        let pair = self.0.iter().find(|(given, _)| given == name);
        pair.map(|(_, value)| value.as_str())
    }

    /// Whether a parameter is true, if it is given. Clients in Python write `True`.
    pub fn flag(&self, name: &str) -> Option<bool> {
        self.text(name).map(|value| value.eq_ignore_ascii_case("true"))
    }

    pub fn is_set(&self, name: &str) -> bool {
        self.flag(name) == Some(true)
    }

    /// What the answer shall contain, by the names in `?embed=`.
    pub fn embedded(&self) -> impl Iterator<Item = &str> {
        let pairs = self.0.iter().filter(|(given, _)| given == "embed");
        pairs.map(|(_, name)| name.as_str())
    }

    /// What each app shall be shown with.
    pub fn app_details(&self) -> impl Iterator<Item = &str> {
        self.embedded().map(|name| {
            let mut stripped = APP_PREFIXES.iter().filter_map(|prefix| name.strip_prefix(prefix));
            stripped.next().unwrap_or(name)
        })
    }

    /// Whether tasks on this host are meant. Without `?host=`, and with `*`, those on all hosts are.
    pub fn selects_host(&self, host: &str) -> bool {
        self.text("host")
            .is_none_or(|wanted| wanted == "*" || wanted == host)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Parameters {
        let pairs = text.split('&').filter_map(|pair| pair.split_once('='));
        Parameters(
            pairs
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect(),
        )
    }

    #[test]
    fn flags_are_read_in_any_case() {
        for (text, expected) in [
            ("", None),
            ("scale=true", None),
            ("force=true", Some(true)),
            ("force=True", Some(true)),
            ("force=false", Some(false)),
            ("force=False", Some(false)),
            ("force=1", Some(false)),
        ] {
            assert_eq!(read(text).flag("force"), expected, "{text}");
        }
    }

    #[test]
    fn details_of_apps_have_any_prefix_or_none() {
        let parameters =
            read("embed=app.tasks&embed=apps.counts&embed=group.apps.a&embed=b&embed=group.groups");
        let details: Vec<&str> = parameters.app_details().collect();
        assert_eq!(details, ["tasks", "counts", "a", "b", "group.groups"]);
    }

    #[test]
    fn tasks_are_selected_by_their_host() {
        for (text, expected) in [
            ("", true),
            ("host=*", true),
            ("host=agent1", true),
            ("host=agent10", false),
            ("host=", false),
        ] {
            assert_eq!(read(text).selects_host("agent1"), expected, "{text}");
        }
    }
}
