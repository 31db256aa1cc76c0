//! Compares declared tables with a database, and changes the database to match.
//!
//! This crate is an implementation detail of doudou-ddl and doudou-db. Use their interfaces: this
//! one can change in any release.

pub mod declared;
pub mod matching;
pub mod mysql;
pub mod parallel;
pub mod plan;
pub mod postgres;
#[cfg(feature = "sqlite")]
pub mod sqlite;
