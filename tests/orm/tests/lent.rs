//! Statements that run through sqlx.

use doudou_db::sqlx::{self, MySqlConnection, PgConnection, SqliteConnection};
use doudou_db::{Backend, Db, Error, Result};
use doudou_test_support::fails;
use doudou_test_support::production::is_pooled;

use crate::{named, names};

on_each!(
    statements_of_sqlx_are_a_part_of_the_transaction,
    a_transaction_that_sqlx_ends_or_leaves_open_is_noticed,
);

pub(crate) async fn run(db: &Db, sql: &'static str) -> Result<()> {
    let sql = sqlx::raw_sql(sql);
    let result = match db.backend() {
        Backend::Sqlite => {
            sql.execute(db.sqlx::<SqliteConnection>().await?.connection()).await.map(drop)
        }
        Backend::MySql => {
            sql.execute(db.sqlx::<MySqlConnection>().await?.connection()).await.map(drop)
        }
        _ => sql.execute(db.sqlx::<PgConnection>().await?.connection()).await.map(drop),
    };
    result.map_err(|error| Error::Other(error.into()))
}

const INSERT: &str = "INSERT INTO log VALUES ('a')";

async fn lines(db: &Db) -> u64 {
    db.count(crate::dao::log::all()).await.unwrap()
}

async fn statements_of_sqlx_are_a_part_of_the_transaction(db: Db) {
    if is_pooled(&db) {
        db.execute(INSERT, ()).await.unwrap();
    } else {
        run(&db, INSERT).await.unwrap();
    }
    for commits in [false, true] {
        let ended = db.transaction(async |db| {
            db.insert(named("a")).await?;
            run(&db, INSERT).await?;
            // A failed statement of this crate undoes only itself.
            fails!(db.insert(named("a")), Error::Duplicate(_));
            let nested =
                db.transaction(async |db| run(&db, INSERT).await.and(Err::<(), _>(Error::Outside)));
            fails!(nested, Error::Outside);
            assert_eq!(lines(&db).await, 2);
            run(&db, INSERT).await?;
            if commits { Ok(()) } else { Err(Error::Outside) }
        });
        assert_eq!(ended.await.is_ok(), commits);
        assert_eq!(lines(&db).await, if commits { 3 } else { 1 });
    }
    if db.backend() != Backend::Postgres {
        fails!(db.sqlx::<PgConnection>(), Error::Unsupported(_), "has no `PgConnection`");
    }
}

async fn a_transaction_that_sqlx_ends_or_leaves_open_is_noticed(db: Db) {
    let undone = db.transaction(async |db| {
        db.insert(named("a")).await?;
        run(&db, "ROLLBACK").await?;
        fails!(db.insert(named("b")), Error::Aborted);
        Ok::<_, Error>(())
    });
    fails!(undone, Error::Aborted);
    assert!(names(&db).await.is_empty());
    let continued = db.transaction(async |db| {
        run(&db, "INSERT INTO missing VALUES (1)").await.unwrap_err();
        Ok::<_, Error>(())
    });
    assert_eq!(continued.await.is_err(), db.backend() == Backend::Postgres);
    let open = "BEGIN; INSERT INTO log VALUES ('a')";
    if is_pooled(&db) {
        return fails!(run(&db, open), Error::Unsupported(_), "pooler");
    }
    run(&db, open).await.unwrap();
    assert_eq!(lines(&db).await, 0);
    let pinned = db.connection().await.unwrap();
    run(&pinned, open).await.unwrap();
    run(&pinned, INSERT).await.unwrap();
    assert_eq!(lines(&pinned).await, 1);
}
