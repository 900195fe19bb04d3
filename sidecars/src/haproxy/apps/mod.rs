//! In front of the apps. The operator writes the part that is the same for any apps (`base`), and the agent appends the listeners and
//! backends (`routing`).

mod base;
mod routing;

pub use self::base::{DRAIN, config};
pub use self::routing::{Backend, Mode, NOBODY, OWN_PORTS, Routing, SERVER_OPTIONS, Servers, base_of};
