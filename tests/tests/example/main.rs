//! Process tests of the example: startup, valid and invalid requests, and shutdown.

// A failed setup step fails the test.
#![allow(clippy::unwrap_used)]

mod bodies;
mod calls;
mod cluster;
mod databases;
mod end;
mod management;
mod process;
mod readme;
mod refusals;
#[path = "../ddl/server.rs"]
mod server;
mod settings;
mod start;
mod wire;
