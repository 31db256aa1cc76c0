//! Cluster nodes as processes that are terminated, killed and paused.
#![cfg(unix)]
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod machine;
mod networks;
mod process;
mod signals;
mod startup;
