//! Concurrent upserts need no retries.

use std::time::Duration;

use doudou_db::{Db, Isolation, Result, Transaction};
use doudou_test_support::fails;
use doudou_test_support::mysql_server;
use doudou_test_support::selection::Server;
use doudou_test_tables::dao::user::{self, EMAIL, SCORE};
use tokio::task::JoinSet;

use crate::{named, names, start};

on_each!(concurrent_upserts_make_one_row, an_upsert_that_updates_takes_no_id_and_sets_on_update);

async fn an_upsert_that_updates_takes_no_id_and_sets_on_update(db: Db) {
    let old = chrono::DateTime::from_timestamp(1 << 30, 0);
    let mut row = db.insert(named("a").with(user::UPDATED_AT.set(old))).await.unwrap();
    row.score = Some(1);
    assert!(db.upsert(&row, user::unique::NAME_IDX).await.unwrap().times.updated_at > old);
    let given = named("a").with(user::UPDATED_AT.set(old));
    assert_eq!(
        db.upsert(given.clone(), user::unique::NAME_IDX).await.unwrap().times.updated_at,
        old
    );
    db.transaction(async |db| db.upsert(given, user::unique::NAME_IDX).await).await.unwrap();
    assert_eq!(db.insert(named("b")).await.unwrap().id, 2);
}

async fn concurrent_upserts_make_one_row(db: Db) {
    let upsert = |score: i32| db.upsert(named("a").with(SCORE.set(score)), user::unique::NAME_IDX);
    let rows = futures_util::future::try_join_all((0..32).map(upsert)).await.unwrap();
    assert!(rows.iter().map(|row| row.score).eq((0..32).map(Some)));
    let upsert = |score: i32| {
        let row = named("a").with(SCORE.set(score));
        db.transaction(async |db| db.upsert(row, user::unique::NAME_IDX).await)
    };
    futures_util::future::try_join_all((0..8).map(upsert)).await.unwrap();
    assert_eq!(names(&db).await, ["a"]);
}

/// Starts four upserts that wait for an uncommitted row with their key, then commits or undoes it.
async fn race(pool: &Db, name: &str, transaction: Option<Transaction>, commit: bool) {
    let row = named(name).with(EMAIL.set(name));
    let mut tasks = JoinSet::new();
    let first = pool.transaction(async |db| -> Result<()> {
        db.upsert(row.clone(), user::unique::EMAIL_IDX).await?;
        for score in 0..4 {
            let pool = pool.clone();
            let row = row.clone().with(SCORE.set(score));
            tasks.spawn(async move {
                let upsert = async |db: Db| db.upsert(row.clone(), user::unique::EMAIL_IDX).await;
                let stored = match transaction {
                    Some(settings) => pool.transaction_with(settings, upsert).await,
                    None => upsert(pool).await,
                };
                assert_eq!(stored.unwrap().score, Some(score), "{transaction:?}");
            });
        }
        let waiting = "SELECT count(*) FROM information_schema.PROCESSLIST \
                       WHERE db = DATABASE() AND command IN ('Execute', 'Query') \
                       AND info LIKE '%`user`%' AND id <> CONNECTION_ID()";
        while db.query::<u8>(waiting, ()).await? != [4] {
            assert!(tasks.try_join_next().is_none());
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        if commit { Ok(()) } else { Err(doudou_db::Error::Aborted) }
    });
    assert_eq!(first.await.is_ok(), commit);
    tasks.join_all().await;
}

#[tokio::test]
async fn upserts_of_one_new_key_do_not_deadlock_and_fire_each_trigger_once() {
    use Isolation::{ReadCommitted, RepeatableRead, Serializable};
    // This is the default from MariaDB 11.6.2.
    let strict = Server::MariaDb.is_selected().then(|| {
        let options = ["--innodb-snapshot-isolation=ON"];
        &*Box::leak(Box::new(mysql_server::private("-snapshot", &options, &[])))
    });
    for server in mysql_server::servers().chain(strict) {
        let schema = server.database("upserts").await;
        let db = start(&schema.url, &[]).await.unwrap();
        let trigger =
            "CREATE TRIGGER t BEFORE UPDATE ON user FOR EACH ROW INSERT INTO log VALUES ('')";
        schema.run(trigger).await.unwrap();
        for level in [ReadCommitted, RepeatableRead, Serializable] {
            race(&db, &format!("{level:?}"), Some(Transaction::new().isolation(level)), true).await;
        }
        assert_eq!(schema.column("SELECT count(*) FROM log").await, ["12"]);
        race(&db, "committed", None, true).await;
        race(&db, "undone", None, false).await;
        assert_eq!(names(&db).await.len(), 5);
        if strict.is_some_and(|strict| std::ptr::eq(server, strict)) {
            // The rest of the transaction keeps its protection against lost updates.
            let other = Db::connect(&schema.url).await.unwrap();
            let stale = db.transaction(async |db| {
                db.upsert(named("new"), user::unique::NAME_IDX).await?;
                other.patch(1, SCORE.set(-1)).await?;
                db.patch(1, SCORE.set(-2)).await
            });
            fails!(stale, doudou_db::Error::Deadlock);
        }
    }
}
