//! Tests of the engine as a whole.

mod changes;
mod fixtures;
mod grace_period;
mod kills;
mod replacements;
mod round_trip;
mod scenarios;
mod simulation;
pub(super) mod stored_release;
