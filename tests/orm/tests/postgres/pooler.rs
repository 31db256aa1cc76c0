//! `PgBouncer` in transaction mode.

use doudou_connect::postgres::{self, Retryability};
use doudou_db::{Db, Error, Filter, Isolation, Result, Transaction, sqlx};
use doudou_test_support::postgres_server::servers;
use doudou_test_support::{fails, needs};
use doudou_test_tables::domain::User;

use super::{pooled, until_waiting};
use crate::start;

#[tokio::test]
async fn state_that_would_reach_other_clients_is_refused() {
    needs!(Postgres);
    let database = servers()[0].database("state").await;
    let (url, _pooler) = pooled(&database, "");
    let db = Db::connect(&url).await.unwrap();
    fails!(db.sqlx::<sqlx::PgConnection>(), Error::Unsupported(_), "Db::transaction");
    let work = db.transaction(async |db| {
        db.execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE, DEFERRABLE", ()).await?;
        for sql in [
            "SELECT pg_catalog.set_config('app.tenant', concat('a', true), false)",
            "select PG_TRY_ADVISORY_LOCK (1)",
            "CREATE TEMP TABLE a (b int)",
            "CREATE TABLE pg_temp.a (b int)",
            "WITH b AS (SELECT 1) SELECT 1 INTO LOCAL TEMP a",
            "UPDATE pg_settings SET setting = 'a' WHERE name = 'search_path'",
            "DECLARE a CURSOR WITH HOLD FOR SELECT 1",
        ] {
            fails!(db.execute(sql, ()), Error::Unsupported(_), "pooler");
        }
        fails!(db.list(Filter::<User>::raw("pg_try_advisory_lock(id)", ())), Error::Unsupported(_));
        let set = "SELECT set_config('app.tenant', ?, ?)";
        fails!(db.execute(set, (7, false)), Error::Unsupported(_));
        db.execute(set, (7, true)).await?;
        db.sqlx::<sqlx::PgConnection>().await?;
        db.query::<String>("SELECT current_setting('app.tenant')", ()).await
    });
    assert_eq!(work.await.unwrap(), ["7"]);
}

#[tokio::test]
async fn a_write_that_timed_out_never_commits() {
    needs!(Postgres);
    let database = servers()[0].database("late").await;
    database.account("CREATE TABLE tally AS SELECT 0 AS n; GRANT ALL ON tally TO {}").await;
    let (url, _pooler) = pooled(&database, "");
    let other_role = format!("{}?options=-crole%3D{}", database.url, database.name);
    let write = async |url: &str| -> Result<Db> {
        let db = start(url, &[("DB_TIMEOUT_MS", "3000"), ("DB_SYNC", "off")]).await?;
        fails!(db.execute("UPDATE tally SET n = 1", ()), Error::Timeout);
        Ok(db)
    };
    let holder = Db::connect(&database.url).await.unwrap();
    let held = holder.transaction(async |holder| -> Result<()> {
        holder.execute("SELECT n FROM tally FOR UPDATE", ()).await?;
        let _pools = tokio::try_join!(write(&url), write(&other_role))?;
        until_waiting(&database, 0).await;
        Ok(())
    });
    held.await.unwrap();
    assert_eq!(database.column("SELECT n FROM tally").await, ["0"]);
}

#[tokio::test]
async fn a_full_pooler_is_waited_for() {
    needs!(Postgres);
    let database = servers()[0].database("full").await;
    let (url, _pooler) = pooled(&database, "max_client_conn = 2");
    let options = url.parse().unwrap();
    let _held = [postgres::open(&options).await.unwrap(), postgres::open(&options).await.unwrap()];
    let (message, retryability) = postgres::attempt(&options).await.unwrap_err();
    assert!(retryability == Retryability::Full && !message.contains("password"), "{message}");
}

#[tokio::test]
async fn a_pooler_without_a_free_session_is_waited_for() {
    needs!(Postgres);
    let database = servers()[0].database("busy").await;
    start(&database.url, &[]).await.unwrap();
    let (url, _pooler) = pooled(&database, "default_pool_size = 1\nquery_wait_timeout = 0.3");
    let db = start(&url, &[("DB_WAIT_MS", "300000"), ("DB_SYNC", "off")]).await.unwrap();
    let holder = start(&url, &[("DB_WAIT_MS", "300000"), ("DB_SYNC", "off")]).await.unwrap();
    // Each pool gets an open connection, which the pooler closes when it has waited in vain.
    for kind in ["statement", "transaction", "read"] {
        holder.ping().await.unwrap();
        db.ping().await.unwrap();
        let (taken, is_taken) = tokio::sync::oneshot::channel();
        let held = holder.transaction(async |holder| {
            holder.ping().await?;
            taken.send(()).unwrap();
            holder.execute("SELECT pg_sleep(1.5)", ()).await
        });
        let waiting = async {
            is_taken.await.unwrap();
            match kind {
                "read" => db.count(crate::dao::user::all()).await.map(drop),
                "transaction" => db.transaction(async |db| db.ping().await).await,
                _ => db.ping().await,
            }
        };
        tokio::try_join!(held, waiting).unwrap();
    }
}

#[tokio::test]
async fn a_table_lock_comes_before_the_snapshot() {
    needs!(Postgres);
    let database = servers()[0].database("snapshot").await;
    database.run("CREATE TABLE tally AS SELECT 0 AS n").await.unwrap();
    let (url, _pooler) = pooled(&database, "");
    let db = Db::connect(&url).await.unwrap();
    let writer = Db::connect(&database.url).await.unwrap();
    let (written, is_written) = tokio::sync::oneshot::channel();
    let write = writer.transaction(async |writer| {
        writer.execute("UPDATE tally SET n = 1", ()).await?;
        written.send(()).unwrap();
        until_waiting(&database, 1).await;
        Ok::<_, Error>(())
    });
    let read = async {
        is_written.await.unwrap();
        let read = async |db: Db| {
            db.execute("LOCK TABLE tally", ()).await?;
            db.query::<i32>("SELECT n FROM tally", ()).await
        };
        Transaction::new().isolation(Isolation::RepeatableRead).run(&db, read).await
    };
    assert_eq!(tokio::try_join!(write, read).unwrap().1, [1]);
}

#[tokio::test]
async fn a_procedure_that_the_server_stops_may_have_committed() {
    needs!(Postgres);
    let database = servers()[0].database("procedure").await;
    let body = "BEGIN COMMIT; PERFORM pg_cancel_backend(pg_backend_pid()), pg_sleep(60); END";
    database
        .run(&format!("CREATE PROCEDURE work() LANGUAGE plpgsql AS $$ {body} $$"))
        .await
        .unwrap();
    let db = Db::connect(&database.url).await.unwrap();
    fails!(db.execute("CALL work()", ()), Error::Unconfirmed);
}

#[tokio::test]
async fn a_statement_is_cancelled_although_the_pooler_is_full() {
    needs!(Postgres);
    let database = servers()[0].database("full").await;
    let direct = Db::connect(&database.url).await.unwrap();
    let (urls, _poolers) =
        super::entrances(&database, "default_pool_size = 1\nquery_wait_timeout = 0");
    for (url, in_transaction) in urls[1..].iter().flat_map(|url| [(url, false), (url, true)]) {
        let mut options = doudou_db::Options::new(url).unwrap();
        options.pipeline = true;
        let db = Db::connect_with(options).await.unwrap();
        let [first, second] = [db.connection().await.unwrap(), db.connection().await.unwrap()];
        let holder = direct.connection().await.unwrap();
        holder.execute("SELECT pg_advisory_lock(1), pg_advisory_lock(2)", ()).await.unwrap();
        let lock = |key: i64| {
            async move |db: Db| db.execute("SELECT pg_advisory_xact_lock(?)", (key,)).await
        };
        let mut dropped = Box::pin(async move {
            if in_transaction { first.transaction(lock(1)).await } else { lock(1)(first).await }
        });
        tokio::select! {
            end = &mut dropped => panic!("{end:?}"),
            () = until_waiting(&database, 1) => {}
        }
        // The next client takes the only session, so no SQL gets through.
        let (next, ()) = tokio::join!(async { lock(2)(second).await }, async {
            tokio::time::sleep(std::time::Duration::from_millis(100)).await;
            drop(dropped);
            let sql = "SELECT objid::text FROM pg_locks JOIN pg_database ON oid = database \
                       WHERE NOT granted AND datname = current_database()";
            while !database.column(sql).await.contains(&"2".to_owned()) {}
            until_waiting(&database, 1).await;
            holder.execute("SELECT pg_advisory_unlock_all()", ()).await.unwrap();
        });
        next.unwrap();
    }
}
