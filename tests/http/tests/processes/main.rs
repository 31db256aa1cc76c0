//! Servers as processes: the example, faulty clients, clusters, and pages in a browser.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod browser;
mod cluster;
mod example;
mod faults;
mod fleet;
