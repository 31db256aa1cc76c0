//! Table definitions, and the checks that need no server.
//!
//! This crate is an implementation detail of doudou-ddl and doudou-db. Use their interfaces: this
//! one can change in any release.

pub mod declared;
mod kind;
pub mod lexer;
pub mod mysql;
pub mod own_tables;
pub mod parallel;
pub mod postgres;
mod program;
pub mod sqlite;

pub use kind::{Kind, is_required};
pub use program::Program;
