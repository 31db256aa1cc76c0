//! Values that other programs stored, and values that must not be stored.

use std::collections::HashMap;

use chrono::{DateTime, TimeDelta, Utc};
use doudou_db::{Backend, Db, Error, Insert, Json, Result, count};
use doudou_test_support::fails;
use doudou_test_support::mysql_server;
use doudou_test_tables::dao::{self, narrow, sale, sample, team};
use doudou_test_tables::domain::{Dept, Id, Narrow, Sale, Sample};
use futures_util::TryStreamExt as _;
use rust_decimal::Decimal;
use serde_json::json;
use uuid::Uuid;

use crate::{named, names, start};

on_each!(
    a_required_column_that_the_struct_lacks_is_no_fault_of_the_value,
    a_sync_adds_no_unreadable_value,
    unreadable_values_are_never_stored,
    other_spellings_find_their_rows
);

/// Returns a database with the table as Django or Rails would make it, and these rows.
async fn sales(db: Db, price: &str, rows: &str) -> Db {
    let columns =
        format!("id integer PRIMARY KEY, at datetime, price {price}, token char(32), paid bool");
    db.execute(&format!("CREATE TABLE sale ({columns}); INSERT INTO sale VALUES {rows}"), ())
        .await
        .unwrap();
    db
}

#[tokio::test]
async fn the_values_of_another_tool_compare_sort_and_sum_rightly_on_sqlite() {
    let [a, b, c] = [0xa1, 0xb2, 0xc3].map(|byte| Uuid::from_bytes([byte; 16]));
    let rows = format!(
        "(1, '2026-01-05 15:00:00', '7.5', '{}', 1), (2, '2026-01-05T11:00:00.25+02:00', '20', '{a:X}', 2), \
         (3, '2026-01-05 09:00:00.250000', '-0.05', x'{}', 0), (4, '2026-01-05', '100.10', '{}', 't')",
        c.simple(),
        b.simple(),
        Uuid::nil()
    );
    for (price, is_adopted) in [("decimal", false), ("text", true), ("", false)] {
        let db = if is_adopted {
            sqlx::SqlitePool::connect("sqlite::memory:").await.unwrap().into()
        } else {
            Db::connect("sqlite::memory:").await.unwrap()
        };
        let db = sales(db, price, &rows).await;
        for row in db.list(sale::all()).await.unwrap() {
            let own =
                sale::AT.eq(row.at).and(sale::PRICE.eq(row.price)).and(sale::PAID.eq(row.paid));
            assert_eq!(db.list(own).await.unwrap(), std::slice::from_ref(&row));
            assert_eq!(db.list(sale::TOKEN.eq(row.token)).await.unwrap(), [row]);
        }
        for (order, expected) in [
            (sale::AT.asc(), [4, 2, 3, 1]),
            (sale::PRICE.asc(), [3, 1, 2, 4]),
            (sale::TOKEN.asc(), [4, 2, 3, 1]),
            (sale::PAID.desc(), [4, 2, 1, 3]),
        ] {
            let mut ids = Vec::new();
            let mut cursor = Some(String::new());
            while let Some(after) = cursor {
                let page = db.page_after(sale::all().sort(order), Some(&after), 1).await.unwrap();
                ids.extend(page.items.iter().map(|row| row.id));
                cursor = page.next;
            }
            assert_eq!(ids, expected, "{price} {order:?}");
        }
        db.execute("CREATE UNIQUE INDEX one ON sale (token)", ()).await.unwrap();
        fails!(db.patch(2, sale::TOKEN.set(c)), Error::Duplicate(_));
        db.patch(2, sale::PRICE.increase(Decimal::new(1, 2))).await.unwrap();
        let sum = db.find(sale::all().select(sale::PRICE.sum())).await.unwrap();
        assert_eq!(sum, Some(Decimal::new(12756, 2)));
        let eight: DateTime<Utc> = "2026-01-05T08:00:00Z".parse().unwrap();
        assert_eq!(
            db.query::<u8>("SELECT id FROM sale WHERE at < ?", (eight,)).await.unwrap(),
            [4]
        );
        assert_eq!(db.delete_where(sale::AT.lt(eight)).await.unwrap(), 1);
    }
}

#[tokio::test]
async fn a_value_that_its_field_cannot_read_is_never_compared_on_sqlite() {
    let db = Db::connect("sqlite::memory:").await.unwrap();
    let db = sales(db, "decimal", "(1, 1767603600000, 0.125, '', 'maybe')").await;
    fails!(db.delete_where(sale::AT.lt(DateTime::UNIX_EPOCH)), Error::Decode { .. }, "`at`");
    fails!(db.delete_where(sale::PAID.ne(true)), Error::Decode { .. }, "`paid`");
    fails!(db.find(sale::all().select(sale::PRICE.sum())), Error::Decode { .. }, "`price`");
    fails!(db.patch(1, sale::PRICE.set(Decimal::ONE)), Error::Decode { .. });
    assert_eq!(db.query::<f64>("SELECT price FROM sale", ()).await.unwrap(), [0.125]);
}

#[tokio::test]
async fn an_older_version_writes_the_digits_that_a_newer_one_gave_a_column() {
    let db = Db::connect("sqlite::memory:").await.unwrap();
    let mut schema = dao::TABLES.schema("");
    let table = schema.tables.iter_mut().find(|table| table.name == "sale").unwrap();
    table.columns[1].sql_type = Some("datetime(6)".to_owned());
    table.columns[2].sql_type = Some("decimal(18,4)".to_owned());
    let mut link = db.sqlite_pool().unwrap().acquire().await.unwrap();
    doudou_ddl::sqlite::apply(&mut link, &schema, &doudou_ddl::Options::default(), &[], None)
        .await
        .unwrap();
    drop(link);
    let at = DateTime::UNIX_EPOCH + TimeDelta::milliseconds(1500);
    let row = Sale { id: 1, at, price: Decimal::new(75, 1), token: Uuid::nil(), paid: true };
    assert_eq!(db.insert(&row).await.unwrap(), row);
    assert_eq!(db.find(sale::AT.eq(at).select(sale::PRICE.sum())).await.unwrap(), Some(row.price));
}

async fn other_spellings_find_their_rows(db: Db) {
    db.insert_many([&Sample::default(), &Sample::default()]).await.unwrap();
    let flag = if db.backend() == Backend::Postgres { "true" } else { "2" };
    let sql = format!("UPDATE sample SET flag = {flag}, json = ? WHERE id = 2");
    db.execute(&sql, (r#"{ "b": [1.0, "x"],  "a": null }"#,)).await.unwrap();
    let row = db.get::<Sample>(Id(2)).await.unwrap();
    for filter in [
        sample::FLAG.eq(row.flag),
        sample::JSON.eq(&row.json),
        sample::JSON.is_in([&row.json, &json!(5)]),
    ] {
        assert_eq!(
            db.list(filter.clone().select(sample::ID)).await.unwrap(),
            [Id(2)],
            "{filter:?}"
        );
        assert_eq!(db.list(filter.not().select(sample::ID)).await.unwrap(), [Id(1)]);
    }
    assert!(!db.exists(sample::TAGS.eq(Json(Vec::new()))).await.unwrap());
    let streamed: Vec<_> =
        db.stream(sample::all().sort(sample::FLAG.desc())).try_collect().await.unwrap();
    assert_eq!(streamed[0], row);
    fails!(db.list(sample::JSON.lt(json!(1))), Error::Unsupported(_), "no order");
}

async fn a_required_column_that_the_struct_lacks_is_no_fault_of_the_value(db: Db) {
    db.execute("DROP TABLE sale", ()).await.unwrap();
    let columns = "id integer NOT NULL, at timestamp NULL, price integer, token text, paid bool";
    db.execute(&format!("CREATE TABLE sale ({columns}, shop integer NOT NULL)"), ()).await.unwrap();
    let row = || Insert::new(sale::ID.set(1));
    fails!(db.insert(row()), Error::Schema(_), "shop");
    fails!(db.insert_many([row()]), Error::Schema(_), "shop");
    db.execute("ALTER TABLE team ADD COLUMN shop integer NOT NULL DEFAULT 1", ()).await.unwrap();
    fails!(
        db.execute("INSERT INTO team (name, shop) VALUES ('a', NULL)", ()),
        Error::Invalid { .. }
    );
}

async fn a_sync_adds_no_unreadable_value(db: Db) {
    let new = narrow::New { stats: Json(HashMap::new()) }.with(narrow::DEPT.set(Dept::Sales));
    db.insert(new).await.unwrap();
    let at = DateTime::UNIX_EPOCH + TimeDelta::days(1);
    db.insert(sale::New { at, price: Decimal::ONE, token: Uuid::nil(), paid: true }).await.unwrap();
    // SQLite fills a new time column with the year 1970, MySQL with zeros, and PostgreSQL not at all.
    let lacks_time = db.backend() != Backend::Sqlite;
    for (table, column, is_refused) in [("narrow", "stats", true), ("sale", "at", lacks_time)] {
        db.execute(&format!("ALTER TABLE {table} DROP COLUMN {column}"), ()).await.unwrap();
        if is_refused {
            fails!(db.sync(dao::TABLES), Error::Schema(_), column);
            db.execute(&format!("DELETE FROM {table}"), ()).await.unwrap();
        }
        db.sync(dao::TABLES).await.unwrap();
    }
    assert_eq!(db.list(sale::all()).await.unwrap().len(), usize::from(!lacks_time));
}

async fn unreadable_values_are_never_stored(db: Db) {
    let new = || narrow::New { stats: Json(HashMap::new()) }.with(narrow::DEPT.set(Dept::Sales));
    let row = db.insert(new().with(narrow::SMALL.set(250))).await.unwrap();
    let nan = || Json(HashMap::from([("mean".to_owned(), Some(f64::NAN))]));
    let deep = (0..200).fold(json!(1), |inner, _| json!([inner]));
    for set in [narrow::STATS.set(nan()), narrow::DIGIT.set(300), narrow::DOCUMENT.set(deep)] {
        fails!(db.insert(new().with(set.clone())), Error::Invalid { .. });
        fails!(db.insert_many([new(), new().with(set.clone())]), Error::Invalid { .. });
        fails!(
            db.upsert(new().with([narrow::ID.set(1), set.clone()]), narrow::unique::PRIMARY),
            Error::Invalid { .. }
        );
        fails!(db.update_where(narrow::ID.eq(1), set), Error::Invalid { .. });
    }
    fails!(db.update(&Narrow { stats: nan(), ..row.clone() }), Error::Invalid { .. }, "NaN");
    fails!(db.execute("UPDATE narrow SET stats = ?", (nan(),)), Error::Invalid { .. });
    for step in
        [narrow::SMALL.increase(6), narrow::SMALL.decrease(251), narrow::DIGIT.increase(300)]
    {
        fails!(db.patch(1, step.clone()), Error::Invalid { .. }, "could not be read back");
        fails!(db.update_where(narrow::ID.eq(1), step), Error::Invalid { .. });
    }
    // The default is no member of the enum, and the next id exceeds a `u8`.
    fails!(
        db.insert_many([narrow::New { stats: Json(HashMap::new()) }]),
        Error::Invalid { .. },
        "dept"
    );
    db.insert(new().with(narrow::ID.set(255))).await.unwrap();
    fails!(db.insert(new()), Error::Decode { .. }, "id");
    fails!(db.insert_many([new()]), Error::Invalid { .. }, "id");
    assert_eq!(db.list(narrow::ID.lt(255)).await.unwrap(), [row]);
    assert_eq!(db.find(narrow::all().select(count())).await.unwrap(), Some(2));
    for long in [format!("a\0{}", "x".repeat(70)), format!("a{}", " ".repeat(70))] {
        fails!(db.insert(team::New { name: long }), Error::Invalid { .. });
    }
    db.insert(&Sample { double: f64::MAX, single: f32::MAX, ..Sample::default() }).await.unwrap();
    for step in [sample::DOUBLE.increase(f64::MAX), sample::SINGLE.increase(f32::MAX)] {
        fails!(db.update_where(sample::ID.eq(Id(1)), step), Error::Invalid { .. });
    }
    assert!(db.exists(sample::DOUBLE.eq(f64::MAX)).await.unwrap());
}

#[tokio::test]
async fn a_conflict_that_rolls_sqlite_back_aborts_the_transaction() {
    let db = Db::test_on("sqlite::memory:", dao::TABLES).await;
    db.execute("DROP TABLE team; CREATE TABLE team (id INTEGER PRIMARY KEY, name TEXT UNIQUE ON CONFLICT ROLLBACK, parent_id INTEGER)", ()).await.unwrap();
    let transaction = db.transaction(async |db| -> Result<()> {
        db.insert(team::New { name: "a".into() }).await?;
        fails!(db.insert(team::New { name: "a".into() }), Error::Duplicate(_));
        db.insert(named("late")).await.map(drop)
    });
    fails!(transaction, Error::Aborted);
    assert!(names(&db).await.is_empty());
}

#[tokio::test]
async fn text_beyond_a_columns_charset_is_invalid_and_keeps_the_transaction() {
    for server in mysql_server::servers() {
        let schema = server.database("charset").await;
        let db = start(&schema.url, &[]).await.unwrap();
        schema
            .run("ALTER TABLE team MODIFY name varchar(64) CHARACTER SET latin1 NOT NULL")
            .await
            .unwrap();
        let transaction = db.transaction(async |db| {
            fails!(db.find(team::NAME.eq("👍")), Error::Invalid { .. }, "such as an emoji");
            fails!(db.insert(team::New { name: "👍".into() }), Error::Invalid { .. });
            db.insert(named("a")).await
        });
        transaction.await.unwrap();
    }
}

#[tokio::test]
async fn an_upsert_beside_a_null_converts_text_to_the_columns_charset() {
    for server in mysql_server::servers() {
        let schema = server.database("latin").await;
        let db = start(&schema.url, &[]).await.unwrap();
        schema.run("ALTER TABLE user MODIFY email varchar(64) CHARACTER SET latin1").await.unwrap();
        let mut users =
            [db.insert(named("a")).await.unwrap(), db.insert(named("b")).await.unwrap()];
        for emails in [[Some("zoé@example.com"), None], [None, Some("rené@example.com")]] {
            users.iter_mut().zip(emails).for_each(|(user, new)| user.email = new.map(Into::into));
            let stored = db.upsert_many(&users, dao::user::unique::PRIMARY).await.unwrap();
            assert!(stored.iter().map(|user| user.email.as_deref()).eq(emails), "{stored:?}");
        }
    }
}

#[tokio::test]
async fn aggregates_of_large_and_small_floats_sort_by_their_value_on_sqlite() {
    let row = |(id, price)| format!("({id}, '2026-01-05', {price}, '{}', 0)", Uuid::nil().simple());
    let rows = [(1, "1e16"), (2, "9"), (3, "0.5"), (4, "0.00002")].map(row).join(", ");
    let db = sales(Db::connect("sqlite::memory:").await.unwrap(), "real", &rows).await;
    let sorted = sale::all().sort(sale::PRICE.max().desc()).select(sale::ID).distinct();
    assert_eq!(db.list(sorted).await.unwrap(), [1, 2, 3, 4]);
}
