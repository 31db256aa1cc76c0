//! Streams on a database that can't serve them.

use doudou_distributed_tests::dao::TABLES;
use doudou_distributed_tests::press::NOTES;
use doudou_rt::db::{Db, Error, Options, SyncMode};
use doudou_test_support::{mysql_server, needs, postgres_server};

use super::{ending, names, publish};

/// Both outages last 30 seconds, so they share a test.
#[tokio::test]
async fn streams_are_interrupted_if_reads_fail_or_hang() {
    needs!(Postgres);
    let outage = async |is_committed: bool| {
        let db = Db::test_on(&postgres_server::servers()[0].url, TABLES).await;
        let mut events = NOTES.stream(&db, 1, None).await.unwrap();
        // It keeps the feed alive.
        let _other = NOTES.stream(&db, 2, None).await.unwrap();
        let mut work = async |db: Db| {
            db.execute("ALTER TABLE doudou_events RENAME TO away", ()).await?;
            assert_eq!(ending(&mut events).await, 503);
            db.execute("ALTER TABLE away RENAME TO doudou_events", ()).await?;
            Ok::<_, Error>(())
        };
        if is_committed { work(db.clone()).await } else { db.transaction(work).await }.unwrap();
        let mut events = NOTES.stream(&db, 1, None).await.unwrap();
        publish(&db, 1, &["again"]).await;
        assert_eq!(names(&mut events, 1).await, ["again"]);
    };
    tokio::join!(outage(true), outage(false));
}

#[tokio::test]
async fn uncommitted_reads_are_refused() {
    for server in mysql_server::servers() {
        let database = server.database("dirty").await;
        let mut options = Options::new(&database.url).unwrap();
        options.sync = SyncMode::Apply;
        let owner = Db::connect_with(options.clone()).await.unwrap();
        owner.sync(TABLES).await.unwrap();
        options.pool_size = 1;
        let db = Db::connect_with(options).await.unwrap();
        // Other tests share the server's default, and only a routine can change a pooled session.
        let set =
            "CREATE PROCEDURE dirty() SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED";
        db.execute(set, ()).await.unwrap();
        db.execute("CALL dirty()", ()).await.unwrap();
        let refusal = format!("{:?}", NOTES.stream(&db, 1, None).await.unwrap_err());
        assert!(refusal.contains("topics need READ COMMITTED"), "{refusal}");
    }
}
