//! The recorded time zones of services.

use doudou_db::{Db, Error, Tables};
use doudou_orm_tests::instants_dao;
use doudou_orm_tests::zoned_dao::TABLES;
use doudou_test_support::fails;
use doudou_test_support::orm::connect;

use super::{logged, servers};
use crate::warnings::logged_at;

const NO_TABLES: Tables = Tables::new(&[]);

async fn start(url: &str, service: &str, variables: &[(&str, &str)]) -> doudou_db::Result<()> {
    connect(url, variables).await.release(TABLES, service, "1.0.0").await
}

async fn start_with(tables: Tables, url: &str, zone: &str) -> doudou_db::Result<()> {
    connect(url, &[("DB_TIME_ZONE", zone)]).await.release(tables, "shop", "1.0.0").await
}

async fn recorded(db: &Db) -> Vec<String> {
    db.query("SELECT state FROM doudou_steps WHERE kind = 'zone'", ()).await.unwrap()
}

#[tokio::test]
async fn a_start_with_other_offsets_is_refused() {
    let (urls, _guard) = servers().await;
    for url in urls {
        let zoned = async |zone| start(&url, "shop", &[("DB_TIME_ZONE", zone)]).await;
        let (first, second) = tokio::join!(zoned("Asia/Shanghai"), zoned("Asia/Shanghai"));
        first.and(second).unwrap();
        fails!(zoned(""), Error::Config(_), "has stored its times in Asia/Shanghai");
        fails!(zoned("Asia/Tokyo"), Error::Config(_), "forget --zone shop`");
        zoned("+08:00").await.unwrap();
        let record = r#"{"service":"shop","prefix":"","zone":"+08:00"}"#;
        assert_eq!(recorded(&connect(&url, &[]).await).await, [record]);
        // With another prefix, it has other tables.
        start(&url, "shop", &[("DB_PREFIX", "west_")]).await.unwrap();
        assert_eq!(recorded(&connect(&url, &[]).await).await.len(), 2);
    }
}

#[tokio::test]
async fn a_first_start_beside_rows_in_the_future_needs_a_zone() {
    let (urls, _guard) = servers().await;
    for url in urls {
        let other_program = super::in_zone(&url, "+08:00").await;
        let write =
            async || other_program.insert(super::at(super::utc("2026-01-05T00:00:00"))).await;
        write().await.unwrap();
        fails!(start(&url, "shop", &[]), Error::Config(_), "hours in the future");
        start(&url, "billing", &[("DB_TIME_ZONE", "+08:00")]).await.unwrap();
        start(&url, "shop", &[("DB_TIME_ZONE_CONFIRMED", "UTC")]).await.unwrap();
        // One odd row must not stop a restart.
        start(&url, "shop", &[]).await.unwrap();
    }
}

#[tokio::test]
async fn one_odd_row_or_another_programs_table_stops_no_first_start() {
    let (urls, _guard) = servers().await;
    for url in urls {
        let visit = |day| super::at(super::utc(&format!("2026-01-0{day}T00:00:00")));
        let in_utc = super::in_zone(&url, "UTC").await;
        let further_east = super::in_zone(&url, "+08:00").await;
        let theirs = "CREATE TABLE theirs AS SELECT id, created_at FROM visit";
        for (day, db) in [(1, &in_utc), (2, &further_east)] {
            db.insert(visit(day)).await.unwrap();
        }
        start(&url, "shop", &[]).await.unwrap();

        // The last row needn't be one of those in the future.
        for (day, db) in [(3, &further_east), (4, &in_utc)] {
            db.insert(visit(day)).await.unwrap();
        }
        fails!(start(&url, "billing", &[]), Error::Config(_), "hours in the future");

        for sql in [theirs, "ALTER TABLE theirs ADD PRIMARY KEY (id)", "DELETE FROM visit"] {
            in_utc.execute(sql, ()).await.unwrap();
        }
        start(&url, "billing", &[]).await.unwrap();
    }
}

#[tokio::test]
async fn the_zone_of_another_service_only_warns() {
    let (urls, _guard) = servers().await;
    // A warning is logged once, so each server gets its own.
    for (number, url) in urls.iter().enumerate() {
        let service = format!("billing{number}");
        start(url, &service, &[("DB_TIME_ZONE", "+08:00")]).await.unwrap();
        let warning = format!("`{service}` stores times in +08:00");
        let log = logged(start(url, "shop", &[("DB_TIME_ZONE_CONFIRMED", "UTC")])).await;
        assert!(!log.contains(&warning), "{log}");
        assert!(logged(start(url, "shop", &[])).await.contains(&warning));
    }
}

#[tokio::test]
async fn rows_that_may_be_of_0_1_10_are_warned_of_until_that_is_settled() {
    let (urls, _guard) = servers().await;
    for (number, plain) in urls.iter().enumerate() {
        let db = connect(plain, &[]).await;
        let url = format!("{plain}?TimeZone=Asia/Shanghai");
        let service = &format!("desk{number}");
        // An earlier release records its version, but no zone.
        let downgrade = async || db.execute("DELETE FROM doudou_steps", ()).await.unwrap();
        assert!(!logged(start(&url, service, &[])).await.contains("0.1.10"));
        downgrade().await;
        let log = logged(start(&url, service, &[])).await;
        for part in ["0.1.10", "set DB_TIME_ZONE=UTC", "set DB_TIME_ZONE=Asia/Shanghai"] {
            assert!(log.contains(part), "{log}");
        }

        for (url, zone) in
            [(&url, "Asia/Shanghai"), (plain, "UTC"), (&format!("{plain}?TimeZone=UTC"), "")]
        {
            let confirmed = if zone.is_empty() { "UTC" } else { zone };
            let variables = [("DB_TIME_ZONE", zone), ("DB_TIME_ZONE_CONFIRMED", confirmed)];
            assert_eq!(recorded(&db).await.len(), 0);
            start(url, service, &variables).await.unwrap();
            assert_eq!(recorded(&db).await.len(), 1, "{url}");
            downgrade().await;
        }
        // Only `DB_TIME_ZONE` answers the question about the rows.
        start(&url, service, &[("DB_TIME_ZONE_CONFIRMED", "Asia/Shanghai")]).await.unwrap();
        assert_eq!(recorded(&db).await.len(), 0);
    }
}

#[tokio::test]
async fn after_versions_without_a_record_only_a_confirmed_zone_is_recorded() {
    let (urls, _guard) = servers().await;
    for url in urls {
        let db = connect(&url, &[]).await;
        let pods = [("DB_TIME_ZONE", "Asia/Shanghai")];
        start(&url, "shop", &pods).await.unwrap();
        // An earlier release records its version, but no zone.
        db.execute("DELETE FROM doudou_steps", ()).await.unwrap();

        // A migration job lacks the zone of the pods, and another zone's confirmation doesn't count.
        start(&url, "shop", &[("DB_TIME_ZONE_CONFIRMED", "Asia/Shanghai")]).await.unwrap();
        let log = logged_at(tracing::Level::INFO, start(&url, "shop", &pods)).await;
        let says_so = |line: &str| {
            line.contains("INFO")
                && line.contains("the time zone is Asia/Shanghai, from DB_TIME_ZONE")
                && line.contains("set DB_TIME_ZONE_CONFIRMED=Asia/Shanghai")
        };
        assert!(log.lines().any(says_so), "{log}");
        assert_eq!(recorded(&db).await.len(), 0);

        // A new service has no earlier rows.
        start(&url, "desk", &pods).await.unwrap();
        assert_eq!(recorded(&db).await.len(), 1);

        start(&url, "shop", &[pods[0], ("DB_TIME_ZONE_CONFIRMED", "+08:00")]).await.unwrap();
        let refused = start(&url, "shop", &[("DB_TIME_ZONE_CONFIRMED", "UTC")]);
        fails!(refused, Error::Config(_), "has stored its times in Asia/Shanghai");
    }
}

#[tokio::test]
async fn the_zone_may_change_until_a_version_stores_local_times() {
    let (urls, _guard) = servers().await;
    for url in urls {
        let start = async |tables, zone| start_with(tables, &url, zone).await;
        let (first, second) = tokio::join!(start(NO_TABLES, ""), start(NO_TABLES, "Asia/Tokyo"));
        first.and(second).unwrap();
        start(NO_TABLES, "Europe/Berlin").await.unwrap();

        // The release with the first local times declares their zone, and is then rolled back.
        start(TABLES, "Asia/Shanghai").await.unwrap();
        start(NO_TABLES, "Europe/Berlin").await.unwrap();
        start(TABLES, "Asia/Shanghai").await.unwrap();
        fails!(start(TABLES, "Europe/Berlin"), Error::Config(_), "its times in Asia/Shanghai");
    }
}

#[tokio::test]
async fn an_instant_depends_on_the_zone_only_in_a_column_of_local_times() {
    let (urls, _guard) = servers().await;
    for url in urls {
        let tables = instants_dao::TABLES;
        start_with(tables, &url, "Asia/Tokyo").await.unwrap();
        if url.starts_with("postgres") {
            start_with(tables, &url, "").await.unwrap();
            start_with(tables.with_external(&["signup"]), &url, "Asia/Tokyo").await.unwrap();
            let db = connect(&url, &[]).await;
            db.execute("ALTER TABLE signup ALTER at TYPE timestamp", ()).await.unwrap();
        }
        for tables in [tables, tables.with_external(&["signup"])] {
            let refused = start_with(tables, &url, "Asia/Shanghai");
            fails!(refused, Error::Config(_), "its times in Asia/Tokyo");
        }
    }
}
