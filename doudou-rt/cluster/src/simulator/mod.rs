//! Tests the cluster's guarantees on a simulated network with virtual time and injected faults.
//!
//! Runs are deterministic: the same seed sends the same bytes at the same times.

mod cluster;
mod machine;
mod network;
mod node;
mod promises;
mod stream;
mod tests;
mod world;

use std::io::Write as _;

use machine::{Arrival, Machine};
use network::Network;
use node::{MachineClock, Node, Sent, Wire};
use world::{Capture, World};

/// Returns whether this is a soak run, which uses more seeds and longer scenarios.
fn is_soak() -> bool {
    std::env::var_os("DOUDOU_SOAK").is_some()
}

/// Prints a measurement, bypassing the test harness's output capture.
fn report(line: &str) {
    let _ = writeln!(std::io::stderr(), "{line}");
}
