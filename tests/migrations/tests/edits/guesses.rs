//! Tests the values of existing rows, forgotten renames, and indexes of unknown origin.

use super::consent::declare;
use super::engine::{ALL_ENGINES, Engine, SERVERS};
use super::overview::section;
use super::project::{Project, Values};

/// Fails unless each value that existing rows have got since `before` is stated by its field, or
/// named in the plan's overview.
pub(super) async fn all_are_named(
    project: &mut Project,
    plan: &str,
    before: &Values,
) -> Result<(), String> {
    let tables = project.declared();
    let item = tables.iter().find(|table| table.name == "north_item").unwrap();
    let values = project.values().await;
    let key = |name: &str| (item.name.clone(), name.to_lowercase());
    for field in &item.columns {
        let old = [&field.name].into_iter().chain(&field.renamed_from);
        let old = old.filter_map(|name| before.get(&key(name))).next();
        let is_stated = field.default.is_some() && old.is_none()
            || field.fill.is_some()
            || field.generated.is_some()
            || field.auto.is_some()
            || field.extra.is_some();
        let Some(now) = values.get(&key(&field.name)).filter(|_| !is_stated) else { continue };
        let is_new = |at: &usize| now[*at].is_some() && old.is_none_or(|old| old[*at].is_none());
        for at in (0..now.len()).filter(is_new) {
            let start = format!("north_item: column `{}`: ", field.name);
            let plans = plan.split("database: ").flat_map(|plan| section(plan, "invented values"));
            let line = plans.filter_map(|line| line.strip_prefix(&start)).next();
            let value = line.and_then(|line| {
                line.strip_prefix("existing rows get ").or(line.strip_prefix("NULL becomes "))
            });
            let value = value.ok_or(format!("the value of `{}` is named", field.name))?;
            let id = values[&key("id")][at].as_ref().unwrap();
            let query = format!(
                r#"SELECT 1 FROM north_item WHERE id = {id} AND "{}" = {value}"#,
                field.name
            );
            if !project.query(&query).await.is_ok_and(|rows| rows.len() == 1) {
                return Err(format!("`{}` has {value}, not {:?}", field.name, now[at]));
            }
        }
    }
    Ok(())
}

#[tokio::test]
async fn each_invented_value_is_named_with_and_without_records() {
    let fields = "o: i32, a: i64, b: String, c: bool, d: u8, e: f64, f: Vec<u8>, \
                  g: rust_decimal::Decimal, h: uuid::Uuid";
    for first in ["sync", "sync --records"] {
        for mut project in Project::on(ALL_ENGINES).await {
            declare(&project, "o: Option<i32>");
            project.run(first).ended(0);
            project.sql("INSERT INTO north_item VALUES (1, NULL), (2, 5)").await.unwrap();
            let before = project.values().await;
            // PostgreSQL's `uuid` has no zero.
            let last = if project.engine == Engine::Postgres { ", h: uuid::Uuid" } else { "\n" };
            declare(&project, &fields.replace(last, ""));
            let plan = project.run("sync --allow-data-loss").ended(0).out;
            assert_eq!(all_are_named(&mut project, &plan, &before).await, Ok(()), "{plan}");
            assert!(section(&plan, "invented values").len() >= 8, "{plan}");
        }
    }
}

#[tokio::test]
async fn the_rows_of_a_new_enum_need_a_variant() {
    const STAGE: &str = "stage: Stage } #[repr(i32)] pub enum Stage { Open = 0, Done = 1";
    for field in ["size: Size", STAGE] {
        for mut project in Project::on(ALL_ENGINES).await {
            project.begin("", "INSERT INTO north_item VALUES (1)").await;
            declare(&project, field);
            let before = project.dump().await;
            project.run("sync --allow-data-loss").ended(1).prints("need a variant");
            assert_eq!(project.dump().await, before);
            let value = if field == STAGE { "1" } else { "'M'" };
            for attribute in ["default", "fill"] {
                declare(&project, &format!("#[dd({attribute} = {value:?})] {field}"));
                project.run("sync --dry-run").ended(0);
            }
            declare(&project, field);
            project.sql("DELETE FROM north_item").await.unwrap();
            project.run("sync").ended(0).prints("refused where the table has rows");
        }
    }
}

#[tokio::test]
async fn a_struct_that_looks_renamed_gets_the_hint() {
    let declare = |project: &Project, name: &str, fields: &str| {
        let text = format!("#[derive(Table)] pub struct {name} {{ #[dd(pk)] id: i32, {fields} }}");
        project.write("mod.rs", &text);
    };
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "Book", "title: String, pages: i32");
        project.run("sync").ended(0);
        for (fields, is_alike) in [
            ("title: String, pages: i32", true),
            ("title: String, pages: i64, year: i32", true),
            ("name: String, born: i32", false),
        ] {
            declare(&project, "Volume", fields);
            for arguments in ["plan", "plan --prune"] {
                let plan = project.run(arguments).ended(0).out;
                assert_eq!(plan.contains(r#"rename_from = "book""#), is_alike, "{plan}");
            }
        }
    }
}

#[tokio::test]
async fn a_name_does_not_give_a_unique_index_away() {
    for mut project in Project::on(SERVERS).await {
        let name = if project.engine == Engine::Postgres { "" } else { "a_idx" };
        project.begin("a: i32", &format!("CREATE UNIQUE INDEX {name} ON north_item (a)")).await;
        project.run("sync").ended(1).prints("--allow-drop");
        project.run("sync --allow-drop --records").ended(0);
        for fields in ["#[dd(unique)] a: i32", "a: i32"] {
            declare(&project, fields);
            project.run("sync").ended(0);
        }
    }
}

#[tokio::test]
async fn an_index_and_a_column_of_one_name_are_allowed_separately() {
    for mut project in Project::on(SERVERS).await {
        project.begin("a: i32, isbn: i32", "CREATE UNIQUE INDEX isbn ON north_item (a)").await;
        declare(&project, "a: i32");
        project.run("sync").ended(1).prints("north_item.index:isbn,north_item.isbn");
        project.run("sync --allow-drop=item.index:isbn").ended(1).prints("column `isbn`");
        project.run("sync --allow-drop=item.isbn").ended(1);
        project.run("sync --allow-drop=item.isbn,item.index:isbn").ended(0);
    }
}

#[tokio::test]
async fn a_named_foreign_key_of_the_first_records_is_known() {
    let key = |name: &str| format!(r#"#[dd(references(Item.id, name = "{name}"))] a: Option<i32>"#);
    for mut project in Project::on(SERVERS).await {
        declare(&project, &key("first"));
        project.run("sync --records").ended(0);
        declare(&project, &key("second"));
        let run = project.run("sync --dry-run").ended(0);
        assert!(!run.out.contains("no more rows") && !run.out.contains("no struct"), "{run:?}");
        declare(&project, "a: Option<i32>");
        project.run("sync").ended(0);
        project.run("check").ended(0);
    }
}

#[tokio::test]
async fn a_reverse_asks_before_it_skips_a_field_that_may_be_new() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "a: i32, old: i32");
        project.run("sync --records").ended(0);
        project.sql("ALTER TABLE north_item DROP old").await.unwrap();
        declare(&project, r#"#[dd(rename_from = "a")] b: i32, old: i32, new: i32"#);
        let run = project.run("sync --reverse --dry-run").ended(0);
        assert_eq!(run.err.matches("has no column").count(), 1, "{run:?}");
        run.prints("`north_item.new` has no column");

        let before = project.text();
        project.answer("sync --reverse", "n").ended(1).prints("edit the structs?");
        assert_eq!(project.text(), before);
    }
}
