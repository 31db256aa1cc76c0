//! Writes that meet existing or locked rows.

use std::sync::atomic::{AtomicU8, Ordering};

use doudou_db::{Backend, Column, Db, Error, Filter, Isolation, Result, Transaction};
use doudou_test_support::fails;
use doudou_test_tables::dao::user::{self, EMAIL, ID, NAME, SCORE, TEAM_ID};
use doudou_test_tables::dao::{sample, team};
use doudou_test_tables::domain::Sample;
use futures_util::future::try_join_all;

use crate::{named, names};

on_each!(
    a_duplicate_is_ignored_and_nothing_else,
    an_upsert_counts_up,
    workers_skip_locked_rows,
    many_rows_are_upserted_as_one_by_one,
    concurrent_upserts_of_many_rows_agree,
    a_column_is_set_from_another,
    closures_move_and_change_their_captures,
    a_raw_filter_needs_no_annotation,
);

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

async fn many_rows_are_upserted_as_one_by_one(db: Db) {
    let index = user::unique::NAME_IDX;
    let scored = |(name, score): (&str, i32)| {
        named(name).with([SCORE.set(score), user::DELETED_AT.set(None)])
    };
    db.insert_many(["a", "b", "c"].map(named)).await.unwrap();
    db.delete_where(NAME.eq("c")).await.unwrap();
    let rows = [("d", 1), ("c", 2), ("a", 3), ("e", 4), ("d", 5)];
    let stored = db.upsert_many(rows.map(scored), index).await.unwrap();
    let stored: Vec<_> = stored.iter().map(|row| (row.id, row.score.unwrap())).collect();
    assert_eq!(stored, [(4, 1), (3, 2), (1, 3), (5, 4), (4, 5)]);
    assert_eq!(db.insert(named("f").with(EMAIL.set("taken"))).await.unwrap().id, 6);

    let mailed = |(name, mail): (&str, &str)| named(name).with(EMAIL.set(mail));
    for rows in [[("a", "a@"), ("g", "taken")], [("g", "g@"), ("b", "taken")]] {
        fails!(db.upsert_many(rows.map(mailed), index), Error::Duplicate(user::unique::EMAIL_IDX));
    }
    assert_eq!(db.list(EMAIL.is_not_null().select(NAME)).await.unwrap(), ["f"]);
    assert!(db.upsert_many(Vec::<user::New>::new(), index).await.unwrap().is_empty());

    // The default collation of MySQL takes these for one name.
    let teams = ["web", "WEB", "app"].map(|name| team::New { name: name.into() });
    let teams = db.upsert_many(teams, team::unique::NAME_IDX).await.unwrap();
    let again = db.upsert(team::New { name: "WEB".into() }, team::unique::NAME_IDX).await.unwrap();
    assert_eq!((teams.len(), teams[1].id), (3, again.id));
}

async fn concurrent_upserts_of_many_rows_agree(db: Db) {
    let rows = |start| (start..start + 250).map(|number: i32| named(&number.to_string()));
    let upsert = |start| db.upsert_many(rows(start), user::unique::NAME_IDX);
    let lists = try_join_all([0, 0, 100].map(upsert)).await.unwrap();
    let lists: Vec<_> =
        lists.iter().map(|rows| rows.iter().map(|row| row.id).collect::<Vec<_>>()).collect();
    assert_eq!(lists[0], lists[1]);
    assert_eq!(lists[0][100..], lists[2][..150]);
    assert_eq!(names(&db).await.len(), 350);
}

async fn a_column_is_set_from_another(db: Db) {
    db.insert(named("Ada")).await.unwrap();
    let row = db.patch(1, [NAME.set("Bo"), EMAIL.set_from(NAME.lower())]).await.unwrap();
    assert_eq!((&*row.name, row.email.as_deref()), ("Bo", Some("ada")));
    let sets = [NAME.set_from(EMAIL), EMAIL.set(None), user::DELETED_AT.set_from(user::CREATED_AT)];
    assert_eq!(db.update_where(ID.eq(1), sets).await.unwrap(), 1);
    let row = db.find(user::all().with_deleted()).await.unwrap().unwrap();
    assert_eq!((&*row.name, row.times.deleted_at), ("ada", Some(row.times.created_at)));
    let all = || ID.eq(1).with_deleted();
    fails!(db.update_where(all(), NAME.set_from(EMAIL)), Error::Invalid { .. });
    let swap = [NAME.set_from(EMAIL), EMAIL.set_from(NAME)];
    fails!(db.update_where(all(), swap), Error::Unsupported(_), "from each other");
    fails!(db.insert(named("c").with(EMAIL.set_from(NAME))), Error::Unsupported(_), "new row");
    let rounded = sample::PRICE.set_from(Column::<Sample, rust_decimal::Decimal>::new(9));
    fails!(db.update_where(sample::SMALL.gt(0), rounded), Error::Unsupported(_), "from `huge`");
    db.update_where(sample::SMALL.gt(0), sample::DAY.set_from(sample::MOMENT.date()))
        .await
        .unwrap();
}

/// On SQLite this is spawned, so its future must be `Send`.
async fn closures_move_and_change_their_captures(db: Db) {
    let mut seen = Vec::new();
    let first = named("a");
    let second = named("b");
    let plain = db.transaction(async |db| db.insert(first).await.map(|row| seen.push(row.id)));
    plain.await.unwrap();
    let isolated = Transaction::new().isolation(Isolation::Serializable);
    seen.push(isolated.run(&db, async |db| db.insert(second).await).await.unwrap().id);
    assert_eq!(seen, [1, 2]);
    let mut rows = vec![named("c")];
    let suffix = &String::from("d");
    let deadlock = match db.backend() {
        Backend::MySql => Some("SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213"),
        Backend::Postgres => Some("DO $$ BEGIN RAISE serialization_failure; END $$"),
        _ => None,
    };
    let attempts = &AtomicU8::new(0);
    let retried = Transaction::new().retries(3).run(&db, async move |db| {
        rows.push(named(suffix));
        if let (0, Some(sql)) = (attempts.fetch_add(1, Ordering::Relaxed), deadlock) {
            db.execute(sql, ()).await?;
        }
        db.insert_many(rows).await
    });
    assert_eq!(retried.await.unwrap(), 2);
    assert_eq!(attempts.load(Ordering::Relaxed), 1 + u8::from(deadlock.is_some()));
}

async fn a_raw_filter_needs_no_annotation(db: Db) {
    db.insert_many(["a", "b", "c"].map(named)).await.unwrap();
    let filter = NAME.ne("c").and(Filter::raw("id > ?", (1,)));
    assert_eq!(db.count(filter).await.unwrap(), 1);
    let filter = user::all().and(Filter::raw("id = 1", ()).not()).or(Filter::raw("id = 9", ()));
    assert_eq!(db.count(filter).await.unwrap(), 2);
    let query =
        Filter::raw("id < 3", ()).and(NAME.ne("a")).and(Filter::raw("id > 0", ())).select(ID);
    assert_eq!(db.list(query).await.unwrap(), [2]);
    assert_eq!(db.list(ID.eq(1).or(Filter::raw("id = 3", ())).limit(5)).await.unwrap().len(), 2);
    assert!(!db.exists(TEAM_ID.has(Filter::raw("id > 0", ()))).await.unwrap());
    // A later use still decides, and so does `into`.
    let condition = NAME.ne("c").and(Filter::raw("id > 1", ()));
    assert_eq!(db.delete_where(condition).await.unwrap(), 1);
    assert_eq!(db.count(ID.gt(0).and(Some(ID.eq(1)).into())).await.unwrap(), 1);
}
