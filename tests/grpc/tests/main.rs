//! Calls the program `rpc-sink` with messages from prost-reflect. `tests/tools/grpc` has the clients
//! of other languages.
#![allow(clippy::unwrap_used, unreachable_pub)]

#[allow(dead_code)]
#[path = "../src/domain.rs"]
mod domain;
mod encoding;
mod envelope;
mod guards;
mod limits;
mod mirror;
mod operations;
mod recipe;
mod samples;
mod scramble;
mod sink;
mod streams;
