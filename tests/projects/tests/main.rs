//! The generators in real packages and on large inputs, and checks of the repository itself.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod growth;
mod packages;
mod repository;
