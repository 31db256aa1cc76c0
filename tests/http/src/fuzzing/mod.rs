//! The fuzz targets. The suite runs them on seeded inputs, and `tests/fuzz` gives them to libFuzzer.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod choices;
pub mod requests;
pub mod svc;
mod values;
