//! Compares declared tables with a database, and changes the database to match.
//!
//! This crate is an implementation detail of doudou-ddl and doudou-db. Use their interfaces: this
//! one can change in any release.
#![cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]
#![cfg_attr(
    not(feature = "mysql"),
    allow(dead_code, unused_imports, reason = "some shared code serves only MySQL's planner")
)]

mod capacity;
pub mod connection;
mod dialect;
mod fills;
#[cfg(any(feature = "mysql", feature = "sqlite"))]
pub mod library;
pub mod matching;
pub mod mysql;
pub mod naming;
pub mod own_tables;
pub mod plan;
pub mod postgres;
pub mod release;
pub mod reverse;
#[cfg(feature = "sqlite")]
pub mod sqlite;
mod storage;

pub use connection::Connection;
pub use doudou_model::{Kind, Program, declared, is_required, lexer, parallel};
pub use fills::{Fill, fills};
