//! Wide columns, which are the default, and wide fields on narrow columns.

use chrono::{DateTime, TimeDelta, Utc};
use doudou_db::{Db, Error, now, parent};
use doudou_orm_tests::wide::{Article, Author, Shift};
use doudou_orm_tests::wide_dao::{TABLES, article, author, reading, sample, shift};
use doudou_orm_tests::widened_dao;
use doudou_test_support::counter::Counter;
use doudou_test_support::orm::connect;
use doudou_test_support::sql_proxy::{Habits, SqlProxy};
use doudou_test_support::{fails, mysql_server};
use doudou_test_tables::{blog_dao, dao};
use futures_util::future::join_all;
use rust_decimal::Decimal;
use uuid::Uuid;

use crate::{all_urls, urls};

fn utc(text: &str) -> DateTime<Utc> {
    format!("{text}Z").parse().unwrap()
}

fn decimal(text: &str) -> Decimal {
    text.parse().unwrap()
}

/// Creates the narrow tables of the fixtures, with the author 1 and the article 1.
async fn create_narrow_tables(url: &str) {
    let db = connect(url, &[]).await;
    db.sync(dao::TABLES).await.unwrap();
    db.sync(blog_dao::TABLES).await.unwrap();
    db.insert(blog_dao::author::New { name: "Ada".into() }).await.unwrap();
    db.insert(blog_dao::article::New { title: "Notes".into(), author_id: 1 }).await.unwrap();
}

/// Asserts that the error names exactly these columns, and both lines.
#[track_caller]
fn assert_refused<T>(result: doudou_db::Result<T>, columns: &str) {
    let error = result.map(drop).unwrap_err();
    let Error::Schema(message) = &error else { panic!("{error}") };
    let lines = ["`wide-columns = false` keeps", "`wide-columns = true` and a sync"];
    assert!(message.contains(&format!("of {columns} is")), "{message}");
    assert!(lines.iter().all(|line| message.contains(line)), "{message}");
}

#[tokio::test]
async fn by_default_times_keep_microseconds_and_decimals_four_places() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = connect(&url, &[]).await;
        db.sync(TABLES).await.unwrap();
        // A narrow column holds neither that year nor that amount.
        let began = utc("2100-01-05T09:00:00.123456");
        let pay = decimal("123456.0125");
        let planned = began.naive_utc();
        let length = TimeDelta::microseconds(1_500_001);
        let new = |began| shift::New { began, pay, planned, alarm: planned.time(), length };

        let first = db.insert(new(began)).await.unwrap();
        assert_eq!((first.began, first.pay, first.planned), (began, pay, planned), "{url}");
        assert_eq!((first.alarm, first.length), (planned.time(), length), "{url}");
        let next = began + TimeDelta::microseconds(1);
        db.insert(new(next)).await.unwrap();

        let later = db.list(shift::BEGAN.gt(began).select(shift::BEGAN)).await.unwrap();
        assert_eq!(later, [next], "{url}");
        let all = shift::PAY.eq(pay).and(shift::PLANNED.eq(planned)).and(shift::LENGTH.eq(length));
        let all = all.and(shift::ALARM.eq(planned.time())).and(shift::UPDATED_AT.le(now()));
        assert_eq!(db.count(all).await.unwrap(), 2, "{url}");
        let sum = db.one(shift::all().select(shift::PAY.sum())).await.unwrap();
        assert_eq!(sum, pay + pay, "{url}");

        let raise = decimal("0.0001");
        let raised = db.patch((began, pay), shift::BONUS.increase(raise)).await.unwrap();
        assert_eq!(raised.bonus, raise, "{url}");
        assert!(raised.updated_at >= first.updated_at, "{url}");
        db.delete::<Shift>((began, pay)).await.unwrap();
        assert_eq!(db.list(shift::all().select(shift::BEGAN)).await.unwrap(), [next], "{url}");
    }
}

#[tokio::test]
async fn without_a_line_no_statement_uses_a_table_with_a_narrow_column() {
    let (urls, _guard) = urls().await;
    for url in urls {
        create_narrow_tables(&url).await;
        let db = connect(&url, &[("DB_POOL_SIZE", "1")]).await;
        let column = "`author.deleted_at`";
        let new = || author::New { name: "Eve".into() };

        // The second round would find the texts of the statements in the cache.
        for _ in 0..2 {
            assert_refused(db.transaction(async |db| db.insert(new()).await).await, column);
            assert_refused(db.insert(new()).await, column);
            assert_refused(db.insert_many([new()]).await, column);
            assert_refused(db.patch(1, author::DELETED_AT.set(now())).await, column);
            assert_refused(db.delete::<Author>(1).await, column);
            // On a busy pool, reads by key would be batched.
            for read in join_all((0..20).map(|_| db.get::<Author>(1))).await {
                assert_refused(read, column);
            }

            assert_refused(db.list(article::all().join(article::AUTHOR_ID)).await, column);
            assert_refused(db.list_with(article::all(), parent(article::AUTHOR_ID)).await, column);
            assert_refused(db.count(article::AUTHOR_ID.has(author::NAME.eq("Ada"))).await, column);
            let authors = author::all().select(author::ID);
            assert_refused(db.count(article::AUTHOR_ID.in_query(authors)).await, column);

            assert_refused(db.count(reading::all()).await, "`reading.at`, `reading.amount`");
            assert_refused(db.count(sample::all()).await, "`sample.clock`");
            assert_eq!(db.get::<Article>(1).await.unwrap().title, "Notes");
        }
        let untouched = "SELECT name FROM author WHERE deleted_at IS NULL";
        assert_eq!(db.query::<String>(untouched, ()).await.unwrap(), ["Ada"]);
    }
}

#[tokio::test]
async fn without_a_line_a_start_on_narrow_columns_fails_although_it_does_not_sync() {
    let (urls, _guard) = urls().await;
    for url in urls {
        create_narrow_tables(&url).await;
        let db = connect(&url, &[("DB_SYNC", "off")]).await;
        fails!(db.sync(TABLES), Error::Schema(_), "`wide-columns = false`");
        fails!(db.release(TABLES, "shop", "1.0.0"), Error::Schema(_), "`wide-columns = false`");
    }
}

#[tokio::test]
async fn a_refused_table_can_be_used_once_it_is_wide() {
    for server in mysql_server::servers() {
        let database = server.database("widened").await;
        create_narrow_tables(&database.url).await;
        let db = connect(&database.url, &[]).await;
        assert_refused(db.get::<Author>(1).await, "`author.deleted_at`");
        database.run("ALTER TABLE author MODIFY deleted_at datetime(6)").await.unwrap();
        assert_eq!(db.get::<Author>(1).await.unwrap().name, "Ada");
    }
}

#[tokio::test]
async fn only_the_first_use_of_a_table_with_a_default_width_reads_the_catalogue() {
    for server in mysql_server::servers() {
        let database = server.database("look").await;
        connect(&database.url, &[]).await.sync(TABLES).await.unwrap();
        let proxy = SqlProxy::start(&database, Habits::default()).await;
        let db = connect(&proxy.url, &[("DB_POOL_SIZE", "1")]).await;
        let looks = || proxy.statements().concat().concat().matches("column_type").count();

        db.count(article::all()).await.unwrap();
        assert_eq!(looks(), 0);
        db.count(author::all()).await.unwrap();
        assert_eq!(looks(), 1);
        let counter = Counter::new(&database.url).await;
        let db = counter.connect().await;
        assert_eq!(counter.lowest(async |_| db.count(author::all()).await).await, 1);
    }
}

/// The structs of a build with `wide-columns = true` may meet the columns before its sync has run.
#[tokio::test]
async fn on_sqlite_a_wide_field_writes_and_finds_the_format_of_its_narrow_column() {
    use widened_dao::sale::{AT, New, PRICE};

    let db = Db::test_on("sqlite::memory:", dao::TABLES).await;
    let (at, price, token) = (utc("2026-01-05T09:00:00"), decimal("7.5"), Uuid::nil());
    db.insert(dao::sale::New { at, price, token, paid: false }).await.unwrap();
    db.insert(New { at, price, token, paid: true }).await.unwrap();

    let stored = "SELECT DISTINCT at || ' ' || price FROM sale";
    assert_eq!(db.query::<String>(stored, ()).await.unwrap(), ["2026-01-05T09:00:00Z 7.50"]);
    assert_eq!(db.count(AT.eq(at).and(PRICE.eq(price))).await.unwrap(), 2);
}
