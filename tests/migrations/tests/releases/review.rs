//! Plans, the history, readers from outside, restores and development runs.

use std::time::Duration;

use doudou_db::Error;
use doudou_migration_tests::{after, before};
use doudou_schema::release::{Settings, history, records};
use doudou_test_support::fails;

use super::shop::{item, on_all, refused, remains};
use super::{connect, has_column, release, tables};

#[tokio::test]
async fn a_plan_shows_the_statements_that_the_history_has_afterwards() {
    let renamed = item(r#"#[dd(rename_from = "price")] cents: i32"#);
    on_all(async |shop| {
        shop.start("1.0", &item("price: i32")).await.unwrap();
        let connection = &mut shop.connection().await;
        for words in [["TRIGGER doudou_link_", "UPDATE"], ["DROP TRIGGER", "NOT NULL"]] {
            let mut command = shop.release("", "command", &renamed);
            let pass = command.plan(connection, &[]).await.unwrap();
            let forecast = command.forecast(connection, &pass).await.unwrap().statements;
            assert!(words.iter().all(|word| forecast.concat().contains(word)), "{forecast:#?}");
            shop.command(&renamed).await.unwrap();
            let events = history::read(connection, 100).await.unwrap();
            assert!(
                events[0].caller.starts_with("shop 1.0") && events[0].started_at.len() == 19,
                "{events:?}"
            );
            assert!(events.iter().all(|event| event.outcome == "done"), "{events:?}");
            for sql in forecast.iter().filter(|sql| {
                ["/* in ", "/* must ", "DROP TRIGGER"].iter().any(|prefix| sql.starts_with(prefix))
            }) {
                assert!(events.iter().any(|event| event.statements.contains(sql)), "{sql}");
            }
            shop.start("2.0", &renamed).await.unwrap();
            shop.expire("1.0").await;
        }
    })
    .await;
}

#[tokio::test]
async fn a_reader_and_an_idle_service_keep_their_column_until_they_are_forgotten() {
    on_all(async |shop| {
        let renamed = shop.begin_rename().await;
        let connection = &mut shop.connection().await;
        assert!(records::add_reader(connection, "reports", &["item.prize".into()]).await.is_err());
        records::add_reader(connection, "reports", &["item.price".into()]).await.unwrap();
        shop.sync(shop.release("weekly", "1.0", &item("price: i32"))).await.unwrap();
        shop.expire("1.0").await;
        remains(shop.command(&renamed).await, "waits for the reader reports and weekly 1.0");
        records::forget(connection, "weekly").await.unwrap();
        let settings = Settings { ignores_versions: true, ..Settings::default() };
        let forced = shop.release("", "command", &renamed).with_settings(settings);
        remains(shop.sync(forced).await, "waits for the reader reports");
        records::forget(connection, "reports").await.unwrap();
        assert_eq!(shop.command(&renamed).await.unwrap(), "");
    })
    .await;
}

#[tokio::test]
async fn a_start_does_not_block_a_large_table() {
    on_all(async |shop| {
        shop.start("1.0", &item("price: i32")).await.unwrap();
        shop.run("INSERT INTO item VALUES (1, 1), (2, 2), (3, 3)").await;
        let start = async |version, fields, rows| {
            let settings = Settings { blocking_rows: Some(rows), ..Settings::default() };
            shop.sync(shop.release("shop", version, &item(fields)).with_settings(settings)).await
        };
        refused(start("2.0", "price: i64", 2).await, "DB_BLOCKING_ROWS");
        start("2.0", "price: i32, stock: Option<i32>", 2).await.unwrap();
        start("3.0", "price: i64, stock: Option<i32>", 3).await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn a_running_version_records_itself_and_its_columns_again_after_a_restore() {
    on_all(async |shop| {
        let db = connect(&shop.url, &[("DB_ROLLBACK_WINDOW", "1s")]).await;
        db.release(tables![after::AddOptional], "shop", "1.0").await.unwrap();
        shop.run("DROP TABLE add_optional").await;
        shop.run("DELETE FROM doudou_versions").await;
        let restored = async {
            while !has_column(&db, "add_optional", "note").await {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        };
        tokio::time::timeout(Duration::from_mins(2), restored).await.unwrap();
        assert_eq!(
            db.query::<String>("SELECT name FROM doudou_versions", ()).await.unwrap(),
            ["1.0"]
        );
    })
    .await;
}

#[tokio::test]
async fn a_development_run_changes_nothing_that_production_uses() {
    on_all(async |shop| {
        release(&shop.url, "1.0", tables![before::AddOptional]).await.unwrap();
        let laptop = connect(&shop.url, &[("GDD_ENV", "dev")]).await;
        let start = |tables| laptop.release(tables, "shop", "2.0");
        start(tables![before::AddOptional]).await.unwrap();
        fails!(start(tables![after::AddOptional]), Error::Schema(_), "in production");
        fails!(laptop.sync(tables![after::AddOptional]), Error::Schema(_), "in production");
        fails!(
            start(tables![before::AddOptional]).once("a", async |_| Ok(())),
            Error::Schema(_),
            "in production"
        );
        assert_eq!(
            laptop.query::<i64>("SELECT count(*) FROM doudou_versions", ()).await.unwrap(),
            [1]
        );
    })
    .await;
}

#[tokio::test]
async fn the_metrics_count_unfinished_changes() {
    let db = connect("sqlite::memory:", &[]).await;
    db.release(tables![before::RenameOptional], "counted", "1.0").await.unwrap();
    for state in ["postponed", "left"] {
        db.release(tables![after::RenameOptional], "counted", "2.0").await.unwrap();
        let text = prometheus::TextEncoder::new().encode_to_string(&doudou_db::gather()).unwrap();
        assert!(
            text.contains(&format!(r#"db_table_changes{{service="counted",state="{state}"}} 1"#)),
            "{text}"
        );
        super::expire(&db, "1.0").await;
    }
}
