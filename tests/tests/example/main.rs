//! Process tests of the example: startup, valid and invalid requests, and shutdown.

// A failed setup step fails the test.
#![allow(clippy::unwrap_used)]

mod bodies;
mod calls;
mod cluster;
mod databases;
mod end;
#[path = "../ddl/executable.rs"]
mod executable;
mod management;
#[path = "../ddl/postgres_server.rs"]
mod postgres_server;
mod process;
mod readme;
mod refusals;
#[path = "../ddl/server.rs"]
mod server;
mod settings;
mod start;
mod wire;
