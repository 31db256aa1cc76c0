//! Transactions after errors, and under concurrent changes.

use doudou_db::{Error, Isolation, Result, Transaction};
use doudou_test_support::postgres_server::servers;
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::user::{self, SCORE};
use doudou_test_tables::domain::{Dept, User};

use super::until_waiting;
use crate::{named, names, start};

#[tokio::test]
async fn an_ignored_error_never_makes_a_commit_roll_back_silently() {
    for server in servers() {
        let database = server.database("errors").await;
        let db = start(&database.url, &[]).await.unwrap();
        database.run("CREATE PROCEDURE p() LANGUAGE plpgsql AS 'BEGIN COMMIT; END'").await.unwrap();
        let continued = db.transaction(async |db| -> Result<()> {
            db.execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", ()).await?;
            db.insert(named("a")).await?;
            fails!(db.query::<i32>("SELECT 1 / 0", ()), Error::Invalid { .. });
            fails!(db.execute("CALL p()", ()), Error::Unsupported(_));
            fails!(db.execute("VACUUM", ()), Error::Unsupported(_));
            db.insert(named("b")).await?;
            fails!(db.insert(named("a")), Error::Duplicate(_));
            Ok(())
        });
        continued.await.unwrap();
        let aborted = db.transaction(async |db| -> Result<()> {
            db.insert(named("c")).await?;
            fails!(db.execute("nonsense", ()), Error::Other(_));
            Ok(())
        });
        fails!(aborted, Error::Aborted);
        assert_eq!(names(&db).await, ["a", "b"]);
    }
}

#[tokio::test]
async fn an_upsert_waits_for_another_or_repeats_its_transaction() {
    use Isolation::{ReadCommitted, RepeatableRead, Serializable};
    for server in servers() {
        let database = server.database("upserts").await;
        let pool = start(&database.url, &[]).await.unwrap();
        for (level, retries) in [(ReadCommitted, 0), (RepeatableRead, 1), (Serializable, 1)] {
            let row = named(&format!("{level:?}"));
            let settings = Transaction::new().isolation(level);
            let other = pool.clone();
            let later = row.clone().with(SCORE.set(1));
            let second = async move {
                let upsert = |db: doudou_db::Db| {
                    let later = later.clone();
                    async move { db.upsert(later, user::unique::NAME_IDX).await }
                };
                other.transaction_with(settings.retries(retries), upsert).await
            };
            let first = pool.transaction(async |db| -> Result<_> {
                let id = db.insert(row).await?.id;
                let second = tokio::spawn(second);
                until_waiting(&database, 1).await;
                Ok((id, second))
            });
            let (id, second) = first.await.unwrap();
            let stored = second.await.unwrap().unwrap();
            assert_eq!((stored.id, stored.score), (id, Some(1)));
        }
    }
}

#[tokio::test]
async fn prepared_statements_survive_a_change_of_their_types() {
    for server in servers() {
        let database = server.database("changed").await;
        let db = start(&database.url, &[("DB_POOL_SIZE", "1")]).await.unwrap();
        for (name, change) in [
            ("a", ""),
            ("b", "ALTER TABLE \"user\" ALTER name TYPE varchar(300), ALTER score TYPE bigint"),
            (
                "c",
                "CREATE TYPE newer AS ENUM ('support', 'sales', 'engineering'); \
                 ALTER TABLE \"user\" ALTER dept DROP DEFAULT, ALTER dept TYPE newer USING dept::text::newer; \
                 DROP TYPE dept CASCADE",
            ),
        ] {
            database.run(change).await.unwrap();
            let work = db.transaction(async |db| {
                let id = db.insert(named(name).with(user::DEPT.set(Dept::Sales))).await?.id;
                db.get::<User>(id).await
            });
            assert_eq!(work.await.unwrap().name, name);
        }
    }
}

#[tokio::test]
async fn explicit_ids_hold_no_lock_and_never_move_the_sequence_back() {
    needs!(Postgres);
    let database = servers()[0].database("ids").await;
    let db = start(&database.url, &[]).await.unwrap();
    let other = start(&database.url, &[]).await.unwrap();
    let with_id = |id: u64| named(&id.to_string()).with(user::ID.set(id));
    let both = db.transaction(async |db| {
        db.insert(with_id(5000)).await?;
        other.insert(with_id(9000)).await?;
        db.insert(with_id(7000)).await
    });
    both.await.unwrap();
    assert_eq!(db.insert(named("next")).await.unwrap().id, 9001);
}

#[tokio::test]
async fn upserts_let_references_pass_and_the_lock_of_a_filter_stays() {
    needs!(Postgres);
    use doudou_test_tables::dao::team;
    let database = servers()[0].database("locks").await;
    let db = start(&database.url, &[]).await.unwrap();
    let teams = || ["a", "b"].map(|name| team::New { name: name.into() });
    db.insert_many(teams()).await.unwrap();
    db.insert(named("a")).await.unwrap();
    let work = db.transaction(async |db| -> Result<()> {
        db.upsert_many(teams(), team::unique::NAME_IDX).await?;
        db.upsert(teams()[0].clone(), team::unique::NAME_IDX).await?;
        database.run("SELECT FROM team FOR KEY SHARE NOWAIT").await.unwrap();
        db.list(doudou_db::Filter::<User>::raw("pg_try_advisory_xact_lock(7)", ())).await?;
        assert_eq!(db.insert_or_ignore(named("a")).await?, None);
        assert_eq!(database.column("SELECT pg_try_advisory_lock(7)").await, ["f"]);
        Ok(())
    });
    work.await.unwrap();
}
