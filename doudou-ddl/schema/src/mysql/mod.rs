//! MySQL and MariaDB: their model of a table, its SQL, its comparison, and a session.

#[cfg(feature = "mysql")]
pub mod database;
pub mod diff;
pub mod limits;
pub mod model;
pub mod normalise;
pub mod sql;
