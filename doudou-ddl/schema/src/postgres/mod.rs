//! PostgreSQL: its column types and names, its catalogue, its comparison, and a session.

#[cfg(feature = "postgres")]
pub mod connect;
mod lex;
pub mod names;
pub mod types;
