//! The ORM, tenants and jobs on SQLite and on real servers, with one test body for all.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

/// Defines a test that runs on an empty SQLite database, and on each server.
macro_rules! on_each {
    ($($name:ident),* $(,)?) => {
        mod sqlite {$(
            #[tokio::test]
            async fn $name() {
                let db = doudou_db::Db::test_on("sqlite::memory:", crate::dao::TABLES).await;
                // Spawning proves that the futures are `Send`.
                tokio::spawn(super::$name(db)).await.unwrap();
            }
        )*}
        mod mysql {$(
            #[tokio::test]
            async fn $name() {
                for server in doudou_test_support::mysql_server::servers() {
                    let tables = doudou_test_tables::dao::TABLES;
                    super::$name(doudou_db::Db::test_on(&server.url, tables).await).await;
                }
            }
        )*}
        mod postgres {$(
            #[tokio::test]
            async fn $name() {
                for server in doudou_test_support::production::servers() {
                    let tables = doudou_test_tables::dao::TABLES;
                    let opened = doudou_test_support::production::database(server, tables, stringify!($name));
                    let (db, _guard) = opened.await;
                    super::$name(db).await;
                }
            }
        )*}
    };
}

/// Defines tests that take the URL of an empty database, and run on each kind.
macro_rules! on_each_url {
    ($($name:ident),* $(,)?) => {
        mod mysql {$(
            #[tokio::test]
            async fn $name() {
                for server in doudou_test_support::mysql_server::servers() {
                    super::$name(&server.database("jobs").await.url).await;
                }
            }
        )*}
        mod postgres {$(
            #[tokio::test]
            async fn $name() {
                for server in doudou_test_support::production::servers() {
                    let database = server.database("jobs").await;
                    let url = doudou_test_support::production::url_for(&database.url, stringify!($name));
                    if url != database.url {
                        // The test's role can't create the tables.
                        crate::jobs::open(&database.url).await;
                    }
                    super::$name(&url).await;
                }
            }
        )*}
    };
}

mod basics;
mod batches;
mod bulk;
mod cancellation;
mod contended;
mod credentials;
mod dates;
mod differential;
mod faults;
mod foreign;
mod given_keys;
mod job_servers;
mod jobs;
mod keepalives;
mod kept;
mod legacy;
mod lent;
mod locks;
mod messages;
mod mysql;
mod odd_arguments;
mod outer_row;
mod pitfalls;
mod pool;
mod postgres;
mod proxies;
mod proxy;
mod read_back;
mod read_only;
mod recording;
mod refusals;
mod relations;
mod running;
mod search;
mod search_scripts;
mod sessions;
mod setup;
mod single_statements;
mod size;
mod sync_log;
mod tenants;
mod triggers;
mod trips;
mod unprepared;
mod upserts;
mod views;
mod warnings;
mod widths;
mod zones;

use doudou_test_support::orm::{all_urls, urls};
use doudou_test_support::production;
use doudou_test_tables::dao;

use self::basics::{named, names, quoted, start};
