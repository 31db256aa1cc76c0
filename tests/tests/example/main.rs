//! Process tests of the example: startup, valid and invalid requests, and shutdown.

// A failed setup step fails the test.
#![allow(clippy::unwrap_used)]

mod bodies;
mod calls;
mod cluster;
mod end;
mod management;
mod process;
mod readme;
mod refusals;
mod start;
mod wire;
