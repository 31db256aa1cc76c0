//! Tests of the service: its database, its rules and its HTTP interface.

// A failed `unwrap` is a failed test.
#![allow(clippy::unwrap_used)]

mod database;
mod http;
mod users;

use doudou_rt::db::{Db, Options, SyncMode};

/// Returns a database in memory with the five sample users.
async fn sample_database() -> Db {
    let mut options = Options::new("sqlite::memory:").unwrap();
    options.sync = SyncMode::Apply;
    example_svc::database::connect(options).await.unwrap()
}
