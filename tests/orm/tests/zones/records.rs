//! The recorded time zones of services.

use doudou_db::{Db, Error};
use doudou_orm_tests::zoned_dao::TABLES;
use doudou_test_support::fails;
use doudou_test_support::orm::connect;

use super::{logged, servers};

async fn start(url: &str, service: &str, variables: &[(&str, &str)]) -> doudou_db::Result<()> {
    connect(url, variables).await.release(TABLES, service, "1.0.0").await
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
        assert_eq!(recorded(&db).await.len(), 0);

        for (url, zone) in
            [(&url, "Asia/Shanghai"), (plain, "UTC"), (&format!("{plain}?TimeZone=UTC"), "")]
        {
            start(url, service, &[("DB_TIME_ZONE", zone)]).await.unwrap();
            assert_eq!(recorded(&db).await.len(), 1, "{url}");
            downgrade().await;
        }
        connect(&url, &[]).await.release(TABLES.with_edition(), service, "1.0.0").await.unwrap();
        assert_eq!(recorded(&db).await.len(), 1);
    }
}
