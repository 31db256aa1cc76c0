//! Tests when SQLite rebuilds a table, and what a rebuild keeps.

use super::consent::declare;
use super::engine::{ALL_ENGINES, ONLY_SQLITE};
use super::project::Project;

async fn with(fields: &str, rows: &str) -> Project {
    let mut project = Project::on(ONLY_SQLITE).await.remove(0);
    declare(&project, fields);
    project.run("sync").ended(0);
    project.sql(&format!("INSERT INTO north_item VALUES {rows}")).await.unwrap();
    project
}

async fn cells(project: &mut Project, query: &str) -> Vec<String> {
    project.sql("SELECT 1").await.unwrap();
    project.query(query).await.unwrap().into_iter().flatten().flatten().collect()
}

#[tokio::test]
async fn a_column_is_added_without_a_copy_where_possible() {
    const PAGE: &str = "SELECT rootpage FROM sqlite_schema WHERE name = 'north_item'";
    for (fields, values, is_copied) in [
        ("n: Option<i64>, m: Option<i64>", &[][..], false),
        ("n: Option<i64>, #[dd(default = -7, unique)] m: i8, k: Option<Size>", &["-7"], false),
        ("n: Option<i64>, #[dd(default = \"'('\")] m: String", &["("], false),
        ("n: Option<i64>, #[dd(default = \"(1 + 2)\")] m: i32", &["3"], true),
        ("n: Option<i64>, m: i32", &["0"], true),
        ("m: Option<i64>, n: Option<i64>", &[], true),
    ] {
        let mut project = with("n: Option<i64>", "(1, 1)").await;
        let page = cells(&mut project, PAGE).await;
        declare(&project, fields);
        project.run("sync").ended(0);
        assert_eq!(cells(&mut project, PAGE).await != page, is_copied, "{fields}");
        assert_eq!(cells(&mut project, "SELECT m FROM north_item").await, values, "{fields}");
    }
}

#[tokio::test]
async fn a_rebuild_keeps_the_statistics() {
    let mut project = with("#[dd(index)] n: i32", "(1, 1), (2, 1)").await;
    project.sql("ANALYZE").await.unwrap();
    declare(&project, "#[dd(index)] n: i64");
    project.run("sync").ended(0);
    assert_eq!(cells(&mut project, "SELECT stat FROM sqlite_stat1").await, ["2 2"]);
}

#[tokio::test]
async fn numbers_are_rounded_as_on_the_servers() {
    let decimal = |scale| format!("#[dd(type = \"decimal(25,{scale})\")] n: rust_decimal::Decimal");
    let halves = "2.50 -2.50 3.50 -0.51 9.49 9.50";
    for mut project in Project::on(ALL_ENGINES).await {
        for (before, after, values, expected) in [
            (
                &*decimal(2),
                &*decimal(1),
                "1.29 1.24 -0.04 -0.05 -99.95 0.96",
                "1.3 1.2 0.0 -0.1 -100.0 1.0",
            ),
            (&decimal(2), &decimal(1), "12345678901234567899.99", "12345678901234567900.0"),
            (&decimal(2), &decimal(0), halves, "3 -3 4 -1 9 10"),
            (&decimal(2), "n: i32", halves, "3 -3 4 -1 9 10"),
            ("n: f64", "n: i32", halves, "2 -2 4 -1 9 10"),
        ] {
            project.sql("DROP TABLE IF EXISTS north_item").await.unwrap();
            declare(&project, before);
            project.run("sync").ended(0);
            for (id, value) in values.split(' ').enumerate() {
                project
                    .sql(&format!("INSERT INTO north_item VALUES ({id}, '{value}')"))
                    .await
                    .unwrap();
            }
            declare(&project, after);
            project.run("sync --allow-data-loss").ended(0);
            let found = cells(&mut project, "SELECT n FROM north_item ORDER BY id").await;
            assert_eq!(found.join(" "), expected, "{}: {after}", project.engine);
        }
    }
}

#[tokio::test]
async fn a_float_that_may_get_another_last_digit_is_counted() {
    let mut project = with("n: f64", "(1, 1e-300), (2, 0), (3, 1e-20)").await;
    declare(&project, "n: String");
    project.run("sync").ended(1).prints("would be cut: 1");
}
