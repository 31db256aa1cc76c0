//! A new instance on a MySQL or MariaDB server that has no prepared statement left.

use std::time::Duration;

use doudou_db::{Db, Error, Filter};
use doudou_rt::logins::Sessions;
use doudou_test_support::mysql_server::{self, TestServer};
use doudou_test_support::numbers::Numbers;
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::{self, sample};
use doudou_test_tables::domain::{Sample, Team};

use crate::batches::{Teams, read_many, until_shared};
use crate::cancellation::survives_its_drop;
use crate::start;

/// With the second option, each session looks like one that MySQL Router may share.
const FULL: &[&str] =
    &["--max-prepared-stmt-count=0", "--session-track-transaction-info=CHARACTERISTICS"];

#[tokio::test]
async fn a_full_mysql_still_serves() {
    needs!(MySql);
    check(Box::leak(Box::new(mysql_server::private_mysql("-full-mysql", FULL)))).await;
}

#[tokio::test]
async fn a_full_mariadb_still_serves() {
    needs!(MariaDb);
    check(Box::leak(Box::new(mysql_server::private("-full-mariadb", FULL, &[])))).await;
}

async fn check(server: &'static TestServer) {
    let database = server.database("full").await;
    let db = start(&database.url, &[("DB_POOL_SIZE", "1")]).await.unwrap();
    db.sync(dao::TABLES.with_logins()).await.unwrap();
    crate::basics::operations::writes(db.clone()).await;
    crate::dates::check_values(server).await;
    let teams = Teams::on(server).await;
    until_shared(&teams.counter, async || read_many(&teams.db).await).await;

    assert!(!survives_its_drop(&db, &database.url, "unprepared", || {}).await);
    floats_keep_their_digits(&db).await;
    tokens_are_issued_and_redeemed(&teams.db).await;
    decimals_are_exact(&db).await;
    arguments_of_raw_sql_are_refused(&db).await;
    for mode in ["NO_BACKSLASH_ESCAPES,ANSI_QUOTES", ""] {
        // This is the handle through which doudou sends its own raw SQL.
        let session = db.connection().await.unwrap().internal();
        session.execute("SET sql_mode = ?", (mode,)).await.unwrap();
        arguments_stay_values(&session).await;
    }
    fails!(db.execute("DO 1; DELETE FROM sample", ()), Error::Other(_), "max_prepared_stmt_count");
    assert_eq!(db.count(sample::all()).await.unwrap(), 1);
    database.run("CREATE PROCEDURE twice(n int) SELECT 2 * n").await.unwrap();
    let call = db.transaction(async |db| db.query::<i64>("CALL twice(4)", ()).await);
    assert_eq!(call.await.unwrap(), [8]);

    database.run("SET GLOBAL max_prepared_stmt_count = 100").await.unwrap();
    assert_eq!(db.query::<f32>("SELECT single FROM sample", ()).await.unwrap(), [1.234_567_8]);

    // The conversion of floats must not turn an enum into its position.
    let drift = "UPDATE sample SET single = 1; ALTER TABLE sample MODIFY single enum('7.5')";
    database.run(drift).await.unwrap();
    assert_eq!(db.list(sample::all().select(sample::SINGLE)).await.unwrap(), [7.5]);
}

async fn floats_keep_their_digits(db: &Db) {
    let sample = Sample { single: 1.234_567_8, double: 0.1 + 0.2, ..Sample::default() };
    let stored = db.insert(&sample).await.unwrap();
    assert_eq!((stored.single, stored.double), (sample.single, sample.double));
    let rounded = db.query::<f32>("SELECT single FROM sample", ());
    fails!(rounded, Error::Decode { .. }, "max_prepared_stmt_count");
}

async fn decimals_are_exact(db: &Db) {
    let cent = rust_decimal::Decimal::new(1, 2);
    db.update_where(sample::PRICE.lt(cent), sample::PRICE.increase(cent)).await.unwrap();
    assert_eq!(db.count(sample::PRICE.eq(cent)).await.unwrap(), 1);
}

/// As literals, these would be a float and the position of a column.
async fn arguments_of_raw_sql_are_refused(db: &Db) {
    let write = db.execute("UPDATE sample SET price = price + ?", ("0.1",));
    fails!(write, Error::Other(_), "max_prepared_stmt_count");
    let sorted = db.query::<(u8, String)>("SELECT 1, 'a' FROM sample ORDER BY ?", (2,));
    fails!(sorted, Error::Other(_), "max_prepared_stmt_count");
    let filter = Filter::<Sample>::raw("price + ? > 0", ("0.1",));
    fails!(db.count(filter), Error::Other(_), "max_prepared_stmt_count");
    assert_eq!(db.count(Filter::<Sample>::raw("price > 0", ())).await.unwrap(), 1);
}

async fn tokens_are_issued_and_redeemed(db: &Db) {
    db.sync(dao::TABLES.with_logins()).await.unwrap();
    let sessions = Sessions::from_values(db, "shop", |team: &Team| (team.id, ""), []).unwrap();
    let token = sessions.single_use(7, "reset", Duration::from_hours(1)).await.unwrap();
    assert_eq!(sessions.redeem(&token, "reset").await.unwrap().id, 7);
}

async fn arguments_stay_values(db: &Db) {
    const PIECES: [&str; 12] = ["'", "\"", "\\", "?", ";", "-- ", "/*", "\0", "\n", "🙂", "é", "7"];
    let mut random = Numbers(0);
    for _ in 0..100 {
        let length = random.next(6);
        let text: String = (0..length).map(|_| PIECES[random.next(PIECES.len())]).collect();
        let bytes = random.bytes(length);
        let number = random.next(9) as i64 - 4;
        let sql = "SELECT?, ?, 0--?, '?' /* ? */ LIMIT?";
        let echo = db.query(sql, (&text, bytes.clone(), number, 1));
        let echo: Vec<(String, Vec<u8>, i64, char)> = echo.await.unwrap();
        assert_eq!(echo, [(text, bytes, number, '?')]);
    }
}
