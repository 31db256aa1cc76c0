//! The engine of jobs on each database server. `tests/core` runs the same tests on SQLite.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

/// Defines tests that take the URL of an empty database, and run on each kind.
macro_rules! on_each {
    ($($name:ident),* $(,)?) => {
        mod mysql {$(
            #[tokio::test]
            async fn $name() {
                for server in crate::server::servers() {
                    super::$name(&server.database("jobs").await.url).await;
                }
            }
        )*}
        mod postgres {$(
            #[tokio::test]
            async fn $name() {
                for server in crate::production::servers() {
                    let database = server.database("jobs").await;
                    let url = crate::production::url_for(&database.url, stringify!($name));
                    if url != database.url {
                        // The test's role can't create the tables.
                        crate::open(&database.url).await;
                    }
                    super::$name(&url).await;
                }
            }
        )*}
    };
}

mod attempts;
mod keys;
mod operating;
#[path = "../../../tests/ddl/postgres_server.rs"]
mod postgres_server;
#[allow(dead_code, reason = "the data tests use the rest")]
#[path = "../data/production.rs"]
mod production;
mod schedules;
#[path = "../../../tests/ddl/server.rs"]
mod server;
mod servers;
#[allow(dead_code, reason = "other test programs use the rest")]
#[path = "../../../src/skip.rs"]
mod skip;
mod storing;
mod support;
mod trouble;
mod workers;

use self::support::*;
