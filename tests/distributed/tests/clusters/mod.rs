//! Clusters, host lists and load balancers. `tests/run --soak clusters` adds the ignored tests.

mod galera;
mod group;
mod mariadb;
mod postgres;
pub(crate) mod servers;

use doudou_distributed_tests::dao;
use doudou_rt::db::{Db, Options, Result, SyncMode};

/// Connects, and creates the tables.
async fn start(url: &str, allow_unsafe_topology: bool) -> Result<Db> {
    let mut options = Options::new(url)?;
    options.sync = SyncMode::Apply;
    options.allow_unsafe_topology = allow_unsafe_topology;
    let db = Db::connect_with(options).await?;
    db.sync(dao::TABLES).await.map(|_| db)
}

#[track_caller]
fn assert_refused<T, E: std::fmt::Display>(result: Result<T, E>, cause: &str) {
    let error = result.map(drop).map_err(|error| error.to_string()).unwrap_err();
    assert!(error.contains(cause) && error.contains("DB_ALLOW_UNSAFE_TOPOLOGY=true"), "{error}");
}
