//! The meaning of SQL and collations in attributes.

use super::Database;

#[tokio::test]
async fn operands_decide_between_the_dialects() {
    for (sql, expected) in [
        ("a || ' ' || b", "x y"),
        ("upper(a) || n", "X2"),
        ("a || b = 'xy'", "1"),
        ("a || CASE WHEN n > 1 THEN b END", "xy"),
        ("a = 'z' || (n > 1)", "1"),
        ("a BETWEEN 'a' AND 'b' || n IS NULL", "0"),
        (r#""a" || "b""#, "xy"),
        (r#""n" > 5"#, "0"),
        (r#"a IN ("a", "z")"#, "0"),
    ] {
        let fields = format!("a: String, b: String, n: i32, #[dd(generated = {sql:?})] c: String");
        let mut db = Database::new(
            &format!("struct T {{ {fields} }}"),
            "INSERT INTO t VALUES ('x', 'y', 2)",
        )
        .await;
        assert_eq!(db.run("SELECT c FROM t").await, expected, "{sql}");
    }
}

#[tokio::test]
async fn a_unique_index_ignores_case_as_its_column_does() {
    for options in
        ["unique, collation = \"NOCASE\"", "unique(prefix = 5), collation = \"utf8mb4_general_ci\""]
    {
        let structs = format!("struct T {{ #[dd({options})] a: String }}");
        let mut db = Database::new(&structs, "INSERT INTO t VALUES ('A')").await;
        assert_eq!(db.probe("INSERT INTO t VALUES ('a')").await, "error", "{options}");
    }
}

#[tokio::test]
async fn the_plan_names_a_spelling_that_stays_ambiguous() {
    let mut db = Database::handwritten("").await;
    for (option, notes) in [
        ("check = \"length(a) < 4\"", 1),
        ("check = \"n / 2 < 4\"", 1),
        ("check = \"length(`a`) < `n` / 2\"", 2),
        ("check = \"n / 2 * 1.5 < 4.5\"", 1),
        ("check = \"(n + 0.5) * n / 2 < 4\"", 0),
        ("check = \"(n - n % 2) / 2.0 < 4\"", 0),
        ("check = \"n % 0.5 = 0\"", 1),
        ("check = \"a LIKE 'x%'\"", 1),
        ("unique(where = \"lower(a) LIKE 'X%'\")", 1),
        ("check = \"a LIKE '%@%' AND lower(a) NOT LIKE 'x%'\"", 0),
        ("check = r\"a LIKE '\\_%'\"", 1),
        ("check = \"greatest(n, m) > 0\"", 1),
        ("check = \"least(n, coalesce(m, 0)) < m\"", 0),
        ("default = \"(7 / 2)\"", 1),
        ("collation = \"RTRIM\"", 1),
        ("check = \"char_length(a) < n / 2.0\"", 0),
    ] {
        let file = tempfile::NamedTempFile::with_suffix(".rs").unwrap();
        let structs = format!(
            "#[derive(Table)] struct T {{ n: i32, m: Option<i32>, #[dd({option})] a: String }}"
        );
        std::fs::write(&file, structs).unwrap();
        let schema = doudou_ddl::parse(file.path(), "").unwrap().schema;
        let plan =
            doudou_ddl::sqlite::plan(&mut db.connection, &schema, &db.options).await.unwrap();
        assert_eq!(plan.kept.len(), notes, "{option}");
    }
}
