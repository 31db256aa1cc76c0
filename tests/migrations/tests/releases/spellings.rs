//! Versions that spell a table in different ways.

use doudou_test_support::mysql_server::servers_ignoring_case;
use doudou_test_support::postgres_server;

use super::shop::{Shop, remains};

/// Runs a test with two attributes for the table `item` that mean the sameon each database.
async fn with_two_spellings(test: impl AsyncFn(&Shop, [&str; 2])) {
    let cases = [r#"#[dd(name = "Item")]"#, r#"#[dd(name = "ITEM")]"#];
    let schemas = ["", r#"#[dd(schema = "public")]"#];
    for order in [[0, 1], [1, 0]] {
        let folder = tempfile::tempdir().unwrap();
        let url = format!("sqlite://{}/a.db?mode=rwc", folder.path().display());
        test(&Shop::new(url).await, order.map(|at| cases[at])).await;
        for server in postgres_server::servers() {
            let database = server.database("spellings").await;
            test(&Shop::new(database.url.clone()).await, order.map(|at| schemas[at])).await;
        }
        for server in servers_ignoring_case() {
            let database = server.database("spellings").await;
            test(&Shop::new(database.url.clone()).await, order.map(|at| cases[at])).await;
        }
    }
}

fn item(spelling: &str, fields: &str) -> String {
    format!("#[derive(Table)] {spelling} pub struct Item {{ #[dd(pk)] id: i32, {fields} }}")
}

#[tokio::test]
async fn a_rename_waits_for_a_version_and_ends_under_the_other_spelling() {
    with_two_spellings(async |shop, [one, other]| {
        let renamed = r#"#[dd(rename_from = "price")] cents: i32"#;
        shop.start("1.0", &item(one, "price: i32")).await.unwrap();
        remains(shop.start("2.0", &item(other, renamed)).await, "waits for shop 1.0");
        shop.run("INSERT INTO item (id, price) VALUES (1, 990)").await;

        shop.expire("1.0").await;
        assert_eq!(shop.command(&item(one, renamed)).await.unwrap(), "");
        shop.expect("cents", &[990]).await;
        assert!(!shop.has("price").await);
    })
    .await;
}

#[tokio::test]
async fn a_foreign_key_stays_for_a_version_that_spells_its_parent_otherwise() {
    let line = |attribute| {
        format!(
            "#[derive(Table)] pub struct Line {{ #[dd(pk)] id: i32, {attribute} item_id: i32 }}"
        )
    };
    with_two_spellings(async |shop, [one, other]| {
        shop.start("1.0", &(item(one, "") + &line("#[dd(references(Item.id))]"))).await.unwrap();
        let without_key = item(other, "") + &line("");
        remains(shop.command(&without_key).await, "waits for shop 1.0");
        shop.fails("INSERT INTO line VALUES (1, 1)").await;

        shop.expire("1.0").await;
        assert_eq!(shop.command(&without_key).await.unwrap(), "");
    })
    .await;
}
