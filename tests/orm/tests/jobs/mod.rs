//! The engine of jobs. `tests/core` includes this module, so it must need no server.

mod attempts;
mod keys;
mod operating;
mod schedules;
mod storing;
mod successors;
mod support;
mod trouble;
pub(crate) mod workers;

pub(crate) use self::support::*;
