//! Compiles the golden cases with warnings denied, and has the services that several tests call.
#![deny(warnings)]

// This crate has no unit tests, and the `cfg(test)` items of the cases must stay disabled.
#[cfg(not(test))]
#[path = "../cases/mod.rs"]
pub mod cases;
#[cfg(not(test))]
pub mod fuzzing;
#[cfg(all(doctest, feature = "full"))]
mod pages;
#[cfg(not(test))]
pub mod shop;
