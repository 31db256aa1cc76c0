//! Citus, the extension that spreads tables over a coordinator and its workers.
//!
//! Citus commits on several nodes atomically only if all written tables are in its metadata. A
//! write to an ordinary table of the coordinator commits apart from one on a worker.
//!
//! With `distribute-tenants`, `keys` adapts the wanted tables, and `diff::placement` plans their
//! distribution. The declared tables stay as they are, so the ORM and the version records see the
//! same keys on every database.

mod cluster;
mod hazards;
mod keys;
pub(super) mod sql;
pub(super) mod views;

pub(super) use cluster::Cluster;
