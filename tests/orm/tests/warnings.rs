//! Warnings about mistakes that compile, and about a database's settings.

use doudou_db::Db;
use doudou_test_support::postgres_server::servers;
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::{self, sale};

/// Returns the log lines of some work.
pub(crate) async fn logged<T>(work: impl Future<Output = doudou_db::Result<T>>) -> String {
    logged_at(tracing::Level::INFO, work).await
}

pub(crate) async fn logged_at<T>(
    level: tracing::Level,
    work: impl Future<Output = doudou_db::Result<T>>,
) -> String {
    // With a single subscriber, tracing asks the thread that first reaches an event for all threads.
    let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new());
    let file = tempfile::NamedTempFile::new().unwrap();
    let logger = tracing_subscriber::fmt().with_ansi(false).with_writer(file.reopen().unwrap());
    let _logger = tracing::subscriber::set_default(logger.with_max_level(level).finish());
    work.await.unwrap();
    std::fs::read_to_string(&file).unwrap()
}

#[tokio::test]
async fn another_zone_and_hidden_operators_are_warned_of_and_listen_fails() {
    needs!(Postgres);
    let database = servers()[0].database("warnings").await;
    let db = Db::connect(&database.url).await.unwrap();
    fails!(db.execute("LISTEN news", ()), doudou_db::Error::Unsupported(_), "PgListener");
    assert_eq!(logged_at(tracing::Level::WARN, Db::connect(&database.url)).await, "");
    let zone = format!("ALTER DATABASE {} SET timezone = 'Asia/Tokyo'", database.name);
    database
        .run(&format!("{zone}; CREATE SCHEMA more; CREATE EXTENSION citext SCHEMA more"))
        .await
        .unwrap();
    let log = logged(Db::connect(&database.url)).await;
    assert!(log.contains("TimeZone=Asia/Tokyo") && log.contains("lacks more"), "{log}");
}

#[tokio::test]
async fn a_read_of_one_row_without_a_filter_is_refused() {
    let db = Db::test_on("sqlite::memory:", dao::TABLES).await;
    let none = || sale::ID.eq_some(None::<i64>);
    let intended = async || {
        db.find(sale::ID.eq_some(Some(1))).await?;
        db.find(sale::all()).await?;
        db.find(none().sort(sale::ID.desc())).await?;
        db.one(none().select(sale::ID.max())).await
    };
    assert_eq!(logged(intended()).await, "");
    fails!(db.find(none()), doudou_db::Error::Invalid { .. }, "`find` on `sale`");
    assert!(matches!(db.one(none()).await, Err(doudou_db::Error::Invalid { .. })));
    let grouped = none().select((sale::ID, sale::ID.max()));
    assert!(matches!(db.one(grouped).await, Err(doudou_db::Error::Invalid { .. })));
    let built = sale::all().and(none()).and(none());
    assert!(matches!(db.one(built).await, Err(doudou_db::Error::Invalid { .. })));
}

#[tokio::test]
async fn an_aggregate_of_a_decimal_expression_is_exact_and_not_warned_of() {
    use doudou_test_tables::domain::Sample;
    use rust_decimal::Decimal;
    let db = Db::test_on("sqlite::memory:", dao::TABLES).await;
    for price in [9, 10, -5] {
        db.insert(&Sample { price: price.into(), ..Sample::default() }).await.unwrap();
    }
    let sql =
        "SELECT max(coalesce(price, 0)), min(CASE WHEN id > 1 THEN price ELSE 0 END) FROM sample";
    let read = async {
        assert_eq!(db.query::<(Decimal, Decimal)>(sql, ()).await?, [(10.into(), (-5).into())]);
        Ok(())
    };
    assert_eq!(logged(read).await, "");
}
