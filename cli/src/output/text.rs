//! Escapes text from outside, so that it is safe on a terminal, in a comment and between quotes.

use kube::Error::Api;

/// An error with its causes, in words for users: the API server's own sentence, and nothing twice.
pub fn described(error: &anyhow::Error) -> String {
    let mut parts = Vec::new();
    for cause in error.chain() {
        if let Some(Api(status)) = cause.downcast_ref() {
            parts.push(match status.code {
                401 => "the cluster does not accept your credentials: log in again".to_owned(),
                _ => status.message.clone(),
            });
            break;
        }
        // Many errors end with their cause.
        let (text, inner) = (cause.to_string(), cause.source().map(ToString::to_string));
        let own = inner.and_then(|inner| text.strip_suffix(&inner));
        let own = own.map_or(text.as_str(), |own| own.trim_end_matches([':', ' ']));
        if !own.is_empty() {
            parts.push(own.to_owned());
        }
    }
    parts.join(": ")
}

/// A number with its noun, such as `1 app` or `2 apps`.
pub fn counted(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// The text on one line. Characters that would end the line, control the terminal or change the direction of text are escaped, and so are
/// those that YAML does not allow.
pub fn escaped(text: &str) -> String {
    let is_printable = |c: char| {
        !c.is_control()
            && !matches!(c, '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
    };
    let escape = |c: char| {
        if is_printable(c) {
            c.to_string()
        } else {
            format!("\\u{:04x}", u32::from(c))
        }
    };
    text.chars().map(escape).collect()
}

/// Like [`escaped`], but keeps the ends of lines.
pub fn escaped_lines(text: &str) -> String {
    text.split('\n').map(escaped).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use anyhow::{Error, anyhow};
    use kube::core::Status;

    use super::*;

    #[test]
    fn an_error_is_described_once_and_for_users() {
        let api = |message: &str, code| {
            let status = Status {
                code,
                ..Status::failure(message, "BadRequest")
            };
            Error::from(Api(status.boxed()))
        };
        let refused = kube::Error::Service(Box::new(std::io::Error::other("refused")));
        for (error, expected) in [
            (api("no log", 400).context("web"), "web: no log".to_owned()),
            (
                api("Unauthorized", 401),
                "the cluster does not accept your credentials: log in again".to_owned(),
            ),
            (anyhow!("a").context("b"), "b: a".to_owned()),
            (refused.into(), "ServiceError: refused".to_owned()),
        ] {
            assert_eq!(described(&error), expected);
        }
    }
}
