//! Transactions that MySQL or MariaDB end by themselves.

use std::time::Duration;

use doudou_db::{Error, Json, Result, sql};
use doudou_test_support::mysql_server;
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::user;

use crate::{named, names, start};

#[tokio::test]
async fn a_commit_that_cannot_be_foreseen_aborts_the_transaction() {
    for server in mysql_server::servers() {
        let schema = server.database("unforeseen").await;
        let db = start(&schema.url, &[]).await.unwrap();
        let hidden =
            "CREATE PROCEDURE p() BEGIN PREPARE s FROM 'DROP TABLE IF EXISTS a'; EXECUTE s; END";
        db.execute(hidden, ()).await.unwrap();
        let transaction = db.transaction(async |db| {
            let cure = "may be committed; run it outside `Db::transaction` and `once` steps";
            fails!(db.execute("CALL p()", ()), Error::Unsupported(_), cure);
            db.insert(named("late")).await
        });
        fails!(transaction, Error::Aborted);
        assert!(names(&db).await.is_empty());
    }
}

#[tokio::test]
async fn long_aggregates_are_not_cut() {
    // More than MariaDB's default limit of 1 MiB.
    const PARTS: &str = "FROM (SELECT id, repeat('é', 200000) AS part FROM user) AS parts";
    for server in mysql_server::servers() {
        let schema = server.database("aggregates").await;
        let db = start(&schema.url, &[]).await.unwrap();
        db.insert_many(["a", "b", "c"].map(named)).await.unwrap();
        let parts = vec!["é".repeat(200_000); 3];
        let text = db.query::<String>(&format!("SELECT group_concat(part) {PARTS}"), ()).await;
        assert!(text.unwrap() == [parts.join(",")]);
        let list = format!("SELECT json_arrayagg(part) {PARTS}");
        assert!(db.query::<Json<Vec<String>>>(&list, ()).await.unwrap()[0].0 == parts);

        // The limit makes the result a `longtext`, which must still be read and sorted as a text.
        let all = || sql::<String, _>("group_concat(? ORDER BY 1)", (user::NAME,)).aggregate();
        assert_eq!(db.one(user::all().select(all())).await.unwrap(), "a,b,c");
        let sorted = "SELECT group_concat(id) AS ids FROM user GROUP BY name ORDER BY ids DESC";
        assert_eq!(db.query::<String>(sorted, ()).await.unwrap(), ["3", "2", "1"]);
    }
}

#[tokio::test]
async fn a_killed_server_loses_nothing_that_was_acknowledged() {
    needs!(MariaDb);
    let (server, home) = mysql_server::killable();
    let schema = server.database("killed").await;
    schema.run("SET GLOBAL innodb_flush_log_at_trx_commit = 1").await.unwrap();
    let db = start(&schema.url, &[]).await.unwrap();
    db.insert(named("alone")).await.unwrap();
    db.transaction(async |db| db.insert(named("committed")).await).await.unwrap();
    std::fs::write(home.join("again"), "").unwrap();
    let interrupted = db.transaction(async |db| -> Result<()> {
        db.insert(named("uncommitted")).await?;
        let pid = std::fs::read_to_string(home.join("data/pid")).unwrap();
        assert!(
            std::process::Command::new("kill").args(["-9", pid.trim()]).status().unwrap().success()
        );
        loop {
            db.ping().await?;
        }
    });
    fails!(interrupted, Error::Connection(_));
    let recovered = async {
        while db.ready()().await.is_err() {
            tokio::time::sleep(Duration::from_millis(600)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(300), recovered).await.unwrap();
    assert_eq!(names(&db).await, ["alone", "committed"]);
}
