//! MySQL and MariaDB: their model of a table, its SQL and its limits.
//!
//! doudou-ddl exports `model`, `normalise` and `sql`, so their items for doudou-schema are hidden.

pub mod limits;
pub mod locks;
pub mod lower;
pub mod model;
pub mod normalise;
pub mod sql;
