//! The rules for apps (`AppValidation.scala`), and those without which Mesos could not run an app as it is defined.

mod checks;
mod format;
mod general;
mod network;
mod policy;
mod report;
mod secrets;
mod volumes;

use std::cell::LazyCell;
use std::collections::HashSet;

pub use self::policy::{AcceptedResources, DEFAULT_BRIDGE, DEFAULT_SERVICE_PORTS, Policy};
use self::report::{Cause, Report};
pub use self::volumes::check_resident_update;
use crate::app::App;
use crate::constraint::Constraint;
use crate::error::{ValidationError, Violation};
use crate::limits::MAX_VIOLATIONS;

type Rules = fn(&App, &mut Report<'_>);

/// Checks an app that a request creates, or that takes the place of `present`.
///
/// The rules apply to what the request changes. A stored app can be older than a rule, and must remain operable, so it can go on breaking
/// that rule with the same values.
pub fn check_app(app: &App, present: Option<&App>) -> Result<(), ValidationError> {
    ValidationError::unless_readable(&new_violations(format::check, app, present))?;
    let mut found = new_violations(check_meaning, app, present);
    found.extend(constraint_violations(app, present));
    found.extend(instances_violation(app, app.instances, present));
    ValidationError::unless_valid(&found)
}

impl Policy {
    /// Gives an app its role unless it `has_role`, and checks it against all rules. A request creates it, or has it take the place of
    /// `present`. `is_role_enforced` is the setting of its top-level group.
    pub fn admit(
        &self,
        mut app: App,
        present: Option<&App>,
        has_role: bool,
        is_role_enforced: bool,
    ) -> Result<App, ValidationError> {
        if !has_role {
            app.role = self.role_of(&app.id, present, is_role_enforced);
        }
        check_app(&app, present)?;
        self.check(&app, present, is_role_enforced).map(|()| app)
    }
}

/// Checks a change of nothing but the number of instances.
pub fn check_scaling(present: &App, instances: i32) -> Result<(), ValidationError> {
    ValidationError::unless_valid(instances_violation(present, instances, Some(present)).as_slice())
}

fn instances_violation(app: &App, instances: i32, present: Option<&App>) -> Option<Violation> {
    let is_limited =
        general::is_single_instance(app) && !present.is_some_and(general::ignores_single_instance_label);
    (is_limited && instances > 1)
        .then(|| Violation::new("/", "Single instance app may only have one instance"))
}

/// Stored constraints are skipped before they are checked, and not afterwards. Otherwise a small request for many apps could compile all of their
/// regular expressions.
fn constraint_violations(app: &App, present: Option<&App>) -> Vec<Violation> {
    let stored: HashSet<_> = present.into_iter().flat_map(constraints).collect();
    let new = constraints(app).filter(|constraint| !stored.contains(constraint));
    new.filter_map(|(path, constraint)| Some(Violation::new(path, constraint.problem()?)))
        .collect()
}

/// The constraints of an app and of its volumes, each with the path for its errors.
fn constraints(app: &App) -> impl Iterator<Item = (&'static str, &Constraint)> {
    let of_app = app.constraints.iter().map(|it| ("/constraints", it));
    let of_volumes = app
        .persistent_volumes()
        .flat_map(|(_, volume)| &volume.constraints);
    of_app.chain(of_volumes.map(|it| ("/container/volumes", it)))
}

fn check_meaning(app: &App, report: &mut Report<'_>) {
    general::check(app, report);
    network::check(app, report);
    checks::check(app, report);
    volumes::check(app, report);
    secrets::check(app, report);
}

fn new_violations(rules: Rules, app: &App, present: Option<&App>) -> Vec<Violation> {
    let tolerated = LazyCell::new(|| {
        let mut causes = HashSet::new();
        if let Some(present) = present {
            rules(present, &mut Report(&mut |_, cause| causes.extend([cause])));
        }
        causes
    });
    let mut found = Vec::new();
    let mut add = |path, cause: Cause| {
        if found.len() < MAX_VIOLATIONS && !tolerated.contains(&cause) {
            found.push(Violation::new(path, cause.0));
        }
    };
    rules(app, &mut Report(&mut add));
    found
}
