//! What the state does when something happens: a request, an offer, a status, the result of a check, or the passing of time.

mod adoption;
mod announce;
mod candidate;
mod checks;
mod kill;
mod make_room;
mod master;
mod offers;
pub mod operations;
mod progress;
mod reserved_offers;
mod residents;
mod revival;
mod rollback;
mod settle;
mod status;
mod unreachable;
mod waiting;
