//! Process tests of the example: startup, valid and invalid requests, and shutdown.

// A failed setup step fails the test.

mod bodies;
mod calls;
mod cluster;
mod databases;
mod end;
mod management;
pub(crate) mod process;
mod readme;
mod refusals;
mod settings;
mod start;
