//! The parser and the program, without a database server.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod cli;
mod parse;
