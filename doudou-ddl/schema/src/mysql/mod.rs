//! Reads and changes the tables of MySQL and MariaDB.
//!
//! The model is in doudou-model. `diff` needs no server, except for `diff::live`. `database` lists
//! the operations on a session.

#[cfg(feature = "mysql")]
mod apply;
pub(crate) mod capacity;
#[cfg(feature = "mysql")]
mod connection;
#[cfg(feature = "mysql")]
pub mod database;
pub mod describe;
#[cfg(feature = "mysql")]
mod dialect;
#[cfg(feature = "mysql")]
pub mod diff;
#[cfg(feature = "mysql")]
mod inspect;
#[cfg(feature = "mysql")]
mod remembered;
#[cfg(feature = "mysql")]
mod session;
#[cfg(feature = "mysql")]
mod steps;

#[cfg(feature = "mysql")]
pub use connection::Connection;
pub use doudou_model::mysql::{limits, lower, model, normalise, sql};

/// Returns a server's rules for the names of tables.
#[cfg(feature = "mysql")]
fn naming(server: &model::Server) -> crate::naming::Naming {
    use crate::naming::{Case, Naming};

    Naming::flat(if server.lower_case_tables { Case::Insensitive } else { Case::Sensitive })
}
