//! Why Marathon refuses a request, in words that help.

use std::fmt::Display;

use serde::Deserialize;

use crate::beginning::Beginning;

/// Marathon's reason for refusing a request, with the invalid fields.
pub fn explain_refusal(status: impl Display, body: &[u8]) -> String {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Refusal {
        message: String,
        details: Beginning<Detail, 10>,
    }
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Detail {
        path: String,
        errors: Beginning<String, 10>,
    }
    let refusal: Refusal = serde_json::from_slice(body).unwrap_or_default();
    let detail = |detail: &Detail| format!("{}: {}", detail.path, detail.errors.join(", "));
    let details: Vec<_> = refusal.details.iter().map(detail).collect();
    match (refusal.message.as_str(), details.as_slice()) {
        ("", _) => format!("it returned {status}"),
        (message, []) => message.to_owned(),
        (message, details) => format!("{message}: {}", details.join("; ")),
    }
}

/// Whether the message of a response with status 403 only means that too many deployments are running.
pub fn is_deployment_limit(message: &str) -> bool {
    message.contains("running deployments")
}

/// Adds to a refusal of the app `id` what it leaves out: which id is taken, and what can be done.
pub fn name_taken_id(message: String, id: &str) -> String {
    if !message.contains("Groups and Applications may not have the same identifier") {
        return message;
    }
    format!(
        "{message} Marathon has a group {id}, perhaps an empty one, or an app whose id is a prefix of {id}: choose \
         another id, or delete the group (DELETE /v2/groups{id}, which also deletes all apps in it) or that app."
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_refusal_names_the_fields() {
        let invalid = json!({"message": "Object is not valid", "details": [
            {"path": "/healthChecks(0)", "errors": ["must have a port"]}, {"path": "/id", "errors": ["a", "b"]},
        ]});
        let locked = json!({"message": "App is locked"});
        for (body, expected) in [
            (
                invalid.to_string(),
                "Object is not valid: /healthChecks(0): must have a port; /id: a, b",
            ),
            (locked.to_string(), "App is locked"),
            ("<html>".to_owned(), "it returned 422 Unprocessable Entity"),
        ] {
            let explained = explain_refusal("422 Unprocessable Entity", body.as_bytes());
            assert_eq!(explained, expected);
        }
    }

    #[test]
    fn a_refusal_names_the_id_that_a_group_has() {
        let same = "Object is not valid: /: Groups and Applications may not have the same identifier.";
        let message = name_taken_id(same.to_owned(), "/web");
        assert!(
            message.starts_with(same) && message.contains("a group /web"),
            "{message}"
        );
        assert_eq!(name_taken_id("no cmd".to_owned(), "/web"), "no cmd");
    }
}
