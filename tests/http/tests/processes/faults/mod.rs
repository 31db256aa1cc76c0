//! A server under attack or short of resources: responses, closed connections and bounded memory.
//! Resource use is read from `/proc`.
#![cfg(target_os = "linux")]
// A failed setup step fails the test.

mod bodies;
mod clients;
mod cors;
mod end;
mod files;
mod frames;
mod heads;
mod http2;
mod idle;
mod logs;
mod management;
mod metrics;
mod panics;
mod parameters;
mod process;
mod requests;
mod smuggling;
mod soak;
mod streams;
mod systemd;
