//! The takeover of an original Marathon: what stands in its way, what each command reports, and how far it has come.
//!
//! | `mesoscloud-marathon takeover …` | succeeds with | or else |
//! |---|---|---|
//! | `check` | `Ready`, `TakenOver` | `Blocked` |
//! | `prepare` | `Prepared`, `TakenOver` | `Blocked` |
//! | `commit` | `TakenOver` | `Changed`, `Blocked` |
//! | `revert --dry-run` | `Ready`, `Reverted` | `Unconfirmed`, `Blocked` |
//! | `revert` | `Reverted` | `Unconfirmed`, `Blocked` |
//!
//! Each command can also end with [`Outcome::Failed`].

mod definition;
mod deployment;
mod info;
mod mark;
mod obstacle;
mod original;
mod report;

pub use self::definition::read_definition;
pub use self::deployment::{OriginalAction, OriginalDeployment, OriginalStep};
pub use self::info::{Info, ShownSettings};
pub use self::mark::{MARK_NODE, Mark, Phase};
pub use self::obstacle::Obstacle;
pub use self::original::{Original, OriginalApp, OriginalGroup, Responses, obstacles};
pub use self::report::{Change, ChangeKind, ContinuedDeployment, MAX_REPORT_BYTES, Omitted, Outcome, Report};
