//! Compiles the golden cases with warnings denied, and provides helpers for tests that run
//! programs.
#![deny(warnings)]

pub mod cargo;
// This crate has no unit tests, and the `cfg(test)` items of the cases must stay disabled.
#[cfg(not(test))]
#[path = "../cases/mod.rs"]
pub mod cases;
#[cfg(all(doctest, feature = "full"))]
mod pages;
#[cfg(not(test))]
pub mod shop;
// A failed setup step fails the test.
#[allow(clippy::unwrap_used, missing_docs)]
pub mod program;
mod skip;

pub use skip::skip;
