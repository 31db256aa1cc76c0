//! Compares declared tables with a database, and changes the database to match.
//!
//! This crate is an implementation detail of doudou-ddl and doudou-db. Use their interfaces: this
//! one can change in any release.

#[cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]
pub mod connection;
pub mod declared;
mod fills;
mod kind;
pub mod matching;
pub mod mysql;
#[cfg(any(feature = "mysql", feature = "postgres"))]
mod network;
pub mod parallel;
pub mod plan;
pub mod postgres;
#[cfg(any(feature = "mysql", feature = "postgres"))]
mod relay;
#[cfg(feature = "sqlite")]
pub mod sqlite;
#[cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]
pub mod target;

#[cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]
pub use connection::Connection;
pub use fills::{Fill, fills};
pub use kind::{Kind, is_required};
