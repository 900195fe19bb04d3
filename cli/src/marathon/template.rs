//! Recognises templates: files in which placeholders have to be replaced before they are what they say.

use std::sync::LazyLock;

use mesoscloud_marathon_api::app::App;
use regex::Regex;

/// Placeholders of Jinja, Helm, ERB and others, which occur in no ordinary text.
const ANYWHERE: &str = r"\{\{.*?\}\}|\{%.*?%\}|<%.*?%>|%%\w+%%|@[A-Z_]+@";

static IN_TEXT: LazyLock<Regex> = LazyLock::new(|| regex(ANYWHERE));
/// A dollar is a placeholder only as a whole value, because commands contain variables too.
static OUTSIDE_OF_QUOTES: LazyLock<Regex> = LazyLock::new(|| {
    regex(&format!(
        r"({ANYWHERE})|[:\[,]\s*(\$\w+|\$\{{.*?\}})\s*(?:[,\]}}#]|$)"
    ))
});
static QUOTED: LazyLock<Regex> = LazyLock::new(|| regex(r#""(?:\\.|[^"\\])*""#));
static NAME: LazyLock<Regex> = LazyLock::new(|| regex(r#"(?m)(?:^|[\s{,"'])(\w+)["']?\s*:"#));

fn regex(text: &str) -> Regex {
    Regex::new(text).expect("it is a regular expression")
}

/// The first placeholder that stands where a value belongs, and its line.
pub fn placeholder(text: &str) -> Option<(usize, String)> {
    let in_line = |line: &str| {
        let line = QUOTED.replace_all(line, "\"\"");
        let found = OUTSIDE_OF_QUOTES.captures(&line)?;
        Some(found.get(1).or(found.get(2))?.as_str().to_owned())
    };
    let mut lines = text.lines().enumerate();
    lines.find_map(|(index, line)| Some((index + 1, in_line(line)?)))
}

/// A warning if the image of an app has a placeholder, for example as its tag.
pub fn image_warning(app: &App) -> Option<String> {
    let image = &app.docker()?.image;
    (image.contains('$') || IN_TEXT.is_match(image))
        .then(|| format!("its image {image} contains a placeholder: fill in the template first"))
}

/// Whether a file that cannot be parsed was meant to be an app: it has an id and something to run, and is no object of Kubernetes.
pub fn looks_like_app(text: &str) -> bool {
    let has = |names: &[&str]| NAME.captures_iter(text).any(|name| names.contains(&&name[1]));
    has(&["id"]) && has(&["cmd", "args", "container"]) && !has(&["apiVersion"])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_are_found_where_values_belong() {
        for (text, expected) in [
            (
                "{\n\"cmd\": \"run $PORT0\",\n\"cpus\": $CPUS,",
                Some((3, "$CPUS")),
            ),
            ("{\"ports\": [${PORT}]}", Some((1, "${PORT}"))),
            ("id: a\nenv:\n  STORE: {{store}}", Some((3, "{{store}}"))),
            ("{% if x %}\nid: a", Some((1, "{% if x %}"))),
            ("{\"ttl\": %%TTL%%}", Some((1, "%%TTL%%"))),
            ("cmd: echo $HOME $(date)\nid: a@b", None),
            ("{\"cmd\": \"docker ps --format \\\"{{.Names}}\\\"\"}", None),
        ] {
            let expected = expected.map(|(line, name)| (line, name.to_owned()));
            assert_eq!(placeholder(text), expected, "{text}");
        }
    }

    #[test]
    fn a_broken_app_still_looks_like_one() {
        for (text, expected) in [
            ("{\"id\": \"/web\" \"cmd\": \"x\"}", true),
            ("id: web\n\tcontainer:", true),
            ("{\"domain\": \"mesos\", \"ttl\": }", false),
            ("apiVersion: v1\nid: a\nargs: {{", false),
            ("grid: a\ncmd: b: c", false),
        ] {
            assert_eq!(looks_like_app(text), expected, "{text}");
        }
    }
}
