//! Starts of a service beside changes, objects and values that its structs don't know.

use doudou_migration_tests::third::Picky;
use doudou_schema::Kind;

use super::shop::{item, on_all, refused, remains};
use super::{release, tables};

#[tokio::test]
async fn a_restart_leaves_what_a_script_has_changed() {
    on_all(async |shop| {
        let structs = item("#[dd(index)] price: i32");
        shop.start("1.0", &structs).await.unwrap();
        let script: &[_] = match shop.kind {
            Kind::MySql => &["ALTER TABLE item MODIFY price int"],
            Kind::Postgres => &["ALTER TABLE item ALTER price DROP NOT NULL"],
            _ => &["DROP TABLE item", "CREATE TABLE item (id INT NOT NULL PRIMARY KEY, price INT)"],
        };
        for sql in script {
            shop.run(sql).await;
        }
        remains(shop.start("1.0", &structs).await, "changed after this version had started");
        shop.run("INSERT INTO item (id) VALUES (1)").await;
        shop.run("DELETE FROM item").await;
        shop.command(&structs).await.unwrap();
        shop.fails("INSERT INTO item (id) VALUES (1)").await;
    })
    .await;
}

#[tokio::test]
async fn only_a_first_start_is_refused_for_unreadable_values() {
    on_all(async |shop| {
        shop.start("1.0", &item("grade: i16, sizes: serde_json::Value")).await.unwrap();
        shop.run("INSERT INTO item VALUES (1, 1, '[1]'), (2, 1, '[2]')").await;
        let start = async || release(&shop.url, "2.0", tables![Picky]).await;
        for (column, bad, good) in [("grade", "7", "1"), ("sizes", r#"'["private"]'"#, "'[]'")] {
            shop.run(&format!("UPDATE item SET {column} = {bad} WHERE id = 2")).await;
            let error = start().await.unwrap_err().to_string();
            assert!(
                error.contains(&format!("`{column}` where `id` is 2"))
                    && !error.contains("private"),
                "{error}"
            );
            shop.run(&format!("UPDATE item SET {column} = {good}")).await;
        }
        start().await.unwrap();
        shop.run("UPDATE item SET grade = 7").await;
        start().await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn a_rename_is_refused_if_its_backfill_would_fire_a_trigger() {
    on_all(async |shop| {
        shop.start("1.0", &item("price: i32, edits: i32")).await.unwrap();
        shop.run("INSERT INTO item VALUES (1, 990, 0)").await;
        let action = match shop.kind {
            Kind::MySql => "SET NEW.edits = 1",
            Kind::Postgres => {
                shop.run(
                    "CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql \
                     AS 'BEGIN NEW.edits = 1; RETURN NEW; END'",
                )
                .await;
                "EXECUTE FUNCTION touch()"
            }
            _ => "BEGIN UPDATE item SET edits = 1; END",
        };
        shop.run(&format!("CREATE TRIGGER touch BEFORE UPDATE ON item FOR EACH ROW {action}"))
            .await;
        let renamed = item(r#"#[dd(rename_from = "price")] cents: i32, edits: i32"#);
        refused(shop.start("2.0", &renamed).await, "touch");
        assert!(!shop.has("cents").await);
        shop.drop_trigger("touch").await;
        shop.start("2.0", &renamed).await.unwrap();
        shop.expect("cents + edits", &[990]).await;
    })
    .await;
}

#[tokio::test]
async fn a_start_keeps_partitions_that_were_made_by_hand() {
    on_all(async |shop| {
        if shop.kind == Kind::MySql {
            shop.start("1.0", &item("")).await.unwrap();
            shop.run("ALTER TABLE item PARTITION BY HASH (id) PARTITIONS 2").await;
            shop.expire("1.0").await;
            shop.start("2.0", &item("note: Option<i32>")).await.unwrap();
            shop.run("SELECT note FROM item PARTITION (p1)").await;
        }
    })
    .await;
}

#[tokio::test]
async fn a_start_guesses_no_variant() {
    on_all(async |shop| {
        shop.start("1.0", &item("sizes: serde_json::Value")).await.unwrap();
        shop.run("INSERT INTO item VALUES (1, '[1]')").await;
        let error = release(&shop.url, "2.0", tables![Picky]).await.unwrap_err();
        assert!(error.to_string().contains("need a variant"), "{error}");
    })
    .await;
}

#[tokio::test]
async fn a_wider_field_is_taken_for_a_forgotten_rename() {
    on_all(async |shop| {
        shop.start("1.0", &item("level: i8, sizes: serde_json::Value")).await.unwrap();
        let error = release(&shop.url, "2.0", tables![Picky]).await.unwrap_err();
        assert!(error.to_string().contains(r#"rename_from = "level""#), "{error}");
    })
    .await;
}
