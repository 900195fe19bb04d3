//! The order of the steps.
//!
//! | step | success leads to | a refusal leads to | an error leads to |
//! |---|---|---|---|
//! | `Prepare` | `Commit` | `Prepare` | `Prepare` |
//! | `Commit` | our Marathon | `Prepare`, with the original | `Commit` |
//! | `Preview` | if it is approved, `Revert`; `Confirm` first if changes are undone or apps will be down | `Preview` | `Preview` |
//! | `Confirm` | `Revert`, if it is still approved | `Preview`, with our Marathon | `Confirm` |
//! | `Revert` | the original | `Preview`, with our Marathon | `Revert` |
//!
//! After an error in `Commit` or `Revert`, it is not known whose data counts. So these two are completed even if the spec has changed back.

use k8s_openapi::jiff::Timestamp;
use mesoscloud_common::cloud::hash::content_hash;
use mesoscloud_crds::spec::Implementation;
use mesoscloud_marathon_api::takeover::{Outcome, Report};

use crate::state::takeover::{Record, Setback, Step};

/// The pause before a step is tried again while a Marathon serves. It doubles with each outage.
const PAUSE_SECONDS: u32 = 20;
const MAX_PAUSE_SECONDS: u32 = 3600;
/// The same while none does.
const STOPPED_PAUSE_SECONDS: u32 = 2;

pub struct Seen {
    /// The record of the live StatefulSet.
    pub record: Option<Record>,
    /// Whether the StatefulSet was deleted during the change.
    pub is_record_lost: bool,
    /// How the Job of its attempt has ended.
    pub result: Option<Report>,
    /// The Marathon of the live pod template.
    pub present: Implementation,
    /// That of the spec.
    pub wanted: Implementation,
    /// Whether no pod of Marathon is left, and none will be created.
    pub is_stopped: bool,
    /// The code with which the user has approved the way back.
    pub approval: Option<String>,
    /// The generation of the spec.
    pub generation: Option<i64>,
    pub now: Timestamp,
}

#[derive(Debug, PartialEq)]
pub enum Next {
    /// The change is given up.
    Stay,
    /// It goes on with this record.
    Continue(Record),
    /// It is complete, and this Marathon starts.
    Switch(Implementation),
}

pub fn next(seen: &Seen) -> Next {
    let (first, stopped) = match seen.present {
        Implementation::Mesosphere => (Step::Prepare, Step::Commit),
        Implementation::MesosCloud => (Step::Preview, Step::Confirm),
    };
    if seen.is_record_lost {
        return Next::Continue(seen.attempt(stopped, 0, 0, None));
    }
    let is_stopping = seen
        .record
        .as_ref()
        .is_some_and(|record| record.step.stops_marathon());
    if !is_stopping && seen.present == seen.wanted {
        return Next::Stay;
    }
    let Some(record) = seen
        .record
        .as_ref()
        .filter(|record| is_stopping || record.step == first)
    else {
        return Next::Continue(seen.attempt(first, 0, 0, None));
    };
    let Some(result) = &seen.result else {
        return Next::Continue(record.clone());
    };
    let outages = record.outages;
    let begin = |step| Next::Continue(seen.attempt(step, 0, outages, None));
    let repeat = |step, outages: u32, setback| {
        let pause = PAUSE_SECONDS.saturating_mul(2_u32.saturating_pow(outages));
        Next::Continue(seen.attempt(step, pause.min(MAX_PAUSE_SECONDS), outages, Some(setback)))
    };
    let switch = |other| {
        if seen.is_stopped {
            Next::Switch(other)
        } else {
            Next::Continue(record.clone())
        }
    };
    let setback = Setback {
        message: one_line(result),
        // An error may pass, such as that of an election; one that repeats needs a look.
        needs_person: result.needs_user() || result.outcome == Outcome::Failed && record.setback.is_some(),
        code: None,
    };
    match (record.step, result.outcome) {
        (Step::Prepare, Outcome::Prepared | Outcome::TakenOver) => begin(Step::Commit),
        (Step::Commit, Outcome::TakenOver) => switch(Implementation::MesosCloud),
        (Step::Revert { .. }, Outcome::Reverted) => switch(Implementation::Mesosphere),
        // The original's data counts already, so nothing is left to approve.
        (Step::Preview | Step::Confirm, Outcome::Reverted) => begin(Step::Revert {
            discards_changes: false,
        }),
        (Step::Preview | Step::Confirm, Outcome::Ready | Outcome::Unconfirmed) => {
            let code = Some(approval_code(seen.generation, result));
            if seen.approval == code {
                let discards_changes = result.outcome == Outcome::Unconfirmed;
                return begin(match record.step {
                    Step::Preview if discards_changes => Step::Confirm,
                    _ => Step::Revert { discards_changes },
                });
            }
            let outages = outages.saturating_add(record.step.stops_marathon().into());
            let needs_person = true;
            repeat(
                first,
                outages,
                Setback {
                    needs_person,
                    code,
                    ..setback
                },
            )
        }
        (Step::Prepare | Step::Preview, _) => repeat(first, outages, setback),
        (_, Outcome::Changed | Outcome::Blocked | Outcome::Unconfirmed) => {
            repeat(first, outages.saturating_add(1), setback)
        }
        (step, _) => Next::Continue(seen.attempt(step, STOPPED_PAUSE_SECONDS, outages, Some(setback))),
    }
}

impl Seen {
    /// Whether the attempt of this record runs. It only does after the record has been stored.
    pub fn has_job(&self, record: &Record) -> bool {
        // The clock may have been set back.
        let waited = self.now.duration_since(record.since).as_secs().unsigned_abs();
        let code = record.setback.as_ref().and_then(|setback| setback.code.as_ref());
        let is_approved = code.is_some() && code == self.approval.as_ref();
        // The other commands wait by themselves.
        let can_begin = record.step != Step::Confirm || self.is_stopped;
        self.record.as_ref() == Some(record) && can_begin && (waited >= record.pause.into() || is_approved)
    }

    fn attempt(&self, step: Step, pause: u32, outages: u32, setback: Option<Setback>) -> Record {
        Record {
            step,
            since: self.now,
            pause,
            outages,
            setback,
        }
    }
}

/// The tasks that restart are left out, because they change by themselves. Without outages, the code is that of earlier releases.
fn approval_code(generation: Option<i64>, report: &Report) -> String {
    let mut hash = content_hash(&(generation, &report.changes, report.omitted.changes));
    if !report.outages.is_empty() {
        hash = content_hash(&(hash, &report.outages, report.omitted.outages));
    }
    format!("{hash:.8}")
}

/// A report as it stands in a condition.
fn one_line(report: &Report) -> String {
    let mut report = report.clone();
    // The rest says what to type next, which the operator does itself.
    if matches!(report.outcome, Outcome::Changed | Outcome::Unconfirmed) {
        report
            .message
            .truncate(report.message.find(';').unwrap_or(usize::MAX));
    }
    report.to_string().replacen("\n  ", ": ", 1).replace("\n  ", "; ")
}

#[cfg(test)]
mod tests {
    use Implementation::{MesosCloud as Ours, Mesosphere as Original};
    use Outcome::{Blocked, Changed, Failed, Prepared, Ready, Reverted, TakenOver, Unconfirmed};
    use k8s_openapi::jiff::SignedDuration;
    use mesoscloud_marathon_api::takeover::{Change, ChangeKind, Obstacle};

    use super::*;

    const REVERT: Step = Step::Revert {
        discards_changes: false,
    };

    /// The situation in which the Job of a step has ended, and the spec still asks for the change.
    fn ended(step: Step, result: Report) -> Seen {
        let is_takeover = matches!(step, Step::Prepare | Step::Commit);
        let (present, wanted) = if is_takeover {
            (Original, Ours)
        } else {
            (Ours, Original)
        };
        let mut seen = Seen {
            record: None,
            is_record_lost: false,
            result: Some(result),
            present,
            wanted,
            is_stopped: step.stops_marathon(),
            approval: None,
            generation: Some(2),
            now: Timestamp::UNIX_EPOCH,
        };
        seen.record = Some(seen.attempt(step, 0, 0, None));
        seen.now += SignedDuration::from_secs(1);
        seen
    }

    fn record(seen: &Seen) -> Record {
        match next(seen) {
            Next::Continue(record) => record,
            other => panic!("{other:?}"),
        }
    }

    fn summary(seen: &Seen) -> String {
        match next(seen) {
            Next::Continue(record) => format!("{:?} in {}", record.step, record.pause),
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn a_marathon_starts_only_when_its_data_is_known_to_count() {
        // The step, its outcome, and what follows; and what follows if the spec has changed back.
        for (step, outcome, expected, taken_back) in [
            (Step::Prepare, Prepared, "Commit in 0", "Stay"),
            (Step::Prepare, TakenOver, "Commit in 0", "Stay"),
            (Step::Prepare, Blocked, "Prepare in 20", "Stay"),
            (Step::Prepare, Failed, "Prepare in 20", "Stay"),
            (Step::Commit, TakenOver, "Switch(MesosCloud)", ""),
            (Step::Commit, Changed, "Prepare in 40", ""),
            (Step::Commit, Blocked, "Prepare in 40", ""),
            (Step::Commit, Failed, "Commit in 2", ""),
            (Step::Commit, Reverted, "Commit in 2", ""),
            (Step::Preview, Ready, "Preview in 20", "Stay"),
            (Step::Preview, Blocked, "Preview in 20", "Stay"),
            (REVERT, Reverted, "Switch(Mesosphere)", ""),
            (REVERT, Unconfirmed, "Preview in 40", ""),
            (REVERT, Failed, "Revert { discards_changes: false } in 2", ""),
        ] {
            let mut seen = ended(step, Report::new(outcome, ""));
            assert_eq!(summary(&seen), expected, "{step:?} {outcome:?}");
            seen.wanted = seen.present.clone();
            let taken_back = if taken_back.is_empty() {
                expected
            } else {
                taken_back
            };
            assert_eq!(summary(&seen), taken_back, "{step:?} {outcome:?}");
        }
        let mut seen = ended(Step::Commit, Report::new(TakenOver, ""));
        seen.is_stopped = false;
        assert_eq!(Some(record(&seen)), seen.record);
    }

    #[test]
    fn an_approval_holds_only_for_the_changes_and_the_spec_that_it_was_given_for() {
        let preview = |step, ids: &[&str]| {
            let kind = ChangeKind::Scaled;
            let changes = ids.iter().map(|id| Change {
                id: (*id).to_owned(),
                kind,
            });
            let report = Report {
                changes: changes.collect(),
                ..Report::new(Unconfirmed, "")
            };
            ended(step, report)
        };
        let approval = record(&preview(Step::Preview, &["/a"])).setback.unwrap().code;
        for (step, ids, generation, expected) in [
            (Step::Preview, &["/a"][..], 2, "Confirm in 0"),
            (Step::Preview, &["/a", "/b"], 2, "Preview in 20"),
            (Step::Preview, &["/a"], 4, "Preview in 20"),
            (
                Step::Confirm,
                &["/a"],
                2,
                "Revert { discards_changes: true } in 0",
            ),
            (Step::Confirm, &["/a", "/b"], 2, "Preview in 40"),
        ] {
            let mut seen = preview(step, ids);
            (seen.approval, seen.generation) = (approval.clone(), Some(generation));
            assert_eq!(summary(&seen), expected, "{ids:?} {generation}");
        }
    }

    #[test]
    fn an_approval_names_the_apps_that_will_be_down_and_holds_only_for_them() {
        let preview = |apps: &[&str]| {
            let mut report = Report::new(Unconfirmed, "");
            report.outages = apps.iter().map(|app| (*app).to_owned()).collect();
            ended(Step::Preview, report)
        };
        let setback = record(&preview(&["/a"])).setback.unwrap();
        assert!(setback.message.contains("/a will be down"), "{setback:?}");
        for (apps, expected) in [(&["/a"][..], "Confirm in 0"), (&["/a", "/b"], "Preview in 20")] {
            let mut seen = preview(apps);
            seen.approval.clone_from(&setback.code);
            assert_eq!(summary(&seen), expected, "{apps:?}");
        }
    }

    #[test]
    fn only_lasting_obstacles_and_repeated_errors_need_a_person() {
        let blocked = |obstacle: Obstacle| Report::blocked(vec![obstacle.of("/a")]);
        for (report, first, second) in [
            (blocked(Obstacle::transient("it is deployed")), false, false),
            (blocked(Obstacle::lasting("it is a pod")), true, true),
            (Report::new(Failed, "/a: no leader"), false, true),
        ] {
            let mut seen = ended(Step::Prepare, report);
            for expected in [first, second] {
                seen.record = Some(record(&seen));
                let setback = seen.record.clone().unwrap().setback.unwrap();
                assert_eq!(setback.needs_person, expected, "{setback:?}");
                assert!(setback.message.contains("/a: ") && !setback.message.contains('\n'));
            }
        }
    }

    #[test]
    fn a_job_runs_after_its_record_is_stored_and_its_pause_is_over() {
        let mut seen = ended(Step::Commit, Report::new(Changed, ""));
        seen.record.as_mut().unwrap().outages = u32::MAX;
        let record = record(&seen);
        for (is_stored, seconds, expected) in [
            (false, 3600, false),
            (true, 3599, false),
            (true, 3600, true),
            (true, -3600, true),
        ] {
            seen.record = is_stored.then(|| record.clone());
            seen.now = record.since + SignedDuration::from_secs(seconds);
            assert_eq!(seen.has_job(&record), expected, "{is_stored} {seconds}");
        }
    }
}
