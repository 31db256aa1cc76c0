//! A new instance on a MySQL or MariaDB server that has no prepared statement left.

use doudou_db::{Bound, Db, Error, Filter};
use doudou_test_support::mysql_server::{self, TestServer};
use doudou_test_support::numbers::Numbers;
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::{self, sample};
use doudou_test_tables::domain::Sample;

use crate::batches::{Teams, read_many, until_shared};
use crate::start;

const FULL: &[&str] = &["--max-prepared-stmt-count=0"];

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

    floats_keep_their_digits(&db).await;
    decimals_are_exact_or_refused(&db).await;
    arguments_keep_their_meaning_or_are_refused(&db).await;
    for mode in ["NO_BACKSLASH_ESCAPES,ANSI_QUOTES", ""] {
        let session = db.connection().await.unwrap();
        session.execute("SET sql_mode = ?", (mode,)).await.unwrap();
        arguments_stay_values(&session).await;
    }
    fails!(db.execute("DO 1; DELETE FROM sample", ()), Error::Other(_), "max_prepared_stmt_count");
    assert_eq!(db.count(sample::all()).await.unwrap(), 1);
    database.run("CREATE PROCEDURE twice(n int) SELECT 2 * n").await.unwrap();
    let call = db.transaction(async |db| db.query::<i64>("CALL twice(?)", (4,)).await);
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

async fn decimals_are_exact_or_refused(db: &Db) {
    let cent = rust_decimal::Decimal::new(1, 2);
    db.update_where(sample::PRICE.lt(cent), sample::PRICE.increase(cent)).await.unwrap();
    assert_eq!(db.count(sample::PRICE.eq(cent)).await.unwrap(), 1);
    let write = db.execute("UPDATE sample SET price = price + ?", (cent,));
    fails!(write, Error::Other(_), "max_prepared_stmt_count");
    let filter = Filter::<Sample>::raw("price * ? > 0", (cent,));
    fails!(db.count(filter), Error::Other(_), "max_prepared_stmt_count");
}

async fn arguments_keep_their_meaning_or_are_refused(db: &Db) {
    let day = chrono::NaiveDate::from_ymd_opt(2026, 1, 31).unwrap();
    for (sql, argument) in [
        ("SELECT price + ? FROM sample", Bound::from("0.1")),
        ("SELECT price = ? * 3 FROM sample", "0.1".into()),
        ("SELECT GREATEST(price, ?) FROM sample", "10".into()),
        ("SELECT 1 IN (2, COALESCE(price, ?)) FROM sample", "10".into()),
        ("SELECT CURDATE() - ?", day.into()),
        ("SELECT 1, price FROM sample ORDER BY ?", 2.into()),
        ("SELECT 1, price FROM sample GROUP BY price, (?)", 1.into()),
    ] {
        fails!(db.execute(sql, vec![argument]), Error::Other(_), "max_prepared_stmt_count");
    }
    let filter = Filter::<Sample>::raw("price + ? > 0", ("0.1",));
    fails!(db.count(filter), Error::Other(_), "max_prepared_stmt_count");

    let ordinary = "SELECT CAST(? AS decimal(3, 2)) + price * ? FROM sample \
                    WHERE price BETWEEN ? AND ? AND (price, 1) IN ((?, 1), (?, 1)) \
                    AND 'ab' LIKE CONCAT(?, '%') ORDER BY price = ?, price LIMIT ?, ?";
    let arguments = ("0.1", 2, "0", "1", "0.01", "0.02", "a", 1, 0, 1);
    let sums: Vec<rust_decimal::Decimal> = db.query(ordinary, arguments).await.unwrap();
    assert_eq!(sums, [rust_decimal::Decimal::new(12, 2)]);
}

async fn arguments_stay_values(db: &Db) {
    const PIECES: [&str; 12] = ["'", "\"", "\\", "?", ";", "-- ", "/*", "\0", "\n", "🙂", "é", "7"];
    let mut random = Numbers(0);
    for _ in 0..100 {
        let length = random.next(6);
        let text: String = (0..length).map(|_| PIECES[random.next(PIECES.len())]).collect();
        let bytes = random.bytes(length);
        let number = random.next(9) as i64 - 4;
        let sql = "SELECT CONCAT(?), CAST(? AS BINARY), 0--?, '?' /* ? */ LIMIT?";
        let echo = db.query(sql, (&text, bytes.clone(), number, 1));
        let echo: Vec<(String, Vec<u8>, i64, char)> = echo.await.unwrap();
        assert_eq!(echo, [(text, bytes, number, '?')]);
    }
}
