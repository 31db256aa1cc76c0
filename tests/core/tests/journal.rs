//! The journal mode of SQLite files.

use std::time::Duration;

use doudou_db::{Db, Error};
use doudou_ddl::sqlite;
use doudou_test_support::fails;
use sqlx::Connection as _;

use crate::{named, names, start};

fn url(folder: &tempfile::TempDir, query: &str) -> String {
    format!("sqlite://{}/a.db?{query}", folder.path().display())
}

async fn mode(db: &Db) -> String {
    let pool = db.sqlite_pool().unwrap();
    sqlx::query_scalar("PRAGMA journal_mode").fetch_one(pool).await.unwrap()
}

#[tokio::test]
async fn a_new_file_uses_wal_and_only_the_url_changes_the_mode() {
    let folder = tempfile::tempdir().unwrap();
    for (query, expected) in [
        ("mode=rwc", "wal"),
        ("mode=ro&journal_mode=truncate", "wal"),
        ("journal_mode=DELETE", "delete"),
        ("mode=rwc", "delete"),
        ("journal_mode=wal&mode=ro", "delete"),
        ("mode=rw&journal_mode=Truncate&cache=private", "truncate"),
        ("JOURNAL_MODE=persist", "persist"),
        ("journal_mode=wal", "wal"),
        ("", "wal"),
    ] {
        let db = start(&url(&folder, query), &[]).await.unwrap();
        assert_eq!(mode(&db).await, expected, "{query}");
        db.close().await;
    }
    fails!(Db::connect(&url(&folder, "journal_mode=off")), Error::Config(_), "wal, delete");
    start("sqlite::memory:?journal_mode=wal", &[]).await.unwrap();
}

#[tokio::test]
async fn an_empty_file_gets_wal_unless_it_is_read_only() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("a.db"), "").unwrap();
    for (query, expected) in [("mode=ro", "delete"), ("immutable=1", "delete"), ("", "wal")] {
        let db = Db::connect(&url(&folder, query)).await.unwrap();
        assert_eq!(mode(&db).await, expected, "{query}");
        db.close().await;
    }
}

#[tokio::test]
async fn a_file_in_use_cannot_leave_wal() {
    let folder = tempfile::tempdir().unwrap();
    let db = start(&url(&folder, "mode=rwc"), &[]).await.unwrap();
    let error = sqlite::open(&url(&folder, "journal_mode=delete"), Duration::ZERO).await;
    assert!(error.unwrap_err().to_string().contains("stop the other programs"));
    assert_eq!(mode(&db).await, "wal");
}

#[tokio::test]
async fn the_change_to_wal_waits_for_a_writer() {
    let folder = tempfile::tempdir().unwrap();
    let other = sqlite::open(&url(&folder, "mode=rwc&journal_mode=delete"), Duration::ZERO).await;
    let mut other = other.unwrap();
    let lock = other.begin_with("BEGIN IMMEDIATE").await.unwrap();
    let release = async {
        tokio::time::sleep(Duration::from_millis(200)).await;
        lock.rollback().await.unwrap();
    };
    let url = url(&folder, "");
    let (db, ()) = tokio::join!(Db::connect(&url), release);
    assert_eq!(mode(&db.unwrap()).await, "wal");
}

#[tokio::test]
async fn simultaneous_starts_on_a_new_file_all_work() {
    let folder = tempfile::tempdir().unwrap();
    let url = url(&folder, "mode=rwc");
    let starts = (0..8).map(async |number| {
        let db = start(&url, &[]).await.unwrap();
        db.insert(named(&number.to_string())).await.unwrap();
        db
    });
    let all = futures_util::future::join_all(starts).await;
    assert_eq!((names(&all[0]).await.len(), &*mode(&all[0]).await), (8, "wal"));
}
