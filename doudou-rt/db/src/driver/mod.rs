//! Pools, connections and errors of sqlx, behind types that are the same for every database.

mod classify;
mod connection;
mod pool;
mod reserve;

pub(crate) use classify::classify;
pub(crate) use connection::{Connection, Outcome};
pub(crate) use pool::{Pool, connect_mysql};
