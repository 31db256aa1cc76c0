//! The parser and the program, without a database server.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

#[cfg(feature = "cli")]
mod cli;
mod parse;
