//! The roles with which the framework subscribes. It gets further ones by subscribing again, because `UPDATE_FRAMEWORK` needs Mesos 1.9,
//! and fails if the framework's user has changed.
//!
//! A master refuses the whole subscription if it does not allow one role. That must only hold back the apps with this role, so the others
//! are then tried one at a time.

use std::collections::{BTreeMap, BTreeSet};

/// What one master has said of roles.
#[derive(Debug, Default)]
pub struct Roles {
    /// Those of the last subscription that it has accepted.
    pub accepted: BTreeSet<String>,
    /// Those that it does not allow, each with its error.
    pub refused: BTreeMap<String, String>,
    has_refused: bool,
}

impl Roles {
    /// Whether another subscription could get one of the `wanted` roles.
    pub fn lacks_any(&self, wanted: &[String]) -> bool {
        wanted.iter().any(|role| self.is_untried(role))
    }

    fn is_untried(&self, role: &String) -> bool {
        !self.accepted.contains(role) && !self.refused.contains_key(role)
    }

    /// The roles for the next subscription. The first of the `wanted` ones is the default role, without which there is none.
    pub fn attempt(&self, mut wanted: Vec<String>) -> Vec<String> {
        let (default, mut has_untried) = (wanted.first().cloned(), false);
        wanted.retain(|role| {
            let waits =
                self.has_refused && self.is_untried(role) && std::mem::replace(&mut has_untried, true);
            !waits && !self.refused.contains_key(role) || default.as_ref() == Some(role)
        });
        wanted
    }

    pub fn accept(&mut self, attempt: Vec<String>) {
        self.accepted = attempt.into_iter().collect();
    }

    /// Handles the error that a subscription got. Returns whether the next attempt has other roles.
    pub fn refuse(&mut self, attempt: &[String], error: &str) -> bool {
        if attempt.len() < 2 || !error.to_lowercase().contains("role") {
            return false;
        }
        let untried: Vec<&String> = attempt.iter().filter(|role| self.is_untried(role)).collect();
        match untried[..] {
            [role] if *role != attempt[0] => drop(self.refused.insert(role.clone(), error.to_owned())),
            // It has been restarted with other rules.
            [] => self.accepted.clear(),
            _ => {}
        }
        self.has_refused = true;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_role_that_is_not_allowed_costs_no_other_one() {
        // Each letter is a role: the wanted ones, the allowed ones, and each attempt.
        for (wanted, allowed, expected) in [
            ("pab", "pab", "pab"),
            ("pabc", "pac", "pabc p pa pab pac"),
            ("pa", "p", "pa p pa p"),
            ("pa", "a", "pa p"),
        ] {
            let wanted: Vec<String> = wanted.chars().map(String::from).collect();
            let (mut roles, mut attempts, mut goes_on) = (Roles::default(), Vec::new(), true);
            while goes_on {
                let attempt = roles.attempt(wanted.clone());
                attempts.push(attempt.concat());
                goes_on = if attempt.iter().all(|role| allowed.contains(role)) {
                    roles.accept(attempt);
                    roles.lacks_any(&wanted)
                } else {
                    roles.refuse(&attempt, "Not authorized to use roles")
                };
            }
            assert_eq!(attempts.join(" "), expected);
        }
        let attempt = ["p", "a"].map(String::from);
        assert!(!Roles::default().refuse(&attempt, "Framework failed over"));
    }
}
