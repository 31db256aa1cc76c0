//! Values come back as they were stored, and compare alike on every database.

use chrono::TimeDelta;
use doudou_db::{Arguments as _, Backend, Db, Error, Filter};
use doudou_test_support::fails;
use doudou_test_tables::dao::{sample, user};
use doudou_test_tables::domain::{Id, Level, Sample, User};
use rust_decimal::Decimal;

use crate::named;

on_each!(inexact_values, types, decimals, texts);

async fn types(db: Db) {
    let row = Sample {
        id: Id(-5),
        flag: true,
        small: i8::MIN,
        big: i64::MAX.unsigned_abs(),
        single: 0.1,
        double: 0.1 + 0.2,
        letter: Some('🦀'),
        bytes: (0..=255).collect(),
        price: "9999999999999999.99".parse().unwrap(),
        huge: "-123456789012345678901234567890.0123456789".parse().unwrap(),
        day: "1000-02-28".parse().unwrap(),
        clock: "23:59:59".parse().unwrap(),
        span: TimeDelta::hours(-800) + TimeDelta::microseconds(1),
        moment: "9999-12-31T23:59:59.123".parse().unwrap(),
        instant: time::OffsetDateTime::from_unix_timestamp(1 << 30).ok(),
        uuid: uuid::Uuid::max(),
        json: serde_json::json!({"a": ["'\\\u{1}", null]}),
        tags: Some(vec![("x".into(), 1)]),
        level: Some(Level::Low),
        size: 7,
        twice: Some(-256),
        cache: 0,
    };
    let empty = db.insert(&Sample::default()).await.unwrap();
    assert_eq!(empty, Sample { id: Id(1), twice: Some(0), ..Sample::default() });
    assert_eq!(db.insert(&row).await.unwrap(), row);
    type Times = (time::Date, time::Time, time::Duration, time::PrimitiveDateTime);
    let sql = "SELECT day, clock, span, moment FROM sample WHERE id < 0";
    let (day, clock, span, moment): Times = db.query(sql, ()).await.unwrap()[0];
    assert_eq!(
        (day, clock, span, moment).into_arguments(),
        (row.day, row.clock, row.span, row.moment).into_arguments()
    );
    use sample::*;
    for order in [
        SINGLE.asc(),
        BYTES.asc(),
        HUGE.asc(),
        DAY.asc(),
        SPAN.asc(),
        MOMENT.desc(),
        INSTANT.desc(),
        UUID.asc(),
    ] {
        let first = db.page_after(all().sort(order), None, 1).await.unwrap();
        let rest = db.page_after(all().sort(order), first.next.as_deref(), 5).await.unwrap();
        assert_eq!([first.items, rest.items].concat(), db.list(all().sort(order)).await.unwrap());
    }
    let finer = row.moment + TimeDelta::microseconds(900);
    assert_eq!(db.count(MOMENT.ge(finer)).await.unwrap(), 0);
    assert_eq!(db.count(MOMENT.date().eq(finer.date())).await.unwrap(), 1);
    assert_eq!(db.patch(row.id, MOMENT.set(finer)).await.unwrap(), row);
    fails!(db.patch(row.id, DOUBLE.set(f64::NAN)), Error::Invalid { .. }, "double");
    let largest = db.patch(row.id, BIG.set(u64::MAX));
    match db.backend() {
        Backend::MySql => assert_eq!(largest.await.unwrap().big, u64::MAX),
        _ => fails!(largest, Error::Invalid { .. }, "`big`"),
    }
    let with_nul = serde_json::json!(["\0"]);
    let stored = db.patch(row.id, JSON.set(&with_nul));
    match db.backend() {
        Backend::Postgres => fails!(stored, Error::Invalid { .. }),
        _ => assert_eq!(stored.await.unwrap().json, with_nul),
    }

    let Sample { flag, small, big, single, double, bytes, huge, day, clock, uuid, json, .. } = row;
    let new =
        New { flag, small, big, single, double, bytes, huge, day, clock, uuid, json, size: 0 };
    let Sample { price, span, moment, .. } = db.insert(new).await.unwrap();
    assert_eq!(
        format!("{price} {} {moment}", span.num_milliseconds()),
        "1.50 -3600500 2020-01-02 03:04:05"
    );
    assert!(db.exists(PRICE.eq(price).and(SPAN.eq(span)).and(MOMENT.eq(moment))).await.unwrap());
}

async fn decimals(db: Db) {
    use sample::{PRICE, all};
    let number = |text: &str| text.parse::<Decimal>().unwrap();
    for price in ["9.995", "9", "-0.001", "-2", "-10.5", "1234567890123456.01"] {
        db.insert(&Sample { price: number(price), ..Sample::default() }).await.unwrap();
    }
    let sorted = ["-10.5", "-2", "0", "9", "10", "1234567890123456.01"].map(number);
    assert_eq!(db.list(all().sort(PRICE.asc()).select(PRICE)).await.unwrap(), sorted);
    assert_eq!(db.count(PRICE.gt(number("9.999"))).await.unwrap(), 2);
    assert_eq!(db.count(PRICE.is_in(["0", "1234567890123456.02"].map(number))).await.unwrap(), 1);
    let totals = db.find(all().select((PRICE.sum(), PRICE.max()))).await.unwrap();
    assert_eq!(totals, Some((sorted.iter().sum(), Some(sorted[5]))));
    for (id, expected) in [(3, "-0.02"), (6, "1234567890123455.99")] {
        db.patch(Id(id), PRICE.decrease(number("0.02"))).await.unwrap();
        assert!(db.exists(PRICE.eq(number(expected))).await.unwrap());
    }
    for outside in ["-100", "10000000000000000"] {
        fails!(db.patch(Id(1), PRICE.set(number(outside))), Error::Invalid { .. });
    }
}

async fn texts(db: Db) {
    use user::{EMAIL, NAME};
    let db = db.connection().await.unwrap();
    db.insert(named("bystander")).await.unwrap();
    for mode in ["", "NO_BACKSLASH_ESCAPES", "ANSI_QUOTES"] {
        if db.backend() == Backend::MySql {
            db.execute("SET sql_mode = ?", (mode,)).await.unwrap();
        }
        for text in [
            "'; DROP TABLE user; --",
            "\\",
            "\\' OR 1",
            "\"`?",
            "b\0y",
            "🦀\u{1a}\r\n.",
            "%",
            "_",
            "!",
        ] {
            if db.backend() == Backend::Postgres && text.contains('\0') {
                fails!(db.insert(named(text)), Error::Invalid { .. });
                fails!(db.list(NAME.eq(text)), Error::Invalid { .. }, "NUL");
                continue;
            }
            db.insert_many([named(text)]).await.unwrap();
            fails!(db.insert(named(text)), Error::Duplicate(user::unique::NAME_IDX));
            let row =
                db.upsert(named(text).with(EMAIL.set(text)), user::unique::NAME_IDX).await.unwrap();
            assert_eq!((&*row.name, row.email.as_deref()), (text, Some(text)));
            let raw = Filter::<User, _>::raw("name = ?", (text,));
            for filter in [
                NAME.eq(text),
                NAME.is_in([text]),
                NAME.contains(text),
                NAME.starts_with(text),
                NAME.ends_with(text),
                raw,
            ] {
                assert_eq!(
                    db.list(filter.clone().select(NAME)).await.unwrap(),
                    [text],
                    "{mode} {filter:?}"
                );
            }
            assert_eq!(db.query::<String>("SELECT ?", (text,)).await.unwrap(), [text]);
            assert_eq!(db.purge_where(NAME.eq(text)).await.unwrap(), 1);
        }
    }
}

async fn inexact_values(db: Db) {
    use doudou_test_tables::dao::reading::{LEVEL, New, all, unique};
    let db = db.without_returning();
    let new = New { at: "2020-01-02T03:04:05.678".parse().unwrap(), amount: Decimal::new(1005, 3) };
    let row = db.upsert(new.clone(), unique::PRIMARY).await.unwrap();
    assert_eq!(db.upsert(new, unique::PRIMARY).await.unwrap(), row);
    assert_eq!(db.update_where(LEVEL.eq(0.1), LEVEL.increase(0.2)).await.unwrap(), 1);
    let level = db.list(all()).await.unwrap()[0].level;
    assert!(db.exists(LEVEL.eq(level)).await.unwrap());

    let clock = "23:59:60.5".parse().unwrap();
    for last in [2, 1] {
        db.insert(&Sample {
            bytes: [vec![0; 1100], vec![last]].concat(),
            clock,
            ..Sample::default()
        })
        .await
        .unwrap();
    }
    if db.backend() == Backend::MySql {
        fails!(
            db.page_after(sample::all().sort(sample::BYTES.asc()), None, 1),
            Error::Unsupported(_)
        );
        fails!(
            db.transaction(async |db| db.execute("TRUNCATE reading", ()).await),
            Error::Unsupported(_)
        );
    }
    if db.backend() != Backend::Sqlite {
        return;
    }
    for sql in ["UPDATE reading SET amount = 7.5", "UPDATE reading SET at = CURRENT_TIMESTAMP"] {
        fails!(db.execute(sql, ()), Error::Invalid { .. });
    }
}
