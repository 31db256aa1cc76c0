//! Compares declared tables with a database, and changes the database to match.
//!
//! This crate is an implementation detail of doudou-ddl and doudou-db. Use their interfaces: this
//! one can change in any release.
#![cfg_attr(
    not(feature = "mysql-diff"),
    allow(dead_code, unused_imports, reason = "some shared code serves only MySQL's planner")
)]

#[cfg(feature = "connect")]
mod capacity;
#[cfg(feature = "connect")]
pub mod connection;
#[cfg(feature = "connect")]
mod dialect;
mod fills;
#[cfg(any(feature = "mysql", feature = "sqlite"))]
pub mod library;
pub mod matching;
pub mod mysql;
pub mod naming;
#[cfg(feature = "connect")]
pub mod own_tables;
pub mod plan;
pub mod postgres;
#[cfg(feature = "connect")]
pub mod release;
#[cfg(feature = "connect")]
pub mod reverse;
#[cfg(feature = "sqlite")]
pub mod sqlite;
#[cfg(feature = "connect")]
mod storage;

#[cfg(feature = "connect")]
pub use connection::Connection;
pub use doudou_model::{Kind, Program, declared, is_required, lexer, parallel};
pub use fills::{Fill, fills};
