//! Cluster nodes as processes that are terminated, killed and paused.
#![cfg(unix)]
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod process;
mod signals;
mod startup;
