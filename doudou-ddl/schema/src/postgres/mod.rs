//! PostgreSQL: its column types and names, its catalogue, its comparison, and a session.

mod lex;
pub mod names;
pub mod types;
