//! The warning that a server or its rows contradict the time zone.

use doudou_connect::{Target, Variable};
use doudou_db::Db;
use doudou_schema::connection::{Connection, Waits};
use doudou_test_support::orm::options;
use doudou_test_support::{mysql_server, needs, postgres_server};

use super::servers;
use crate::warnings::logged;

/// Returns the warning, which a service would log only once.
async fn mismatch(url: &str, variables: &[(&str, &str)]) -> String {
    let (mut target, _) = Target::parse(url).unwrap();
    let find = |name: &str| variables.iter().find(|variable| variable.0 == name);
    target
        .read_zone(&|name| Ok(find(name).map(|variable| Variable::exported(variable.1.into()))))
        .unwrap();
    let mut connection = Connection::open(&target, Waits::default()).await.unwrap();
    connection.zone_mismatch(None).await.map_or_default(|mismatch| mismatch.text)
}

#[track_caller]
fn assert_says(warning: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| warning.contains(part)), "{parts:?} in: {warning}");
}

#[tokio::test]
async fn the_log_names_the_zone_and_its_source() {
    let (urls, _guard) = servers().await;
    for url in urls {
        for (parameter, variable, line) in [
            ("", "", "the time zone is UTC, because none is declared"),
            ("?TimeZone=Asia/Tokyo", "", "the time zone is Asia/Tokyo, from `TimeZone` in the URL"),
            ("", "Asia/Tokyo", "the time zone is Asia/Tokyo, from DB_TIME_ZONE"),
        ] {
            let variables =
                [("DATABASE_URL", &*format!("{url}{parameter}")), ("DB_TIME_ZONE", variable)];
            assert_says(&logged(Db::connect_with(options(&variables).unwrap())).await, &[line]);
        }
    }
}

#[tokio::test]
async fn a_declared_zone_is_compared_with_the_servers_clock_on_mysql() {
    for server in mysql_server::private_servers() {
        let database = server.database("zones").await;
        let table = "CREATE TABLE sale (paid datetime, note text, made timestamp DEFAULT now())";
        database.run(table).await.unwrap();
        let url = |parameters| format!("{}?{parameters}", database.url);
        for quiet in ["", "loc=UTC", "serverTimezone=UTC", "time_zone=%27%2B00%3A00%27"] {
            assert_eq!(mismatch(&url(quiet), &[]).await, "", "{quiet}");
        }
        for (parameters, cures) in [
            (
                "loc=Asia/Tokyo",
                &["(DB_TIME_ZONE=+00:00 for the server's), and remove `loc`", "give the server"][..],
            ),
            ("time_zone=+09:00", &["as `loc=+09:00` in the URL"]),
            ("time_zone=%27%2B09%3A00%27", &["add `loc=UTC` to the URL"]),
            ("loc=Asia/Tokyo&time_zone=+00:00", &["all programs `time_zone=%27%2B09:00%27`"]),
        ] {
            let confirmed =
                async |zone| mismatch(&url(parameters), &[("DB_TIME_ZONE_CONFIRMED", zone)]).await;
            let warning = confirmed("UTC").await;
            assert_says(&warning, cures);
            assert_says(&warning, &["This affects `sale.made`, `sale.paid`."]);
            assert_eq!(confirmed("+09:00").await, "");
        }
    }
}

#[tokio::test]
async fn the_zone_of_init_connect_counts_on_mysql() {
    needs!(MySql);
    let server =
        mysql_server::private_mysql("-tokyo", &["--init-connect=SET time_zone = '+09:00'"]);
    let database = Box::leak(Box::new(server)).database("zones").await;
    // An administrator's session skips `init_connect`.
    let account = database.account(&format!("GRANT ALL ON {}.* TO {{}}", database.name)).await;
    let warning = async |parameters| mismatch(&format!("{}?{parameters}", account.url), &[]).await;
    assert_says(&warning("").await, &["clock is at +09:00", "`loc=ZONE&time_zone=+09:00`"]);
    assert_says(&warning("loc=Asia/Tokyo").await, &["Add `time_zone=+09:00` to the URL"]);
    assert_eq!(warning("loc=Asia/Tokyo&time_zone=+09:00").await, "");
}

#[tokio::test]
async fn a_declared_zone_is_compared_with_that_of_the_database_on_postgres() {
    needs!(Postgres);
    let database = postgres_server::servers()[0].database("zones").await;
    let zone = format!("ALTER DATABASE {} SET timezone = 'Asia/Tokyo'", database.name);
    database.run(&format!("{zone}; CREATE TABLE sale (at timestamptz)")).await.unwrap();
    let declared = async |zone| mismatch(&database.url, &[("DB_TIME_ZONE", zone)]).await;
    assert_eq!(declared("UTC").await, "");
    database.run("ALTER TABLE sale ADD made timestamp").await.unwrap();
    let cure = "write `TimeZone=Asia/Tokyo` in the URL, and remove DB_TIME_ZONE";
    assert_says(&declared("UTC").await, &["This affects `sale.made`.", cure]);
    assert_eq!(declared("+09:00").await, "");
    assert_eq!(mismatch(&database.url, &[("DB_TIME_ZONE_CONFIRMED", "UTC")]).await, "");
}

#[tokio::test]
async fn the_newest_rows_are_compared_with_a_declared_zone() {
    let (urls, _guard) = servers().await;
    for url in urls {
        let db = super::in_zone(&url, "+08:00").await;
        db.insert(super::at(super::utc("2026-01-05T00:00:00"))).await.unwrap();
        for (zone, is_ahead) in [("+08:00", false), ("+05:00", true), ("-10:00", true)] {
            let warning = mismatch(&url, &[("DB_TIME_ZONE", zone)]).await;
            assert_eq!(warning.contains("time in `visit.created_at`"), is_ahead, "{warning}");
        }
    }
}

#[tokio::test]
async fn an_unreadable_table_hides_no_rows_of_another_on_mysql() {
    for server in mysql_server::private_servers() {
        let database = server.database("zones").await;
        let tables = "CREATE TABLE sale (id int PRIMARY KEY, created datetime); \
                      CREATE TABLE audit LIKE sale; INSERT INTO sale VALUES (1, now() + INTERVAL 8 HOUR)";
        database.run(tables).await.unwrap();
        let account =
            database.account("GRANT SELECT ON sale TO {}; GRANT INSERT ON audit TO {}").await;
        assert_says(&mismatch(&account.url, &[]).await, &["the newest time in `sale.created`"]);
    }
}

#[test]
fn local_confirms_no_zone() {
    let variables = [("DATABASE_URL", "mysql://h/s"), ("DB_TIME_ZONE_CONFIRMED", "local")];
    assert_says(&options(&variables).unwrap_err().to_string(), &["write the zone's name"]);
}
