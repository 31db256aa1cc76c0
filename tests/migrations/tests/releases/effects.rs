//! A running version's statements keep their effect, or fail.

use std::cell::Cell;

use doudou_migration_tests::{after, after_dao, before, before_dao};
use doudou_schema::Kind;
use doudou_schema::plan::{Allow, ApplyOptions, Progress};
use doudou_schema::release::{Locking, MigrationLock, compare};

use super::shop::{item, on_all, refused, remains};
use super::{release, tables};

#[tokio::test]
async fn each_version_has_its_own_defaults() {
    on_all(async |shop| {
        release(&shop.url, "1.0", tables![before::Tax]).await.unwrap();
        release(&shop.url, "2.0", tables![after::Tax]).await.unwrap();
        for id in [1, 3] {
            let old = shop.db.insert(before_dao::tax::New { id }).await.unwrap();
            assert_eq!(
                old,
                before::Tax {
                    id,
                    rate: 19,
                    is_due: false,
                    size: before::Size::Small,
                    gained: None,
                    lost: Some(1),
                    since: "2020-01-01".parse().unwrap(),
                    note: "it's".into()
                }
            );
            let id = id + 1;
            let new = shop.db.insert(after_dao::tax::New { id }).await.unwrap();
            assert_eq!(
                new,
                after::Tax {
                    id,
                    rate: 21,
                    is_due: true,
                    size: after::Size::Large,
                    gained: Some(2),
                    lost: None,
                    since: "2021-01-01".parse().unwrap(),
                    note: "isn't".into()
                }
            );
            shop.run(&format!("INSERT INTO tax (id) VALUES (-{id})")).await;
            // A late rollback finds the defaults of version 2.
            shop.expire("1.0").await;
            release(&shop.url, "2.0", tables![after::Tax]).await.unwrap();
            release(&shop.url, "1.0", tables![before::Tax]).await.unwrap();
        }
        let rates = shop.db.query::<i32>("SELECT rate FROM tax WHERE id < 0 ORDER BY id DESC", ());
        assert_eq!(rates.await.unwrap(), [19, 21]);
    })
    .await;
}

#[tokio::test]
async fn the_action_of_a_foreign_key_deletes_nothing_that_a_version_protects() {
    let child = |action: &str| {
        item(&format!(r#"#[dd(references(Owner.id, on_delete = "{action}"))] owner: i32"#))
            + "#[derive(Table)] struct Owner { #[dd(pk)] id: i32 }"
    };
    on_all(async |shop| {
        shop.start("1.0", &child("restrict")).await.unwrap();
        shop.run("INSERT INTO owner VALUES (1)").await;
        shop.run("INSERT INTO item VALUES (1, 1)").await;
        remains(shop.start("2.0", &child("cascade")).await, "change the actions");
        shop.fails("DELETE FROM owner").await;
        shop.expire("1.0").await;
        shop.start("2.0", &child("cascade")).await.unwrap();
        refused(shop.start("3.0", &child("restrict")).await, "relies on the present action");
        if shop.kind == Kind::MySql {
            refused(
                shop.start("3.0", &child("cascade").replace("i32", "i64")).await,
                "relies on a foreign key",
            );
        }
        shop.run("DELETE FROM owner").await;
        shop.expect("id", &[]).await;
    })
    .await;
}

#[tokio::test]
async fn a_column_stays_optional_while_a_foreign_key_clears_it() {
    let child = |field| item(field) + "#[derive(Table)] struct Owner { #[dd(pk)] id: i32 }";
    let cleared =
        child(r#"#[dd(references(Owner.id, on_delete = "set null"))] owner: Option<i32>"#);
    let optional = child("owner: Option<i32>");
    let required = child(r#"#[dd(fill = "2")] owner: i32"#);
    on_all(async |shop| {
        shop.start("1.0", &cleared).await.unwrap();
        shop.run("INSERT INTO owner VALUES (1), (2)").await;
        shop.run("INSERT INTO item VALUES (1, 1)").await;
        refused(shop.start("2.0", &required).await, "`set null`");
        let offline = compare(shop.kind, &shop.tables(&cleared), "1.0", &shop.tables(&required));
        assert!(offline.iter().any(|change| change.to_string().contains("`set null`")));
        shop.run("DELETE FROM owner WHERE id = 1").await;
        shop.expect("coalesce(owner, 0)", &[0]).await;

        shop.start("2.1", &optional).await.unwrap();
        shop.expire("1.0").await;
        refused(shop.start("3.0", &required).await, "`set null`");
        shop.command(&optional).await.unwrap();
        shop.start("3.0", &required).await.unwrap();
        shop.expect("owner", &[2]).await;
    })
    .await;
}

#[tokio::test]
async fn a_foreign_key_fails_to_clear_a_column_that_is_being_required() {
    let child = |field: &str| {
        item(&format!(r#"#[dd(references(Owner.id, on_delete = "set null"))] {field}"#))
            + "#[derive(Table)] struct Owner { #[dd(pk)] id: i32 }"
    };
    let optional = child("owner: Option<i32>");
    let required = child(r#"#[dd(fill = "2")] owner: i32"#);
    on_all(async |shop| {
        // Elsewhere, such a struct is an error.
        if shop.kind != Kind::Postgres {
            return;
        }
        shop.start("1.0", &optional).await.unwrap();
        shop.run("INSERT INTO owner VALUES (1), (2), (3)").await;
        shop.run("INSERT INTO item VALUES (1, 1), (2, NULL), (3, 3)").await;
        let offline = compare(shop.kind, &shop.tables(&optional), "1.0", &shop.tables(&required));
        assert!(offline.iter().any(|change| change.to_string().contains("fails to delete")));
        shop.start("2.0", &required).await.unwrap();
        // The fill would move a row of the first owner, and leave one of the second without any.
        shop.fails("DELETE FROM owner WHERE id = 1").await;
        shop.fails("DELETE FROM owner WHERE id = 2").await;
        shop.run("UPDATE item SET owner = NULL WHERE id = 3").await;
        shop.run("DELETE FROM owner WHERE id = 3").await;
        shop.expect("owner", &[1, 2, 2]).await;
    })
    .await;
}

#[tokio::test]
async fn a_type_stays_wide_enough_for_the_default_that_a_rename_keeps() {
    let sized =
        |fields, sizes| format!("{} #[derive(Value)] enum Size {{ {sizes} }}", item(fields));
    let first = sized("size: Size, stock: i32", "Small");
    let wide = sized(
        r#"#[dd(default = "'Huge'")] size: Size, #[dd(default = 5000000000)] stock: i64"#,
        "Small, Huge",
    );
    let renamed = sized(
        r#"#[dd(rename_from = "size")] fit: Size, #[dd(rename_from = "stock")] units: i32"#,
        "Small",
    );
    on_all(async |shop| {
        shop.start("1.0", &first).await.unwrap();
        shop.start("2.0", &wide).await.unwrap();
        shop.expire("2.0").await;
        remains(shop.start("3.0", &renamed).await, "the present default may not fit");
        shop.run("INSERT INTO item (id, size, stock) VALUES (1, 'Small', 1)").await;
        shop.run("INSERT INTO item (id, fit, units) VALUES (2, 'Small', 2)").await;

        shop.expire("1.0").await;
        let rest = shop.command(&renamed).await.unwrap();
        assert!(rest.lines().all(|line| line.contains("--allow-data-loss")), "{rest}");
        assert!(!shop.has("size").await);
        shop.expect("units", &[1, 2]).await;
    })
    .await;
}

#[tokio::test]
async fn a_start_and_the_comparison_of_structs_agree() {
    let fields = r#"price: i32, name: String, #[dd(generated = "id * 2", stored)] twice: Option<i32>, size: Size"#;
    let old = item(fields) + "#[derive(Value)] enum Size { Small, Large }";
    on_all(async |shop| {
        shop.start("1.0", &old).await.unwrap();
        let collation = if shop.kind == Kind::Postgres { "C" } else { "utf8mb4_unicode_ci" };
        for (from, to, verdict) in [
            ("id * 2", "id * 3", "writes rows in the present way"),
            ("Small, Large", "Large, Small", "uses the present type"),
            ("size: Size", "size: String", "uses the present type"),
            ("price: i32", r#"#[dd(fill = "price * 100")] cents: i64"#, "down(price ="),
            (
                "name:",
                &format!(r#"#[dd(collation = "{collation}")] name:"#),
                "options of `name`: waits",
            ),
        ] {
            let new = old.replace(from, to);
            let offline = compare(shop.kind, &shop.tables(&old), "1.0", &shop.tables(&new));
            assert!(
                offline.iter().any(|change| change.to_string().contains(verdict)),
                "{offline:?}"
            );
            let expect = if verdict.ends_with("waits") { remains } else { refused };
            expect(shop.start("2.0", &new).await, verdict);
        }
    })
    .await;
}

#[tokio::test]
async fn a_replaced_column_is_written_in_both_directions_until_the_command_ends_that() {
    let old = item("euros: i32");
    let new = item(
        r#"#[dd(fill = "euros * 100", down(euros = "(cents - cents % 100) / 100"))] cents: i32"#,
    );
    on_all(async |shop| {
        shop.start("1.0", &old).await.unwrap();
        shop.run("INSERT INTO item (id, euros) VALUES (1, 9)").await;
        shop.start("2.0", &new).await.unwrap();
        shop.expire("1.0").await;
        remains(shop.start("2.0", &new).await, "finish it with `doudou ddl sync`");
        shop.run("INSERT INTO item (id, cents) VALUES (2, 1290), (3, 500)").await;
        shop.run("INSERT INTO item (id, euros) VALUES (4, 7)").await;
        shop.run("UPDATE item SET cents = 1550 WHERE id = 1").await;
        shop.run("UPDATE item SET euros = euros + 1 WHERE id = 3").await;
        shop.expect("cents", &[1550, 1290, 600, 700]).await;
        shop.expect("euros", &[15, 12, 6, 7]).await;
        remains(shop.command(&new).await, "--allow-drop");
        shop.run("INSERT INTO item (id, cents) VALUES (5, 1)").await;
        refused(shop.start("1.0", &old).await, "use the column `euros`");
    })
    .await;
}

#[tokio::test]
async fn a_fill_that_gives_null_fails_the_write_or_the_start() {
    let new = item(r#"stock: Option<i32>, #[dd(fill = "stock * 2")] twice: i32"#);
    on_all(async |shop| {
        shop.start("1.0", &item("stock: Option<i32>")).await.unwrap();
        shop.run("INSERT INTO item (id) VALUES (1)").await;
        refused(shop.start("2.0", &new).await, "is NULL for some rows");
        assert!(!shop.has("twice").await);
        shop.run("UPDATE item SET stock = 2").await;
        shop.start("2.0", &new).await.unwrap();
        shop.fails("INSERT INTO item (id) VALUES (2)").await;
        shop.expect("twice", &[4]).await;
    })
    .await;
}

#[tokio::test]
async fn a_faulty_fill_or_down_is_refused_before_its_column_is_added() {
    on_all(async |shop| {
        shop.start("1.0", &item("price: i32")).await.unwrap();
        shop.run("INSERT INTO item VALUES (1, 990)").await;
        for (fields, problem) in [
            (r#"#[dd(fill = "price", down(price = "next + typo"))] next: i64"#, "the `down` of"),
            (
                r#"price: i32, #[dd(fill = "1")] next: i32, #[dd(fill = "next + typo")] last: i32"#,
                "typo",
            ),
            (r#"price: i32, #[dd(fill = "price * 100")] next: i16"#, "doesn't fit smallint"),
            (
                r#"price: i32, #[dd(type = "varchar(2)", fill = "price")] next: String"#,
                "doesn't fit",
            ),
            (r#"price: i32, #[dd(fill = "'Tiny'")] next: Size"#, "doesn't fit"),
        ] {
            let new = item(fields) + "#[derive(Value)] enum Size { Small, Large }";
            refused(shop.start("2.0", &new).await, problem);
            assert!(!shop.has("next").await, "{fields}");
        }
    })
    .await;
}

#[tokio::test]
async fn a_fill_casts_only_numbers_to_numbers() {
    on_all(async |shop| {
        let cast = if shop.kind == Kind::MySql { "signed" } else { "integer" };
        let fill = format!("case when code <> '' then cast(trim(code) as {cast}) else -1 end");
        let new = item(&format!(r#"code: String, #[dd(fill = "{fill}")] number: i32"#));
        shop.start("1.0", &item("code: String")).await.unwrap();
        shop.run("INSERT INTO item VALUES (1, '012'), (2, ''), (3, 'abc')").await;
        shop.start("2.0", &new).await.unwrap_err();
        shop.run("UPDATE item SET code = '0' WHERE id = 3").await;
        shop.start("2.0", &new).await.unwrap();
        shop.fails("INSERT INTO item (id, code) VALUES (4, '7 kg')").await;
        shop.run("INSERT INTO item (id, code) VALUES (4, '7')").await;
        shop.expect("number", &[12, -1, 0, 7]).await;
    })
    .await;
}

#[tokio::test]
async fn an_index_in_use_keeps_its_name() {
    let indexed = |column: &str| {
        format!(r#"#[dd(index(name = "lookup", columns({column})))]"#) + &item("one: i32, two: i32")
    };
    on_all(async |shop| {
        shop.start("1.0", &indexed("one")).await.unwrap();
        remains(shop.start("2.0", &indexed("two")).await, "drop the index (one): waits");
        remains(shop.command(&indexed("two")).await, "drop the index (one): waits");
        shop.expire("1.0").await;
        assert_eq!(shop.command(&indexed("two")).await.unwrap(), "");
        assert!(!shop.connection().await.definitions("").await.unwrap().0.contains("lookup_next"));
    })
    .await;
}

#[tokio::test]
async fn a_hotfix_adds_to_the_table_of_a_later_version() {
    on_all(async |shop| {
        shop.begin_rename().await;
        shop.start("1.1", &item("price: i32, #[dd(index)] stock: i32")).await.unwrap();
        shop.run("INSERT INTO item (id, price, stock) VALUES (2, 5, 3)").await;
        shop.run("INSERT INTO item (id, cents) VALUES (3, 6)").await;
        shop.expect("cents", &[990, 5, 6]).await;
        shop.expect("stock", &[0, 3, 0]).await;
    })
    .await;
}

#[tokio::test]
async fn a_rename_that_is_stated_too_late_is_refused() {
    on_all(async |shop| {
        shop.start("1.0", &item("price: i32")).await.unwrap();
        shop.command(&item("cents: i32")).await.unwrap();
        refused(
            shop.start("2.0", &item(r#"#[dd(rename_from = "price")] cents: i32"#)).await,
            "both exist",
        );
        let article = item("cents: i32").replace("Item", "Article");
        shop.command(&article).await.unwrap();
        refused(
            shop.start("2.0", &format!(r#"#[dd(rename_from = "item")] {article}"#)).await,
            "both exist",
        );
    })
    .await;
}

#[tokio::test]
async fn a_write_to_one_part_of_a_split_keeps_the_other() {
    let split = item(
        r#"#[dd(fill = "round(price * 80)", down(price = "(net + tax) / 100.0"))] net: i32,
           #[dd(fill = "round(price * 20)")] tax: i32"#,
    );
    on_all(async |shop| {
        shop.start("1.0", &item(r#"#[dd(type = "decimal(8,2)")] price: Decimal"#)).await.unwrap();
        shop.start("2.0", &split).await.unwrap();
        shop.run("INSERT INTO item (id, price) VALUES (1, '10.00'), (2, '10.00'), (3, '10.00')")
            .await;
        shop.run("UPDATE item SET net = 500 WHERE id = 1").await;
        shop.run("UPDATE item SET tax = 100 WHERE id = 2").await;
        shop.run("UPDATE item SET price = '20.00' WHERE id = 3").await;
        shop.expect("net", &[500, 800, 1600]).await;
        shop.expect("tax", &[200, 100, 400]).await;
        let prices = shop.db.query::<String>("SELECT concat(price) FROM item ORDER BY id", ());
        assert_eq!(prices.await.unwrap(), ["7.00", "9.00", "20.00"]);

        shop.run("UPDATE item SET price = '1.00', net = 3, tax = 4 WHERE id = 1").await;
        shop.expire("1.0").await;
        // SQLite's trigger has corrected the price.
        if shop.kind != Kind::Sqlite {
            refused(shop.command(&split).await, "disagree in some rows");
        }
    })
    .await;
}

#[tokio::test]
async fn a_fill_keeps_the_old_default_and_its_place_among_the_triggers() {
    let filled = |sql: &str| {
        item(&format!(
            r#"#[dd(default = 5, fill = "0")] stock: i32, #[dd(fill = "{sql}")] first: i32,
               #[dd(fill = "first + 1")] second: i32"#
        ))
    };
    on_all(async |shop| {
        shop.start("1.0", &item("#[dd(default = 5)] stock: Option<i32>")).await.unwrap();
        shop.start("2.0", &filled("stock * 2")).await.unwrap();
        shop.start("3.0", &filled("stock * 3")).await.unwrap();
        shop.run("INSERT INTO item (id) VALUES (1)").await;
        shop.expect("second", &[16]).await;
    })
    .await;
}

#[tokio::test]
async fn a_column_is_not_replaced_while_its_rename_waits() {
    on_all(async |shop| {
        shop.begin_rename().await;
        let wider = item(r#"#[dd(fill = "cents", down(cents = "wide"))] wide: i64"#);
        refused(shop.start("3.0", &wider).await, "must be finished first");
    })
    .await;
}

#[tokio::test]
async fn a_removed_field_leaves_no_value_that_breaks_a_version() {
    let code = "#[dd(unique, default = 1)] code: i32";
    on_all(async |shop| {
        shop.start("1.0", &item(&format!("{code}, stock: i32"))).await.unwrap();
        shop.start("2.0", &item(&format!("{code}, stock: Option<i32>"))).await.unwrap();
        refused(shop.start("3.0", &item(code)).await, "can't read NULL");
        refused(shop.start("3.0", &item("stock: Option<i32>")).await, "would repeat");
    })
    .await;
}

#[tokio::test]
async fn a_startup_does_not_replace_an_unmanaged_unique_index_with_a_plain_one() {
    on_all(async |shop| {
        shop.start("1.0", &item("n: i32")).await.unwrap();
        let name = if shop.kind == Kind::Postgres { "item_n_idx" } else { "n_idx" };
        shop.run(&format!("CREATE UNIQUE INDEX {name} ON item (n)")).await;
        let outcome = shop.start("2.0", &item("#[dd(index)] n: i32")).await;
        assert!(outcome.err().is_none_or(|error| error.contains("no struct is known")));
        shop.fails("INSERT INTO item (id, n) VALUES (1, 1), (2, 1)").await;
    })
    .await;
}

#[tokio::test]
async fn a_new_version_keeps_an_unmanaged_collation() {
    on_all(async |shop| {
        let by_hand = match shop.kind {
            Kind::Sqlite => return,
            Kind::Postgres => r#"ALTER TABLE item ALTER name TYPE text COLLATE "C""#,
            Kind::MySql => "ALTER TABLE item MODIFY name varchar(255) COLLATE utf8mb4_bin NOT NULL",
        };
        shop.start("1.0", &item("name: String")).await.unwrap();
        shop.run(by_hand).await;
        let next = item("name: String, note: Option<i32>");
        shop.start("2.0", &next).await.unwrap();
        refused(shop.command(&next).await, "known to have made the collation");
    })
    .await;
}

/// Interrupts a sync during the first batch of its backfill.
#[derive(Default)]
struct DuringBackfill {
    has_begun: bool,
    is_in_batch: Cell<bool>,
}

impl Progress for DuringBackfill {
    fn noted(&mut self, text: &str) {
        self.has_begun |= text.contains("fill `");
    }

    fn interrupted(&self) -> bool {
        self.has_begun && self.is_in_batch.replace(true)
    }
}

#[tokio::test]
async fn a_backfill_that_is_interrupted_in_its_last_batch_is_repeated() {
    let new = item(r#"#[dd(fill = "a * 2")] b: i32"#);
    on_all(async |shop| {
        shop.command(&item("a: i32")).await.unwrap();
        shop.run("INSERT INTO item VALUES (1, 1)").await;
        let mut release = shop.release("", "command", &new);
        let connection = &mut shop.connection().await;
        let apply = ApplyOptions { allow: vec![Allow::Drop], ..ApplyOptions::default() };
        let pass = release.plan(connection, &apply.allow).await.unwrap();
        let migration_lock = MigrationLock::new(Locking::Never);
        let mut progress = DuringBackfill::default();
        let run = release.run(connection, &migration_lock, pass, &apply, &mut progress);
        assert!(Box::pin(run).await.unwrap().0.interrupted);
        shop.expect("b", &[2]).await;
        shop.run("UPDATE item SET a = 5").await;
        remains(shop.command(&new).await, "--allow-drop");
        shop.expect("b", &[10]).await;
    })
    .await;
}
