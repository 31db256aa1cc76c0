//! Writes that meet existing or locked rows.

use doudou_data_tests::dao::user::{self, EMAIL, ID, NAME, SCORE, TEAM_ID};
use doudou_db::{Backend, Db, Error, Result};
use futures_util::future::try_join_all;

use crate::{named, names};

on_each!(a_duplicate_is_ignored_and_nothing_else, an_upsert_counts_up, workers_skip_locked_rows,);

async fn a_duplicate_is_ignored_and_nothing_else(db: Db) {
    let inserted = try_join_all((0..16).map(|_| db.insert_or_ignore(named("a")))).await.unwrap();
    assert_eq!(inserted.iter().flatten().count(), 1);
    let in_transaction = db.transaction(async |db| -> Result<()> {
        let row = db.insert_or_ignore(named("b").with(EMAIL.set("b@"))).await?;
        assert_eq!(row.unwrap().name, "b");
        assert_eq!(db.insert_or_ignore(named("a").with(SCORE.set(1))).await?, None);
        assert_eq!(db.insert_or_ignore(named("c").with(EMAIL.set("b@"))).await?, None);
        fails!(db.insert_or_ignore(named("c").with(TEAM_ID.set(9))), Error::ForeignKey { .. });
        db.insert(named("d")).await.map(drop)
    });
    in_transaction.await.unwrap();
    assert_eq!(names(&db).await, ["a", "b", "d"]);
    assert!(!db.exists(SCORE.is_not_null()).await.unwrap());
}

async fn an_upsert_counts_up(db: Db) {
    let count = async |db: Db| {
        let row = named("a").with([SCORE.set(1), EMAIL.set("first")]);
        db.upsert_with(row, user::unique::NAME_IDX, SCORE.increase(1)).await
    };
    let mut rows = try_join_all((0..16).map(|_| count(db.clone()))).await.unwrap();
    rows.extend(try_join_all((0..8).map(|_| db.transaction(count))).await.unwrap());
    rows.sort_by_key(|row| row.score);
    assert!(rows.iter().map(|row| row.score).eq((1..=24).map(Some)));
    let other = named("a").with(EMAIL.set("second"));
    let kept = db.upsert_with(other, user::unique::NAME_IDX, []).await.unwrap();
    assert_eq!(kept.email.unwrap(), "first");
}

async fn workers_skip_locked_rows(pool: Db) {
    pool.insert_many(["a", "b", "c"].map(named)).await.unwrap();
    let take = async |db: Db| db.list(ID.gt(0).skip_locked().limit(2).select(NAME)).await;
    let first = pool.transaction(async |db| -> Result<()> {
        assert_eq!(take(db.clone()).await?, ["a", "b"]);
        if db.backend() != Backend::Sqlite {
            let pool = pool.clone();
            let second = tokio::spawn(async move {
                pool.transaction(async |db| db.list(user::all().skip_locked()).await).await
            });
            assert!(second.await.unwrap()?.iter().map(|row| &row.name).eq(["c"]));
        }
        Ok(())
    });
    first.await.unwrap();
    let counted = user::all().skip_locked().select(doudou_db::count());
    fails!(pool.list(counted), Error::Unsupported(_), "skip_locked");
}
