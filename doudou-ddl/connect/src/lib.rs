//! Reads which database a program uses, chooses one of its hosts, and logs in.
//!
//! This crate is an implementation detail of doudou-ddl and doudou-db. Use their interfaces: this
//! one can change in any release.
#![cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]

mod choice;
mod declaration;
mod error;
#[cfg(feature = "mysql")]
mod flags;
#[cfg(feature = "network")]
mod mismatch;
#[cfg(feature = "mysql")]
pub mod mysql;
#[cfg(feature = "network")]
mod network;
#[cfg(feature = "postgres")]
pub mod postgres;
#[cfg(feature = "network")]
mod relay;
mod replicas;
pub mod settings;
#[cfg(feature = "sqlite")]
pub mod sqlite;
mod target;
#[cfg(all(test, feature = "mysql", feature = "postgres", feature = "sqlite"))]
mod tests;
#[cfg(feature = "network")]
pub mod topology;
mod variables;
#[cfg(feature = "network")]
mod zone;
mod zone_mismatch;
#[cfg(not(feature = "network"))]
mod zoneless;

pub use declaration::Declaration;
pub use error::Error;
#[cfg(feature = "mysql")]
pub use flags::TlsFlags;
#[cfg(feature = "mysql")]
pub use mysql::Tls;
pub use replicas::Replicas;
pub use target::Target;
pub use variables::{Chosen, Lookup, Variable};
#[cfg(feature = "network")]
pub use zone::Zone;
pub use zone_mismatch::ZoneMismatch;
#[cfg(not(feature = "network"))]
pub use zoneless::Zone;
