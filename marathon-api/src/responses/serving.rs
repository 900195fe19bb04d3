//! The rule for which tasks of an app serve. The apps proxy, the status of a MarathonApp and `kubectl mesos apps` all use it.

/// What Marathon's checks say about a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It does not run, is being killed, or has failed a check.
    Unfit,
    /// A health check has no result: the task is new, or the original Marathon has forgotten the results in a change of its leader.
    HealthUnknown,
    /// It is healthy, but has no result of the readiness check, although a deployment is under way. The check is yet to come, or the
    /// deployment is busy with other apps.
    ReadinessUnknown,
    /// It runs, and has passed all checks.
    Fit,
}

/// The tasks that serve. A task about which Marathon knows too little serves if it has served so far.
pub fn serving<T>(
    mut tasks: Vec<T>,
    verdict: impl Fn(&T) -> Verdict,
    has_served: impl Fn(&T) -> bool,
) -> Vec<T> {
    let serves = |task: &T| match verdict(task) {
        Verdict::Unfit => false,
        Verdict::HealthUnknown | Verdict::ReadinessUnknown => has_served(task),
        Verdict::Fit => true,
    };
    // A reader that starts during a deployment never sees the results of the steps that are over.
    let has_none = !tasks.iter().any(serves);
    tasks.retain(|task| serves(task) || has_none && verdict(task) == Verdict::ReadinessUnknown);
    tasks
}
