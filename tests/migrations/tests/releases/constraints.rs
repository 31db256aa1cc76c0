//! A version that starts has the constraints that it declares.

use doudou_schema::Kind;
use doudou_schema::release::Settings;

use super::shop::{Shop, item, on_all, refused, remains};

const TEAM: &str = "#[derive(Table)] pub struct Team { #[dd(pk)] id: i32 }";
const UNIQUE: [&str; 2] = ["code: i32", "#[dd(unique)] code: i32"];
const CHECK: [&str; 2] = ["price: i32", r#"#[dd(check = "price >= 0")] price: i32"#];
const KEY: [&str; 2] = ["team_id: i32", "#[dd(references(Team.id))] team_id: i32"];

/// Returns the structs with the given constraints.
fn structs(constraints: &[[&str; 2]]) -> String {
    let fields = [UNIQUE, CHECK, KEY].map(|field| field[usize::from(constraints.contains(&field))]);
    TEAM.to_owned() + &item(&fields.join(", "))
}

/// Returns the insert of a row that violates only this constraint.
fn violation(id: i32, constraint: [&str; 2]) -> String {
    let (code, price, team) = match constraint {
        UNIQUE => (1, 1, 1),
        CHECK => (id, -5, 1),
        _ => (id, 1, 999),
    };
    format!("INSERT INTO item (id, code, price, team_id) VALUES ({id}, {code}, {price}, {team})")
}

/// Starts the version 1.0, which has no constraints, and stores a row.
async fn launch(shop: &Shop) {
    shop.start("1.0", &structs(&[])).await.unwrap();
    shop.run("INSERT INTO team (id) VALUES (1)").await;
    shop.run("INSERT INTO item (id, code, price, team_id) VALUES (1, 1, 1, 1)").await;
}

#[tokio::test]
async fn a_constraint_holds_while_the_old_version_runs() {
    on_all(async |shop| {
        launch(shop).await;
        assert_eq!(shop.start("2.0", &structs(&[UNIQUE, CHECK, KEY])).await.unwrap(), "");
        for constraint in [UNIQUE, CHECK, KEY] {
            shop.fails(&violation(7, constraint)).await;
        }
        shop.run("INSERT INTO item (id, code, price, team_id) VALUES (2, 2, 2, 1)").await;
        shop.start("1.0", &structs(&[])).await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn violating_rows_stop_the_first_start_with_a_query_that_finds_them() {
    on_all(async |shop| {
        launch(shop).await;
        for constraint in [UNIQUE, CHECK, KEY] {
            shop.run(&violation(7, constraint)).await;
            let new = structs(&[constraint]).replace("id: i32, ", "id: i32, note: Option<i32>, ");
            assert!(shop.start("2.0", &new).await.is_err(), "{constraint:?} on {:?}", shop.kind);
            assert!(!shop.has("note").await);

            for mut release in [shop.release("shop", "2.0", &new), shop.release("", "plan", &new)] {
                let pass = release.plan(&mut shop.connection().await, &[]).await.unwrap();
                let query = pass.plan.changes().find_map(|change| change.violations_query());
                let column = if constraint == UNIQUE { "code" } else { "id" };
                let sql = format!("SELECT {column} FROM ({}) AS found", query.unwrap());
                let found: Vec<i64> = shop.db.query(&sql, ()).await.unwrap();
                assert_eq!(found, [if constraint == UNIQUE { 1 } else { 7 }], "{sql}");
            }
            shop.start("1.0", &structs(&[])).await.unwrap();
            shop.run("DELETE FROM item WHERE id = 7").await;
        }
    })
    .await;
}

#[tokio::test]
async fn an_inherited_violation_stops_no_start_and_no_other_constraint() {
    for [violated, satisfied, new] in
        [[UNIQUE, CHECK, KEY], [CHECK, KEY, UNIQUE], [KEY, UNIQUE, CHECK]]
    {
        on_all(async |shop| {
            let second = structs(&[violated, satisfied]);
            let third = structs(&[violated, satisfied, new]);
            launch(shop).await;
            shop.run(&violation(7, violated)).await;
            shop.start_unchanged("2.0", &second).await;

            // The command, a restart, an upgrade that adds a constraint, and a rollback.
            let mut command = shop.release("", "plan", &second);
            assert!(!command.plan(&mut shop.connection().await, &[]).await.unwrap().is_refused());
            remains(shop.start("2.0", &second).await, "find them with: SELECT");
            shop.fails(&violation(8, satisfied)).await;
            remains(shop.start("3.0", &third).await, "fix the rows first");
            shop.fails(&violation(8, new)).await;
            shop.start("2.0", &second).await.unwrap();

            shop.run("DELETE FROM item WHERE id = 7").await;
            assert_eq!(shop.start("3.0", &third).await.unwrap(), "");
            shop.fails(&violation(8, violated)).await;
        })
        .await;
    }
}

#[tokio::test]
async fn a_new_violation_stops_an_upgrade_that_inherits_another() {
    on_all(async |shop| {
        launch(shop).await;
        shop.run("INSERT INTO item (id, code, price, team_id) VALUES (7, 1, -5, 1)").await;
        shop.start_unchanged("2.0", &structs(&[UNIQUE])).await;
        refused(shop.start("3.0", &structs(&[UNIQUE, CHECK])).await, "price >= 0");
    })
    .await;
}

#[tokio::test]
async fn a_replaced_check_holds_beside_its_successor_while_the_old_version_runs() {
    let on_field = |sql: &str| item(&format!("#[dd(check = {sql:?})] price: i32"));
    let on_struct = |sql: &str| format!("#[dd(check = {sql:?})]") + &item("price: i32");
    let named =
        |sql: &str| format!(r#"#[dd(check(name = "sane", expr = {sql:?}))]"#) + &item("price: i32");
    for checked in [on_field, on_struct, named] {
        on_all(async |shop| {
            let [old, new] = ["price >= 0", "price <= 9"].map(checked);
            shop.start("1.0", &old).await.unwrap();
            shop.run("INSERT INTO item VALUES (1, 10)").await;
            refused(shop.start("2.0", &new).await, "find them with");

            shop.run("UPDATE item SET price = 5").await;
            for (version, structs) in [("2.0", &new), ("2.0", &new), ("1.0", &old), ("", &new)] {
                match version {
                    "" => shop.command(structs).await.unwrap(),
                    _ => shop.start(version, structs).await.unwrap(),
                };
                shop.fails("UPDATE item SET price = -1").await;
                shop.fails("UPDATE item SET price = 10").await;
            }

            shop.expire("1.0").await;
            assert_eq!(shop.start("2.0", &new).await.unwrap(), "");
            shop.run("UPDATE item SET price = -1").await;
            shop.fails("UPDATE item SET price = 10").await;
        })
        .await;
    }
}

#[tokio::test]
async fn the_query_for_violating_rows_runs_before_the_renames() {
    on_all(async |shop| {
        shop.start("1.0", &item("note: i32, price: i32")).await.unwrap();
        shop.run("INSERT INTO item VALUES (7, 1, -5)").await;
        shop.expire("1.0").await;
        let fields = r#"note: i32, #[dd(rename_from = "price", check = "cents >= 0")] cents: i32"#;
        let new = r#"#[dd(name = "article", rename_from = "item")]"#.to_owned() + &item(fields);
        let mut release = shop.release("shop", "2.0", &new);
        let pass = release.plan(&mut shop.connection().await, &[]).await.unwrap();
        let query = pass.plan.changes().find_map(|change| change.violations_query()).unwrap();
        let sql = format!("SELECT id FROM ({query}) AS found");
        assert_eq!(shop.db.query::<i64>(&sql, ()).await.unwrap(), [7], "{sql}");
    })
    .await;
}

#[tokio::test]
async fn a_cascade_waits_for_the_old_version_but_its_key_does_not() {
    on_all(async |shop| {
        launch(shop).await;
        let new = structs(&[KEY]).replace("Team.id", r#"Team.id, on_delete = "cascade""#);
        for _first_start_and_restart in 0..2 {
            remains(shop.start("2.0", &new).await, "actions of the foreign key");
            shop.fails(&violation(7, KEY)).await;
            shop.fails("DELETE FROM team").await;
        }
        shop.expire("1.0").await;
        assert_eq!(shop.start("2.0", &new).await.unwrap(), "");
        shop.run("DELETE FROM team").await;
        shop.expect("id", &[]).await;
    })
    .await;
}

#[tokio::test]
async fn a_constraint_waits_while_the_old_version_cannot_choose_the_value() {
    on_all(async |shop| {
        shop.start("1.0", &item("")).await.unwrap();
        shop.start("2.0", &item("stock: i32")).await.unwrap();
        // The inserts of 1.0 get the temporary default 0, and the result of the `fill`.
        let checked = item(
            r#"#[dd(check = "stock > 0")] stock: i32, #[dd(fill = "id", check = "place > 1")] place: i32,
               #[dd(default = 1, check = "packs > 0")] packs: i32"#,
        );
        remains(shop.start("3.0", &checked).await, "nothing enforces it");
        shop.run("INSERT INTO item (id) VALUES (1)").await;
        shop.fails("UPDATE item SET packs = 0").await;
    })
    .await;
}

#[tokio::test]
async fn the_ordinary_inserts_of_the_old_version_keep_working() {
    const PRICE: &str = "#[dd(default = 5)] price: i32";
    let graded = item(r#"#[dd(default = 1, check = "grade > 0")] grade: i32"#);
    let noted = r#"#[dd(check = "price = 0 OR note IS NOT NULL")]"#.to_owned()
        + &item(&format!("{PRICE}, note: Option<i32>"));
    for (old, new) in [
        ("#[dd(default = 0)] grade: i32", graded),
        ("", item("#[dd(default = 0, references(Team.id))] team_id: i32")),
        (PRICE, noted),
    ] {
        on_all(async |shop| {
            shop.start("1.0", &(item(old) + TEAM)).await.unwrap();
            remains(shop.start("2.0", &(new.clone() + TEAM)).await, "nothing enforces it");
            shop.run("INSERT INTO item (id) VALUES (1)").await;
        })
        .await;
    }
}

#[tokio::test]
async fn a_constraint_that_would_wait_is_refused_if_stored_rows_violate_it() {
    on_all(async |shop| {
        let old = "#[dd(default = 0)] grade: i32";
        shop.start("1.0", &item(old)).await.unwrap();
        shop.run("INSERT INTO item (id) VALUES (1), (2)").await;
        let edits = [
            r#"#[dd(default = 1, check = "grade > 0")] grade: i32"#.to_owned(),
            format!("{old}, #[dd(default = 0, unique)] code: i32"),
        ];
        for new in &edits {
            refused(shop.start("2.0", &item(new)).await, "find them with");
            refused(shop.command(&item(new)).await, "find them with");
        }
        assert!(!shop.has("code").await);
    })
    .await;
}

#[tokio::test]
async fn a_foreign_key_waits_for_the_narrower_type_of_its_parent() {
    on_all(async |shop| {
        shop.start("1.0", &structs(&[]).replacen("i32", "i64", 1)).await.unwrap();
        remains(shop.start("2.0", &structs(&[KEY])).await, "nothing enforces it");
    })
    .await;
}

#[tokio::test]
async fn a_constraint_that_would_lock_a_large_table_needs_the_command() {
    on_all(async |shop| {
        launch(shop).await;
        shop.run("INSERT INTO item (id, code, price, team_id) VALUES (2, 2, 2, 1)").await;
        let start = async |version, constraints| {
            let settings = Settings { blocking_rows: Some(1), ..Settings::default() };
            shop.sync(shop.release("shop", version, &structs(constraints)).with_settings(settings))
                .await
        };

        // MariaDB adds the check of one column without a scan, and PostgreSQL without a lock.
        let is_mariadb = shop.kind == Kind::MySql
            && shop.db.query::<String>("SELECT version()", ()).await.unwrap()[0]
                .contains("MariaDB");
        if shop.kind != Kind::Postgres && !is_mariadb {
            refused(start("2.0", &[CHECK]).await, "run `doudou ddl sync`");
            shop.command(&structs(&[CHECK])).await.unwrap();
        }
        assert_eq!(start("2.0", &[CHECK]).await.unwrap(), "");
        shop.fails(&violation(7, CHECK)).await;

        shop.start_unchanged("3.0", &structs(&[CHECK, KEY])).await;
        start("4.0", &[CHECK, KEY]).await.unwrap();
    })
    .await;
}
