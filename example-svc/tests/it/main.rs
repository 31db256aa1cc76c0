//! Tests of the service: its database, its rules and its HTTP interface.

// A failed `unwrap` is a failed test.
#![allow(clippy::unwrap_used)]

mod database;
mod http;
mod users;
