//! A start never hides the rows or the values of the previous version.

use std::collections::BTreeSet;
use std::time::Duration;

use doudou_schema::Kind;
use doudou_schema::plan::Options;
use doudou_schema::release::{Finding, Release, Role, Version, compare_with};
use doudou_test_support::mysql_server::all_ignore_case;

use super::shop::{Shop, item, on_all, refused};

const FIELDS: &str = "title: String, price: f64";

fn product(attribute: &str) -> String {
    item(FIELDS).replace("pub struct Item", &format!("{attribute} pub struct Product"))
}

async fn launch(shop: &Shop) {
    shop.start("1.0", &item(FIELDS)).await.unwrap();
    shop.run("INSERT INTO item (id, title, price) VALUES (1, 'Emma', 9.9)").await;
}

fn checks(findings: &[Finding]) -> Vec<&str> {
    findings
        .iter()
        .map(|finding| finding.check)
        .filter(|name| name.starts_with("hidden-rows"))
        .collect()
}

#[tokio::test]
async fn a_renamed_struct_is_refused_until_it_says_what_it_is() {
    on_all(async |shop| {
        launch(shop).await;
        refused(shop.start("2.0", &product("")).await, r#"`#[dd(rename_from = "item")]`"#);
        shop.fails("SELECT 1 FROM product").await;
        // That holds however long ago the previous version ran.
        shop.expire("1.0").await;
        refused(shop.start("2.0", &product("")).await, "`item` loses its struct");

        shop.start("2.0", &product(r#"#[dd(rename_from = "item")]"#)).await.unwrap();
        assert_eq!(shop.db.query::<i64>("SELECT count(*) FROM product", ()).await.unwrap(), [1]);
    })
    .await;
}

#[tokio::test]
async fn the_command_creates_a_table_that_is_really_new() {
    on_all(async |shop| {
        launch(shop).await;
        shop.command(&product("")).await.unwrap();
        shop.start("2.0", &product("")).await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn only_tables_and_columns_of_the_previous_version_count() {
    on_all(async |shop| {
        launch(shop).await;
        // Another service, and a table that keeps its struct.
        shop.sync(shop.release("billing", "1.0", &product(""))).await.unwrap();
        let offer = item(FIELDS).replace("Item", "Offer");
        shop.start("2.0", &(item(FIELDS) + &offer)).await.unwrap();

        // Another program's column, and one that an earlier version has left.
        shop.run("ALTER TABLE item ADD theirs text").await;
        shop.start("3.0", &(item("title: String") + &offer)).await.unwrap();
        for old in ["1.0", "2.0"] {
            shop.expire(old).await;
        }
        shop.start("4.0", &(item("title: String, is_new: bool") + &offer)).await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn a_replaced_column_needs_a_value_for_the_stored_rows() {
    on_all(async |shop| {
        launch(shop).await;
        refused(
            shop.start("2.0", &item("title: String, cents: i32")).await,
            "`price` loses its field",
        );
        assert!(!shop.has("cents").await);

        shop.expire("1.0").await;
        let filled = item(r#"title: String, #[dd(fill = "round(price * 100)")] cents: i32"#);
        shop.start("2.0", &filled).await.unwrap();
        shop.expect("cents", &[990]).await;
    })
    .await;
}

#[tokio::test]
async fn development_an_empty_table_and_diff_announce_the_refusal() {
    on_all(async |shop| {
        let release = |role, name, structs: &str| {
            let tables = shop.tables(structs);
            let version = Version::new("shop", name, shop.kind, &tables, Duration::ZERO);
            Release::new(tables, Options::default(), role, version)
        };
        let findings = async |role, structs: &str| {
            let connection = &mut shop.connection().await;
            release(role, "2.0", structs).plan(connection, &[]).await.unwrap().findings
        };
        let edits = [product(""), item("title: String, cents: i32")];

        shop.sync(release(Role::Recorded, "1.0", &item(FIELDS))).await.unwrap();
        for new in &edits {
            assert_eq!(checks(&findings(Role::Recorded, new).await), ["hidden-rows-elsewhere"]);
        }
        shop.run("INSERT INTO item (id, title, price) VALUES (1, 'Emma', 9.9)").await;
        for new in &edits {
            assert_eq!(checks(&findings(Role::Development, new).await), ["hidden-rows-elsewhere"]);
            let (old, new) = (shop.tables(&item(FIELDS)), shop.tables(new));
            let predicted = compare_with(shop.kind, &old, "1.0", &new, BTreeSet::new()).findings;
            assert_eq!(checks(&predicted), ["hidden-rows"]);
        }
    })
    .await;
}

#[tokio::test]
async fn diff_recognises_a_table_under_any_spelling_that_its_database_accepts() {
    on_all(async |shop| {
        let long = format!("{:_<63}", "item");
        let spellings = match shop.kind {
            Kind::MySql => return,
            Kind::Postgres => {
                [format!("name = '{long}a'"), format!("name = '{long}', schema = 'public'")]
            }
            Kind::Sqlite => ["name = 'item'".to_owned(), "name = 'ITEM'".to_owned()],
        };
        let [old, new] = spellings
            .map(|names| shop.tables(&product(&format!("#[dd({names})]").replace('\'', "\""))));
        let changes = compare_with(shop.kind, &old, "1.0", &new, BTreeSet::new()).differences;
        assert!(changes.is_empty(), "{changes:?}");
    })
    .await;
}

#[tokio::test]
async fn a_foreign_key_does_not_silently_mean_other_rows() {
    on_all(async |shop| {
        let structs = |column: &str| {
            "#[derive(Table)] pub struct Team { #[dd(pk)] id: i32, #[dd(unique)] code: i32 }"
                .to_owned()
                + &item(&format!("#[dd(references(Team.{column}))] team: i32"))
        };
        shop.start("1.0", &structs("id")).await.unwrap();
        shop.run("INSERT INTO team (id, code) VALUES (1, 2), (2, 1)").await;
        shop.run("INSERT INTO item (id, team) VALUES (1, 1)").await;
        shop.expire("1.0").await;
        refused(shop.start("2.0", &structs("code")).await, "would mean `code`");
        refused(shop.command(&structs("code")).await, "would mean `code`");
    })
    .await;
}

#[tokio::test]
async fn a_table_that_was_restored_in_another_letter_case_is_not_replaced() {
    on_all(async |shop| {
        if shop.kind == Kind::Sqlite || all_ignore_case() {
            return;
        }
        launch(shop).await;
        let twin = if shop.kind == Kind::Postgres { r#""Item""# } else { "Item" };
        shop.run(&format!("ALTER TABLE item RENAME TO {twin}")).await;
        refused(shop.start("1.0", &item(FIELDS)).await, "letter case");
    })
    .await;
}
