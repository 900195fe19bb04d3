//! The messages of Mesos' scheduler API v1, as far as Marathon uses them (`mesos.proto`, `scheduler.proto`).
//!
//! Fields and values that are not known here are ignored, so that a newer master can add some.

mod call;
mod event;
mod launch;
mod offer;
mod operator;
mod record_io;
mod resource;
mod values;

pub use mesoscloud_marathon_api::task::TaskState;

pub use self::call::{Call, Filters, FrameworkInfo, FrameworkScope, Operations, Request, TaskRef};
pub use self::event::{Event, Source, TaskStatus};
pub use self::launch::*;
pub use self::offer::{Attribute, Offer, Text};
pub use self::operator::{Agents, Frameworks};
pub use self::record_io::Decoder;
pub use self::resource::{DiskInfo, Owner, Portion, Resource};
pub use self::values::{Amount, Id, Nanoseconds, Range, Ranges, Scalar, Set};
