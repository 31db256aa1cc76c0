//! Reads and changes the tables of PostgreSQL.
//!
//! `model::lower` and `inspect` bring the structs and the database into one `model`.
//! `diff::compare` pairs them, and lets the server decide which types and expressions are the same.
//! `diff` then chooses the statements and counts the rows at stake, and `apply` executes them.

#[cfg(feature = "postgres")]
mod apply;
pub(crate) mod capacity;
#[cfg(feature = "postgres")]
pub mod citus;
#[cfg(feature = "postgres")]
mod connection;
#[cfg(feature = "postgres")]
mod describe;
#[cfg(feature = "postgres")]
mod dialect;
#[cfg(feature = "postgres")]
mod diff;
#[cfg(feature = "postgres")]
mod inspect;
#[cfg(feature = "postgres")]
mod model;
#[cfg(feature = "postgres")]
pub mod policies;
#[cfg(feature = "postgres")]
mod session;

#[cfg(feature = "postgres")]
pub use connection::Connection;
#[cfg(feature = "postgres")]
use doudou_model::postgres::{cursor, expression, lex, search};
pub use doudou_model::postgres::{names, types};
