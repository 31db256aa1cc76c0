//! The values that existing rows get for a new column.

use super::consent::declare;
use super::engine::{ALL_ENGINES, Engine, MYSQL_FAMILY};
use super::project::Project;

#[tokio::test]
async fn a_backfill_stores_a_long_aggregate() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        declare(&project, "");
        project.run("sync").ended(0);
        let rows = "INSERT INTO north_item VALUES (1); CREATE TABLE parts (part longtext); \
                    INSERT INTO parts VALUES (repeat('a', 600000)), (repeat('b', 600000))";
        project.sql(rows).await.unwrap();
        let fill = "(SELECT group_concat(part) FROM parts)";
        declare(&project, &format!("#[dd(type = \"longtext\", fill = {fill:?})] a: String"));
        project.run("sync").ended(0);
        assert_eq!(project.value("SELECT length(a) FROM north_item").await, "1200001");
    }
}

#[tokio::test]
async fn an_empty_list_has_both_spellings_on_every_database() {
    let fields = |default: &str| {
        let default = format!("#[dd(default = {default:?})]");
        format!(
            "{default} a: Vec<String>, {default} b: Option<Vec<Size>>, \
             {default} #[dd(type = \"json\")] c: Vec<i32>, {default} #[sqlx(json)] d: Vec<i32>, \
             {default} e: Option<sqlx::types::Json<Vec<i32>>>, \
             #[dd(default = \"'{{}}'\")] f: serde_json::Value"
        )
    };
    for [first, second] in [["'{}'", "'[]'"], ["'[]'", "('{}')"]] {
        for mut project in Project::on(ALL_ENGINES).await {
            declare(&project, "");
            project.run("sync").ended(0);
            project.sql("INSERT INTO north_item VALUES (1)").await.unwrap();
            declare(&project, &fields(first));
            project.run("sync").ended(0);
            project.sql("INSERT INTO north_item (id) VALUES (2)").await.unwrap();
            let list = if project.engine == Engine::Postgres { "{}" } else { "[]" };
            let row = [list, list, "[]", "[]", "[]", "{}"].map(|value| Some(value.to_owned()));
            let rows = project.query("SELECT a, b, c, d, e, f FROM north_item").await.unwrap();
            assert_eq!(rows, [row.clone(), row], "{}", project.log);
            project.run("check").ended(0);

            let written = project.text();
            project.run("sync --reverse").ended(0);
            assert_eq!(project.text(), written, "{}", project.log);
            declare(&project, &fields(second));
            project.run("check").ended(0);
        }
    }
}
