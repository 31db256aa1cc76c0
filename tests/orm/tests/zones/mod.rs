//! A database with a declared time zone, beside a program that stores local times.

mod drivers;
mod mismatches;
mod records;

use std::time::SystemTime;

use chrono::{DateTime, NaiveDate, NaiveDateTime, TimeDelta, Utc};
use doudou_db::{Backend, Db, Error, Insert, now};
use doudou_jobs::{Store, TestWorker};
use doudou_orm_tests::domains::Stay;
use doudou_orm_tests::domains_dao;
use doudou_orm_tests::zoned::Visit;
use doudou_orm_tests::zoned_dao::{TABLES, visit};
use doudou_test_support::orm::{connect, options};
use doudou_test_support::{fails, mysql_server, needs, postgres_server};

use crate::all_urls;
use crate::jobs::{HOUR, effects, job, open, recorder};
use crate::warnings::logged_at;

const SHANGHAI: TimeDelta = TimeDelta::hours(8);

async fn logged<T>(work: impl Future<Output = doudou_db::Result<T>>) -> String {
    logged_at(tracing::Level::WARN, work).await
}

fn utc(text: &str) -> DateTime<Utc> {
    format!("{text}Z").parse().unwrap()
}

fn at(local: DateTime<Utc>) -> Insert<Visit> {
    Insert::new([visit::LOCAL.set(local)])
}

#[track_caller]
fn assert_recent(time: DateTime<Utc>) {
    let age = DateTime::<Utc>::from(SystemTime::now()) - time;
    assert!(age.abs() < TimeDelta::minutes(30), "{time} is {age} old");
}

/// Returns the URL of each server that has zones, with a new database.
async fn servers() -> (Vec<String>, impl Sized) {
    let (mut all, guard) = all_urls().await;
    all.retain(|url| !url.starts_with("sqlite"));
    (all, guard)
}

async fn in_zone(url: &str, zone: &str) -> Db {
    let db = connect(url, &[("DB_TIME_ZONE", zone)]).await;
    db.sync(TABLES).await.unwrap();
    db
}

/// Returns a column of a row as a program with this session reads it.
async fn text(other: &Db, column: &str, id: i64) -> String {
    let sql = format!("SELECT left(concat({column}), 19) FROM visit WHERE id = ?");
    other.query::<String>(&sql, (id,)).await.unwrap().remove(0).replace('T', " ")
}

/// Checks a service in Shanghai against the session of another program that stores local times.
async fn agrees(db: &Db, other: &Db) {
    // The second time is from the summer time that the zone once had.
    for (instant, local) in [
        ("2026-01-05T17:30:00", "2026-01-06 01:30:00"),
        ("1988-07-01T00:00:00", "1988-07-01 09:00:00"),
    ] {
        let time = utc(instant);
        let row = [visit::LOCAL.set(time), visit::INSTANT.set(time), visit::WRITTEN.set(time)];
        let row = db.insert(Insert::new(row)).await.unwrap();
        assert_eq!([row.local, row.instant.unwrap(), row.written.unwrap()], [time; 3]);
        assert_eq!(
            [text(other, "local", row.id).await, text(other, "written", row.id).await],
            [local; 2]
        );
        let all = visit::LOCAL.eq(time).and(visit::INSTANT.eq(time)).and(visit::WRITTEN.eq(time));
        assert_eq!(db.list(all.select(visit::ID)).await.unwrap(), [row.id]);
        let raw = "SELECT local, instant FROM visit WHERE local = ?";
        assert_eq!(
            db.query::<(DateTime<Utc>, DateTime<Utc>)>(raw, (time,)).await.unwrap(),
            [(time, time)]
        );
    }
    assert_eq!(text(other, "instant", 1).await, "2026-01-06 01:30:00");
    let days = visit::ID.eq(1).select((visit::LOCAL.date(), visit::INSTANT.date()));
    let day = NaiveDate::from_ymd_opt(2026, 1, 6).unwrap();
    assert_eq!(db.one(days).await.unwrap(), (day, Some(day)));

    let written = "UPDATE visit SET local = '2026-07-01 08:00:00', instant = '2026-07-01 08:00:00', \
                   written = '2026-07-01T02:00:00+02:00', updated_at = '2020-01-01 00:00:00', \
                   created_at = '2020-01-01 00:00:00' WHERE id = 1";
    other.execute(written, ()).await.unwrap();
    let row = db.get::<Visit>(1).await.unwrap();
    let time = utc("2026-07-01T00:00:00");
    assert_eq!([row.local, row.instant.unwrap(), row.written.unwrap()], [time; 3]);
    assert_eq!(db.one(visit::all().select(visit::LOCAL.max())).await.unwrap(), Some(time));
    let again = Insert::new([visit::LOCAL.set(time), visit::WRITTEN.set(now())]);
    let again = db.upsert(again, visit::unique::LOCAL_IDX).await.unwrap();
    assert_eq!((again.id, again.created_at), (1, row.created_at));
    assert_recent(again.updated_at);
    assert_recent(again.written.unwrap());

    let new =
        db.insert(Insert::new([visit::LOCAL.set(now()), visit::INSTANT.set(now())])).await.unwrap();
    db.insert_many([at(utc("2001-01-01T00:00:00"))]).await.unwrap();
    db.upsert_many([at(utc("2002-01-01T00:00:00"))], visit::unique::LOCAL_IDX).await.unwrap();
    for row in db.list(visit::ID.gt(1)).await.unwrap() {
        assert_recent(row.created_at.and_utc() - SHANGHAI);
        assert_recent(row.updated_at);
    }
    assert_recent(new.local);
    assert_recent(new.instant.unwrap());
    assert!(db.exists(visit::ID.eq(new.id).and(visit::LOCAL.le(now()))).await.unwrap());
    db.delete::<Visit>(new.id).await.unwrap();
    for column in ["deleted_at", "updated_at", "instant"] {
        assert_recent(utc(&text(other, column, new.id).await.replace(' ', "T")) - SHANGHAI);
    }
    let clocks = db.query::<(DateTime<Utc>, NaiveDateTime)>("SELECT now(), LOCALTIMESTAMP", ());
    let (instant, local) = clocks.await.unwrap()[0];
    assert_recent(instant);
    assert_recent(local.and_utc() - SHANGHAI);
}

#[tokio::test]
async fn all_times_are_those_of_a_program_that_keeps_the_servers_zone() {
    let (urls, _guard) = servers().await;
    for url in urls {
        let db = in_zone(&url, "Asia/Shanghai").await;
        let other = if db.backend() == Backend::Postgres { "?TimeZone=Asia/Shanghai" } else { "" };
        agrees(&db, &Db::connect(&format!("{url}{other}")).await.unwrap()).await;
    }
}

#[tokio::test]
async fn a_zone_of_the_session_keeps_true_instants_without_the_servers_tables() {
    for server in mysql_server::servers() {
        let database = server.database("zones").await;
        let db = connect(&format!("{}?TimeZone=Asia/Shanghai", database.url), &[]).await;
        db.sync(TABLES).await.unwrap();
        agrees(&db, &Db::connect(&format!("{}?time_zone=+08:00", database.url)).await.unwrap())
            .await;
        let stored =
            database.column("SELECT unix_timestamp(instant) FROM visit WHERE id = 2").await;
        assert_eq!(stored, [utc("1988-07-01T00:00:00").timestamp().to_string()]);
        if database.column("SELECT count(*) FROM mysql.time_zone_name").await == ["0"] {
            let url = format!("{}?time_zone=Europe/Berlin", database.url);
            fails!(Db::connect(&url), Error::Connection(_), "loc=Europe/Berlin");
        }
    }
}

#[tokio::test]
async fn a_server_in_another_zone_is_warned_of_until_that_is_declared() {
    needs!(MariaDb);
    let east = mysql_server::private("-east", &["--default-time-zone=+08:00"], &[]);
    let database = Box::leak(Box::new(east)).database("zones").await;
    let url = &*database.url;
    let declared = async |zone| {
        logged(Db::connect_with(options(&[("DATABASE_URL", url), ("DB_TIME_ZONE", zone)]).unwrap()))
            .await
    };
    assert_eq!(declared("Asia/Shanghai").await, "");
    assert!(declared("UTC").await.contains("declare the zone as `loc=UTC` in the URL"));
    assert!(declared("").await.contains("the server's clock is at +08:00"));
    assert_eq!(declared("").await, "");
    let confirmed = connect(url, &[("DB_TIME_ZONE", "UTC")]).await;
    assert_eq!(confirmed.query::<String>("SELECT @@time_zone", ()).await.unwrap(), ["+00:00"]);
    let other = Db::connect(&format!("{url}?time_zone=+08:00")).await.unwrap();
    agrees(&in_zone(url, "Asia/Shanghai").await, &other).await;

    // The rules of Berlin in 2026 alone.
    let tables = "INSERT INTO mysql.time_zone VALUES (1, 'N'); \
                  INSERT INTO mysql.time_zone_name VALUES ('Europe/Berlin', 1); \
                  INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 3600, 0, 'CET'), (1, 1, 7200, 1, 'CEST'); \
                  INSERT INTO mysql.time_zone_transition VALUES (1, 1774746000, 1), (1, 1792890000, 0)";
    database.run(tables).await.unwrap();
    let berlin = Db::connect(&format!("{url}?time_zone=Europe/Berlin")).await.unwrap();
    assert_eq!(berlin.get::<Visit>(1).await.unwrap().instant, Some(utc("2026-07-01T00:00:00")));
    assert_eq!(text(&berlin, "instant", 1).await, "2026-07-01 02:00:00");
}

#[tokio::test]
async fn rows_from_the_future_are_warned_of() {
    let (urls, _guard) = servers().await;
    // A warning is logged once, so each server gets its own.
    for (url, hours) in urls.iter().zip(3..) {
        let db = in_zone(url, &format!("+{hours}")).await;
        assert_eq!(logged(Db::connect(url)).await, "");
        db.insert(at(utc("2026-01-05T00:00:00"))).await.unwrap();
        let log = logged(Db::connect(url)).await;
        assert!(log.contains("`visit.created_at` is 0") && log.contains("DB_TIME_ZONE"), "{log}");
        let log = logged(Db::connect(&format!("{url}?TimeZone=UTC"))).await;
        assert!(log.contains("wrote it, and remove `TimeZone` from the URL"), "{log}");
    }
}

#[tokio::test]
async fn a_repeated_hour_is_the_first_and_a_skipped_one_moves_on() {
    let (urls, _guard) = servers().await;
    for url in urls {
        let db = in_zone(&url, "Europe/Berlin").await;
        let second = utc("2026-10-25T01:30:00");
        let row = Insert::new([visit::LOCAL.set(now()), visit::WRITTEN.set(second)]);
        let row = db.insert(row).await.unwrap();
        assert_eq!(text(&db, "written", row.id).await, "2026-10-25 02:30:00");
        assert_eq!(row.written, Some(utc("2026-10-25T00:30:00")));
        let skipped = "UPDATE visit SET created_at = '2026-03-29 02:30:00', updated_at = now()";
        db.execute(skipped, ()).await.unwrap();
        let read = db.query::<time::OffsetDateTime>("SELECT created_at FROM visit", ()).await;
        assert_eq!(read.unwrap()[0].unix_timestamp(), utc("2026-03-29T01:30:00").timestamp());
    }
}

#[tokio::test]
async fn raw_sql_that_gets_the_servers_clock_is_warned_of() {
    for (server, zone) in mysql_server::servers().zip(["+09:00", "+10:00", "+11:00"]) {
        let database = server.database("zones").await;
        let table = format!("stamped{}", &zone[1..3]);
        database
            .run(&format!("CREATE TABLE {table} (id int, at datetime DEFAULT now())"))
            .await
            .unwrap();
        let db = connect(&database.url, &[("DB_TIME_ZONE", zone)]).await;
        let log = async |sql: &str| logged(db.execute(&sql.replace("{}", &table), ())).await;
        assert_eq!(log("INSERT INTO {} (id, at) VALUES (1, now())").await, "");
        assert_eq!(log("UPDATE {} SET id = 2").await, "");
        assert!(log("INSERT INTO {} (id) VALUES (1)").await.contains("to the server"));
    }
}

#[tokio::test]
async fn a_write_is_warned_of_unless_it_sets_the_time() {
    const WRITES: [(&str, bool); 8] = [
        ("UPDATE {} SET id = 2 WHERE at = now()", true),
        ("UPDATE {} SET id = 2, at = DEFAULT", true),
        ("UPDATE {} t SET id = 2, t.at = now()", false),
        ("INSERT INTO {} (id, at) VALUES (least(1, 2), now()), (2, DEFAULT)", true),
        ("INSERT INTO {} (id, at) VALUES (DEFAULT, now())", false),
        ("INSERT INTO {} (id) VALUES (1) ON DUPLICATE KEY UPDATE id = 1, at = now()", true),
        ("INSERT INTO {} SET at = now()", false),
        ("INSERT INTO {schema}.{} (id) VALUES (1)", true),
    ];
    for (number, server) in mysql_server::servers().enumerate() {
        let database = server.database("zones").await;
        let db = connect(&database.url, &[("DB_TIME_ZONE", "+08:00")]).await;
        // A warning appears once per table, and these are newer than the pool.
        let table = |at: usize| format!("late_{number}_{at}");
        for at in 0..WRITES.len() {
            let columns = "id int, at datetime DEFAULT now() ON UPDATE now()";
            database.run(&format!("CREATE TABLE {} ({columns})", table(at))).await.unwrap();
        }
        db.sync(TABLES).await.unwrap();
        let schema = database.column("SELECT DATABASE()").await.remove(0);
        for (at, (sql, warns)) in WRITES.into_iter().enumerate() {
            let sql = sql.replace("{schema}", &schema).replace("{}", &table(at));
            assert_eq!(
                logged(db.execute(&sql, ())).await.contains("to the server"),
                warns,
                "{sql}"
            );
        }
    }
}

#[tokio::test]
async fn the_clock_in_a_call_or_a_variable_is_local() {
    for server in mysql_server::servers() {
        let database = server.database("zones").await;
        database.run("CREATE PROCEDURE keep(at datetime) SET @at = at").await.unwrap();
        let db = connect(&database.url, &[("DB_TIME_ZONE", "+08:00")]).await;
        for sql in ["CALL keep(now())", "SET @at = now()"] {
            let session = db.connection().await.unwrap();
            session.execute(sql, ()).await.unwrap();
            assert_recent(session.query("SELECT cast(@at AS datetime)", ()).await.unwrap()[0]);
        }
    }
}

#[tokio::test]
async fn sql_that_the_replaced_clock_may_harm_fails() {
    for (server, zone) in mysql_server::servers().zip(["+01:00", "+02:00", "+03:00"]) {
        let database = server.database("zones").await;
        let shifted = format!("convert_tz(now(), @@time_zone, '{zone}')");
        let select = format!("SELECT {shifted}");
        let right = connect(&format!("{}?time_zone={zone}", database.url), &[]).await;
        assert_eq!(logged(right.execute(&select, ())).await, "");
        let db = connect(&database.url, &[("DB_TIME_ZONE", zone)]).await;
        let error = db.execute(&select, ()).await.unwrap_err().to_string();
        assert!(error.contains(&format!("`{shifted}` may shift")), "{error}");
    }
}

#[tokio::test]
async fn another_zone_for_a_session_is_refused() {
    for server in mysql_server::servers() {
        let database = server.database("zones").await;
        let session = connect(&database.url, &[]).await.connection().await.unwrap();
        session.execute("SET @time_zone = '+08:00'", ()).await.unwrap();
        let error = session.execute("SET @@session.time_zone = '+08:00'", ()).await.unwrap_err();
        assert!(error.to_string().contains("DB_TIME_ZONE"), "{error}");
    }
}

#[tokio::test]
async fn a_handler_converts_a_local_time_as_the_orm_does() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = connect(&url, &[("DB_TIME_ZONE", "Asia/Shanghai")]).await;
        let zone = db.time_zone();
        if db.backend() == Backend::Sqlite {
            assert_eq!(zone.to_string(), "UTC");
            continue;
        }
        assert_eq!(zone.to_string(), "Asia/Shanghai");
        // Winter, a past summer, its repeated hour and its skipped one.
        for (local, instant) in [
            ("2026-01-06T01:30:00", "2026-01-06T01:30:00+08:00"),
            ("1988-07-01T09:00:00", "1988-07-01T09:00:00+09:00"),
            ("1988-09-11T01:30:00", "1988-09-11T01:30:00+09:00"),
            ("1988-04-17T02:30:00", "1988-04-17T03:30:00+09:00"),
        ] {
            let converted = zone.to_instant(local.parse().unwrap()).unwrap();
            assert_eq!(converted.to_rfc3339(), instant);
            assert_eq!(zone.to_local(&converted.to_utc()), instant[..19].parse().ok());
            let stored = format!("SELECT TIMESTAMP '{}'", local.replace('T', " "));
            assert_eq!(db.query::<DateTime<Utc>>(&stored, ()).await.unwrap(), [converted]);
        }
        assert_eq!(zone.to_instant(NaiveDateTime::MIN), None);
    }
}

#[tokio::test]
async fn a_jdbc_url_logs_in_with_its_parameters() {
    for server in mysql_server::servers() {
        let database = server.database("zones").await;
        let account =
            database.account(&format!("GRANT SELECT ON {}.* TO {{}}", database.name)).await;
        let (login, place) = account.url["mysql://".len()..].split_once('@').unwrap();
        let (user, _) = login.split_once(':').unwrap();
        let url = format!("jdbc:mysql://{place}?useUnicode=true&user={user}&password=p@ss+w/rd");
        let db = Db::connect(&format!("{url}&serverTimezone=GMT%2B8")).await.unwrap();
        assert!(
            db.query::<String>("SELECT current_user()", ()).await.unwrap()[0].starts_with(user)
        );
        assert_eq!(db.time_zone().to_string(), "+08:00");
        // No test server has a certificate that the system trusts.
        fails!(Db::connect(&format!("{url}&verifyServerCertificate=true")), Error::Connection(_));
    }
}

#[tokio::test]
async fn an_instant_fits_the_local_times_of_an_external_table_on_postgres() {
    needs!(Postgres);
    let database = postgres_server::servers()[0].database("zones").await;
    let url = &database.url;
    in_zone(url, "UTC").await;
    database.run("ALTER TABLE visit ALTER instant TYPE timestamp").await.unwrap();
    let tables = TABLES.with_external(&["visit"]);
    fails!(connect(url, &[]).await.sync(tables), Error::Schema(_), "`instant`");
    let db = connect(url, &[("DB_TIME_ZONE", "Asia/Shanghai")]).await;
    db.release(tables, "shop", "1.0.0").await.unwrap();
    agrees(&db, &Db::connect(&format!("{url}?TimeZone=Asia/Shanghai")).await.unwrap()).await;

    let time = utc("2003-01-01T00:00:00");
    let row = |day| {
        Insert::new([visit::LOCAL.set(time + TimeDelta::days(day)), visit::INSTANT.set(time)])
    };
    db.insert_many([row(0), row(1)]).await.unwrap();
    db.upsert_many([row(1), row(2)], visit::unique::LOCAL_IDX).await.unwrap();
    assert_eq!(db.count(visit::INSTANT.is_in([time, time + SHANGHAI])).await.unwrap(), 3);
    let stored = "SELECT DISTINCT instant::text FROM visit WHERE extract(year FROM local) = 2003";
    assert_eq!(database.column(stored).await, ["2003-01-01 08:00:00"]);
}

#[tokio::test]
async fn offsets_and_domains_on_postgres_mean_what_the_server_means() {
    needs!(Postgres);
    let database = postgres_server::servers()[0].database("zones").await;
    let url = &database.url;
    let time = utc("2026-07-01T00:00:00");
    let domains = "CREATE DOMAIN wall AS timestamp; CREATE DOMAIN moment AS timestamptz";
    database.run(domains).await.unwrap();
    let db = connect(url, &[("DB_TIME_ZONE", "+05:30")]).await;
    db.sync(domains_dao::TABLES).await.unwrap();
    let row = Stay { id: 1, plain: time, wall: time, moment: time };
    assert_eq!(db.insert(&row).await.unwrap(), row);
    let stored = database.column("SELECT plain::text FROM stay UNION SELECT wall::text FROM stay");
    assert_eq!(stored.await, ["2026-07-01 05:30:00"]);
    for zone in ["5.5", "-3", "UTC%2B8", "%2B08:00", "EST5EDT", "CET-1CEST,M3.5.0,M10.5.0/3"] {
        let db = Db::connect(&format!("{url}?TimeZone={zone}")).await.unwrap();
        let both = "SELECT plain, plain::timestamptz FROM stay";
        let (own, servers) = db.query::<(DateTime<Utc>, DateTime<Utc>)>(both, ()).await.unwrap()[0];
        assert_eq!(own, servers, "{zone}");
    }
}

#[tokio::test]
async fn jobs_and_versions_keep_their_times_when_a_zone_is_declared() {
    let (urls, _guard) = servers().await;
    for url in urls {
        let before = open(&url).await;
        job(1).later(&before).delay(HOUR).await.unwrap();
        job(2).later(&before).await.unwrap();
        let own = if url.starts_with("mysql") {
            ["loc=-11:00", "time_zone=+13:00"]
        } else {
            ["TimeZone=-11", "TimeZone=13"]
        };
        for parameter in own {
            let after = open(&format!("{url}?{parameter}")).await;
            // Jobs, logins, events, quotas and idempotency keys all use this clock.
            let now = after.query::<i64>(&format!("SELECT {}", Store::of(&after).now()), ()).await;
            assert_recent(DateTime::from_timestamp_millis(now.unwrap()[0]).unwrap());
            TestWorker::new(recorder(), &after).await.run_due().await;
            assert_eq!(effects(&after).await, [2]);
            after.release(TABLES, parameter, "1.0.0").await.unwrap();
            let seen = before.query::<i64>("SELECT seen_at FROM doudou_versions", ()).await;
            assert_recent(DateTime::from_timestamp_millis(seen.unwrap()[0]).unwrap());
        }
    }
}

#[test]
fn a_zone_is_declared_once() {
    let read = |url, zone| {
        options(&[("DATABASE_URL", url), ("DB_TIME_ZONE", zone)])
            .map(drop)
            .map_err(|error| error.to_string())
    };
    assert_eq!(read("mysql://h/s?loc=Asia%2FShanghai", "+08:00"), Ok(()));
    for url in ["mysql://h/s?loc=Local", "jdbc:mysql://h/s", "mysql://h/s?time_zone=LOCAL"] {
        assert_eq!([read(url, "+05:15"), read(url, "-05:15")], [Ok(()), Ok(())]);
    }
    for url in ["mysql://h/s?loc=Asia%2FShanghai", "postgres://h/s?TimeZone=Asia/Shanghai"] {
        assert!(read(url, "UTC").unwrap_err().contains("remove one"));
        assert!(read(url, "Shanghai").unwrap_err().contains("DB_TIME_ZONE"));
    }
}
