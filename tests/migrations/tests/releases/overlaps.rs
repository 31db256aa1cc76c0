//! A change that begins while another one is unfinished.

use doudou_schema::Kind;

use super::shop::{item, on_all, refused, remains};

const CENTS: &str = r#"#[dd(rename_from = "price")] cents: i32"#;

/// Returns the table `item` with a field that refers to an owner.
fn child(field: &str) -> String {
    item(&format!("#[dd(references(Owner.id))] {field}"))
        + "#[derive(Table)] struct Owner { #[dd(pk)] id: i32 }"
}

/// Returns the table `item` under the name `article`. No database has had the name between.
fn article(fields: &str) -> String {
    format!(r#"#[dd(name = "article", rename_from = ["ware", "item"])] {}"#, item(fields))
}

#[tokio::test]
async fn a_removed_field_gets_no_zero_that_its_copy_rejects() {
    on_all(async |shop| {
        shop.start("1.0", &item("price: i32")).await.unwrap();
        shop.start("2.0", &item(&format!("#[dd(unique)] {CENTS}"))).await.unwrap();
        shop.expire("2.0").await;
        refused(shop.start("3.0", &item("")).await, "accept inserts without `price`");
    })
    .await;
}

#[tokio::test]
async fn a_renamed_table_keeps_its_links_after_its_struct_has_lost_the_old_name() {
    on_all(async |shop| {
        shop.begin_rename().await;
        shop.expire("1.0").await;
        shop.expire("2.0").await;
        shop.start("3.0", &article(CENTS)).await.unwrap();
        let last = item("cents: i32").replace("Item", "Article");
        assert_eq!(shop.command(&last).await.unwrap(), "");
        shop.run("INSERT INTO article VALUES (2, 5)").await;
    })
    .await;
}

#[tokio::test]
async fn a_version_counts_under_each_name_of_its_table() {
    on_all(async |shop| {
        if shop.kind == Kind::Sqlite {
            return;
        }
        shop.start("1.0", &item("price: i32")).await.unwrap();
        shop.start("2.0", &article("price: Option<i32>")).await.unwrap();
        refused(shop.start("3.0", &item("price: i32")).await, "may write NULL");
    })
    .await;
}

#[tokio::test]
async fn no_column_goes_while_the_view_of_a_rename_shows_it() {
    on_all(async |shop| {
        if shop.kind == Kind::Sqlite {
            return;
        }
        shop.begin_rename().await;
        shop.expire("1.0").await;
        shop.command(&article(CENTS)).await.unwrap();
        shop.start("3.0", &article(CENTS)).await.unwrap();
        shop.run("INSERT INTO article (id, cents) VALUES (2, 5)").await;
        shop.expect("price", &[990, 5]).await;
        shop.expire("2.0").await;
        assert_eq!(shop.command(&article(CENTS)).await.unwrap(), "");
    })
    .await;
}

#[tokio::test]
async fn a_key_is_widened_under_the_foreign_key_of_an_old_name() {
    on_all(async |shop| {
        if shop.kind == Kind::MySql {
            return;
        }
        shop.start("1.0", &child("price: i32")).await.unwrap();
        shop.start("2.0", &child(CENTS)).await.unwrap();
        shop.start("3.0", &child(CENTS).replace("i32", "i64")).await.unwrap();
        shop.fails("INSERT INTO item (id, price) VALUES (1, 7)").await;
    })
    .await;
}

#[tokio::test]
async fn a_constraint_waits_for_a_version_that_writes_its_column_unknowingly() {
    on_all(async |shop| {
        shop.start("1.0", &item("price: Option<i32>")).await.unwrap();
        shop.start("2.0", &item(&CENTS.replace("i32", "Option<i32>"))).await.unwrap();
        shop.expire("1.0").await;
        let price = r#"#[dd(check = "price > 0")] price: Option<i32>"#;
        shop.start("3.0", &item(&format!("{price}, label: String"))).await.unwrap();
        shop.run("INSERT INTO item (id, cents) VALUES (1, -1)").await;
        shop.start("4.0", &item(&format!("{price}, #[dd(unique)] label: Option<String>")))
            .await
            .unwrap();
        shop.run("INSERT INTO item (id, cents) VALUES (2, 1)").await;
    })
    .await;
}

#[tokio::test]
async fn an_old_column_stays_while_only_it_has_the_check_of_a_version() {
    on_all(async |shop| {
        shop.start("1.0", &item(r#"#[dd(check = "price > 0")] price: i32"#)).await.unwrap();
        shop.start("2.0", &item(&format!(r#"#[dd(check = "cents > 0")] {CENTS}"#))).await.unwrap();
        shop.start("3.0", &item(CENTS)).await.unwrap();
        shop.expire("1.0").await;
        remains(shop.command(&item(CENTS)).await, "to `cents`: waits for shop 2.0");
        shop.fails("INSERT INTO item (id, cents) VALUES (1, -1)").await;
    })
    .await;
}

#[tokio::test]
async fn a_field_stays_while_the_trigger_of_its_conversion_needs_a_value() {
    let wide = |ty| item(&format!(r#"#[dd(fill = "price", down(price = "wide"))] wide: {ty}"#));
    on_all(async |shop| {
        shop.start("1.0", &item("#[dd(unique)] price: i32")).await.unwrap();
        shop.start("2.0", &wide("i64")).await.unwrap();
        shop.start("3.0", &wide("Option<i64>")).await.unwrap();
        shop.expire("1.0").await;
        shop.expire("2.0").await;
        refused(shop.start("4.0", &item("")).await, "the trigger of `wide` needs a value");
    })
    .await;
}

#[tokio::test]
async fn only_a_version_that_requires_a_column_continues_its_fill() {
    let stock = |ty| item(&format!(r#"#[dd(unique, fill = "7")] stock: {ty}"#));
    on_all(async |shop| {
        shop.start("1.0", &stock("Option<i32>")).await.unwrap();
        shop.run("INSERT INTO item (id) VALUES (1), (2)").await;
        shop.start("2.0", &stock("i32")).await.unwrap_err();
        shop.run("DELETE FROM item WHERE id = 2").await;
        shop.start("1.0", &stock("Option<i32>")).await.unwrap();
        shop.start("3.0", &stock("Option<i32>")).await.unwrap();
        shop.expect("coalesce(stock, -1)", &[-1]).await;
    })
    .await;
}
