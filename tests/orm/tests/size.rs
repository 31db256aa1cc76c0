//! Deep pages, long lists and large statements.

use doudou_db::{Db, Error};
use doudou_test_support::fails;
use doudou_test_support::mysql_server;
use doudou_test_tables::dao::{log, user};

use crate::{named, start, urls};

on_each!(a_statement_beyond_a_limit_is_invalid);

async fn a_statement_beyond_a_limit_is_invalid(db: Db) {
    let transaction = db.transaction(async |db| {
        assert_eq!(db.count(user::ID.is_in(0..32_000_u64)).await?, 0);
        fails!(db.list(user::ID.is_in(0..70_000_u64)), Error::Invalid { .. }, "70000 arguments");
        fails!(db.page(user::ID.is_in(0..35_000_u64), 1, 5), Error::Invalid { .. }, "twice");
        // PostgreSQL's `text` holds a gigabyte.
        if db.backend() != doudou_db::Backend::Postgres {
            let line = log::New {}.with(log::LINE.set("x".repeat(70 << 20)));
            fails!(db.insert_many([line]), Error::Invalid { .. });
        }
        db.insert(named("a")).await
    });
    transaction.await.unwrap();
}

/// Returns a measure of the rows that a connection has read so far.
async fn work(db: &Db, steps: &std::sync::atomic::AtomicU64) -> u64 {
    if db.sqlite_pool().is_some() {
        return steps.load(std::sync::atomic::Ordering::Relaxed);
    }
    let status = db.query::<(String, u64)>("SHOW SESSION STATUS LIKE 'Handler_read%'", ()).await;
    status.unwrap().iter().map(|(_, count)| count).sum()
}

#[tokio::test]
async fn a_deep_page_costs_what_an_early_one_does() {
    static STEPS: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);
    let (urls, _guard) = urls().await;
    for url in urls {
        let mut db = start(&url, &[("DB_POOL_SIZE", "1")]).await.unwrap();
        db.execute("CREATE INDEX by_score ON user (score)", ()).await.unwrap();
        // A third each is `NULL`, tied, and different.
        let score = |n: i32| [None, Some(0), Some(n)][n as usize % 3];
        db.insert_many((0..6000).map(|n| named(&n.to_string()).with(user::SCORE.set(score(n)))))
            .await
            .unwrap();
        if let Some(pool) = db.sqlite_pool().cloned() {
            let count = || STEPS.fetch_add(1, std::sync::atomic::Ordering::Relaxed) < u64::MAX;
            pool.acquire()
                .await
                .unwrap()
                .lock_handle()
                .await
                .unwrap()
                .set_progress_handler(10, count);
            db = pool.into();
        } else {
            db.execute("ANALYZE TABLE user", ()).await.unwrap();
        }
        for order in [user::SCORE.asc(), user::SCORE.desc(), user::ID.desc()] {
            let mut costs = Vec::new();
            // For a page near the start, MariaDB 10.11 prefers to sort a table as small as this.
            for skipped in [1900, 3900, 5900] {
                let cursor =
                    db.page_after(user::all().sort(order), None, skipped).await.unwrap().next;
                let before = work(&db, &STEPS).await;
                db.page_after(user::all().sort(order), cursor.as_deref(), 20).await.unwrap();
                costs.push(work(&db, &STEPS).await - before);
            }
            // Reading the earlier rows would cost at least one unit for every other row.
            assert!(costs.iter().all(|cost| (1..500).contains(cost)), "{url} {order:?}: {costs:?}");
        }
    }
}

#[tokio::test]
async fn batches_of_many_sizes_do_not_stay_prepared() {
    for server in mysql_server::servers() {
        let schema = server.database("prepared").await;
        let db = start(&schema.url, &[("DB_POOL_SIZE", "1")]).await.unwrap();
        let count = async |name: &str| {
            let sql = format!("SHOW SESSION STATUS LIKE 'Com_stmt_{name}'");
            db.query::<(String, u64)>(&sql, ()).await.unwrap()[0].1
        };
        for size in (0..40).map(|step| 2000 + step / 2) {
            db.count(user::ID.is_in(0..size as u64)).await.unwrap();
        }
        // The budget holds eight of these lists.
        assert!(count("prepare").await - count("reprepare").await - count("close").await <= 12);
        let before = count("prepare").await;
        db.insert_many((0..10_000).map(|n| named(&n.to_string()))).await.unwrap();
        assert!(count("prepare").await - before <= 5);
    }
}
