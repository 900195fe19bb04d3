//! The parameters of a request: what its address has after the `?`.

use axum::extract::Query;
use axum::http::Uri;

/// Names and values, in their order.
#[derive(Debug)]
pub struct Parameters(Vec<(String, String)>);

impl Parameters {
    pub fn of(uri: &Uri) -> Self {
        Self(
            Query::try_from_uri(uri)
                .map(|Query(pairs)| pairs)
                .unwrap_or_default(),
        )
    }

    /// All values of a parameter.
    pub fn all<'a, 'b>(&'a self, name: &'b str) -> impl Iterator<Item = &'a str> + use<'a, 'b> {
        let pairs = self.0.iter().filter(move |(given, _)| given == name);
        pairs.map(|(_, value)| value.as_str())
    }

    /// The first value of a parameter.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.all(name).next()
    }

    /// Whether a parameter is true, if it is given. Clients in Python write `True`.
    pub fn flag(&self, name: &str) -> Option<bool> {
        self.text(name).map(|value| value.eq_ignore_ascii_case("true"))
    }

    pub fn is_set(&self, name: &str) -> bool {
        self.flag(name) == Some(true)
    }

    /// What the response shall contain, by the names in `?embed=`.
    pub fn embedded(&self) -> impl Iterator<Item = &str> {
        self.all("embed")
    }
}

#[cfg(test)]
impl From<&str> for Parameters {
    fn from(query: &str) -> Self {
        Self::of(&format!("/?{query}").parse().unwrap())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
            assert_eq!(Parameters::from(text).flag("force"), expected, "{text}");
        }
    }
}
