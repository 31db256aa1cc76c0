//! Views, triggers and full-text indexes still work after a sync, or the sync names them.

use doudou_ddl::Allow;

use super::Database;

const ALL: &[Allow] = &[Allow::Drop, Allow::DataLoss];

/// Full-text indexes `s` of the column `body` of `t`, by rowid.
const INDEXES: [&str; 5] = [
    "fts5(body, content = 't')",
    "fts5(body, content = '')",
    "fts4(content=\"t\", body)",
    "fts4(body)",
    "fts3(body)",
];

/// Returns a table whose rowids have a gap and differ from `n`, with a full-text index.
async fn indexed(key: &str, index: &str) -> Database {
    Database::handwritten(&format!(
        "CREATE TABLE t (n int {key}, body text);
         INSERT INTO t VALUES (30, 'apples'), (20, 'pears'), (10, 'plums'); DELETE FROM t WHERE n = 30;
         CREATE VIRTUAL TABLE s USING {index}; INSERT INTO s (rowid, body) SELECT rowid, body FROM t"
    ))
    .await
}

#[tokio::test]
async fn full_text_indexes_find_the_same_rows() {
    let search = "SELECT body FROM t WHERE _rowid_ IN (SELECT rowid FROM s WHERE s MATCH 'pears')";
    for index in INDEXES {
        for structs in [
            "struct T { #[dd(pk, auto)] id: i64, n: i64, body: String }",
            "struct T { n: i64, #[dd(pk)] body: String }",
            "struct T { body: String }",
        ] {
            let mut db = indexed("", index).await;
            assert_eq!(db.try_sync(structs, ALL).await, Ok(()), "{index}");
            assert_eq!(db.run(search).await, "pears", "{index}: {structs}");
        }
        let mut db = indexed("PRIMARY KEY", index).await;
        let structs = "struct T { #[dd(pk)] n: i64, body: String }";
        let refusal = db.try_sync(structs, ALL).await.unwrap_err();
        assert!(refusal.contains("full-text index `s`"), "{index}: {refusal}");
        db.run("UPDATE t SET n = rowid").await;
        assert_eq!(db.try_sync(structs, &[]).await, Ok(()), "{index}");
        assert_eq!(db.run(search).await, "pears", "{index}");
    }
}

#[tokio::test]
async fn the_content_of_a_full_text_index_is_not_renamed_dropped_or_cut() {
    let view = "fts5(body, content = v, content_rowid = id); CREATE VIEW v AS SELECT rowid AS id, * FROM t";
    for index in [INDEXES[0], INDEXES[2], "fts4(content=t)", view] {
        for structs in [
            r#"#[dd(rename_from = "t")] struct U { n: i64, body: String }"#,
            r#"struct T { n: i64, #[dd(rename_from = "body")] text: String }"#,
            r#"struct T { n: i64, #[dd(type = "varchar(2)")] body: String }"#,
            "struct T { n: i64 }",
            "struct U { n: i64 }",
        ] {
            let mut db = indexed("", index).await;
            db.options.prune = true;
            let result = db.try_sync(structs, ALL).await;
            // A view follows the rename of its table.
            if index == view && structs.starts_with("#[dd(rename_from") {
                assert_eq!(
                    (result, &*db.run("SELECT body FROM s('pears')").await),
                    (Ok(()), "pears")
                );
            } else {
                let refusal = result.expect_err(structs);
                assert!(refusal.contains("index `s`") || refusal.contains("view `v`"), "{refusal}");
            }
        }
    }
}

const TABLES: &str =
    "struct T { a: i64, b: Option<i64> } struct U { a: Option<i64>, b: Option<i64> }";

/// Returns `TABLES` with other fields for `T`.
fn with(fields: &str) -> String {
    TABLES.replacen("a: i64, b: Option<i64>", fields, 1)
}

fn on_u(body: &str) -> String {
    format!("CREATE TRIGGER x AFTER INSERT ON u BEGIN {body}; END")
}

#[tokio::test]
async fn a_change_that_would_break_a_view_or_trigger_is_refused() {
    let drop = "a: i64";
    let swap = "b: Option<i64>, a: i64";
    let text = "a: i64, b: Option<String>";
    let more = "a: i64, b: Option<i64>, c: u8";
    for (object, fields) in [
        ("CREATE VIEW x AS SELECT \"b\" FROM t".to_owned(), drop),
        ("CREATE VIEW w AS SELECT * FROM main.t; CREATE VIEW x AS SELECT z.b FROM u, w z".into(), drop),
        ("CREATE VIEW x AS SELECT a FROM t WHERE b < 10".into(), text),
        ("CREATE VIEW x (one, two) AS SELECT * FROM t".into(), swap),
        ("CREATE VIEW x AS SELECT * FROM u UNION SELECT * FROM t".into(), more),
        ("CREATE TRIGGER x AFTER UPDATE OF b ON t BEGIN SELECT 1; END".into(), drop),
        ("CREATE TRIGGER x BEFORE INSERT ON t WHEN new.b > 9 BEGIN SELECT raise(ABORT, ''); END".into(), text),
        ("CREATE TRIGGER x AFTER DELETE ON t BEGIN INSERT INTO u SELECT * FROM t; END".into(), swap),
        ("CREATE VIEW w AS SELECT 1 n; CREATE TRIGGER x INSTEAD OF INSERT ON w BEGIN UPDATE t SET b = 1; END".into(), drop),
        (on_u("UPDATE OR IGNORE t SET b = 1"), drop),
        (on_u("INSERT INTO t (a, b) VALUES (1, 2)"), drop),
        (on_u("INSERT INTO t VALUES (1, 2)"), swap),
        (on_u("INSERT INTO t (a) VALUES (1)"), more),
        (on_u("INSERT INTO t (a) VALUES (1)"), "a: i64, b: i64"),
        (on_u("UPDATE t SET b = CURRENT_TIMESTAMP"), r#"a: i64, #[dd(type = "timestamp")] b: Option<String>"#),
        ("INSERT INTO t VALUES (5, 5); ".to_owned() + &on_u("DELETE FROM t WHERE rowid = new.a"), "#[dd(pk)] a: i64, b: Option<i64>"),
        ("CREATE INDEX \"t.i\" ON t (a); CREATE VIEW x AS SELECT a FROM t INDEXED BY \"t.i\"".into(), "a: i64, b: Option<i64>"),
    ] {
        // An invalid view makes SQLite's own check useless.
        let sql = format!("{object}; CREATE VIEW invalid AS SELECT * FROM missing");
        let mut db = Database::new(TABLES, &sql).await;
        let refusal = db.try_sync(&with(fields), ALL).await.expect_err(&object);
        assert!(refusal.contains("view `x`") || refusal.contains("trigger `x`"), "{object}: {refusal}");
        let refusal = db.try_sync("struct U { a: Option<i64>, b: Option<i64> }", ALL).await;
        let is_own = object.contains(" ON t ") && object.contains("TRIGGER");
        assert_eq!(refusal.is_ok(), is_own, "{object}: {refusal:?}");
    }
}

#[tokio::test]
async fn a_view_or_trigger_that_is_not_affected_does_not_stop_a_change() {
    for object in [
        "CREATE VIEW x AS SELECT * FROM t".to_owned(),
        "CREATE VIEW x AS SELECT b, a AS t FROM u".into(),
        "CREATE VIEW x AS SELECT u.b, t.a FROM t JOIN u USING (a)".into(),
        "CREATE VIEW x AS SELECT o.b FROM t, u AS o".into(),
        "CREATE VIEW x AS SELECT count(*) AS b, 'b' FROM t".into(),
        "CREATE TRIGGER x AFTER INSERT ON t BEGIN INSERT INTO u (b) VALUES (new.a); END".into(),
        on_u("INSERT INTO t (a) SELECT new.b WHERE NOT EXISTS (SELECT * FROM t)"),
    ] {
        let mut db = Database::new(TABLES, &object).await;
        assert_eq!(db.try_sync(&with("c: Option<u8>, a: i32"), ALL).await, Ok(()), "{object}");
        assert_eq!(db.run("SELECT name FROM sqlite_schema WHERE name = 'x'").await, "x");
    }
}

#[tokio::test]
async fn showing_a_value_or_testing_it_for_null_works_with_any_type() {
    let mut db = Database::handwritten(
        "CREATE TABLE t (a int, gone datetime, CHECK (a > 0 OR gone IS NOT NULL));
         CREATE UNIQUE INDEX live ON t (a) WHERE gone IS NULL; CREATE INDEX by_time ON t (gone DESC);
         CREATE VIEW x AS SELECT t.gone, a FROM t WHERE gone NOTNULL;
         CREATE VIEW y AS SELECT a FROM x WHERE gone < '2020-01-02 12:00:00';
         INSERT INTO t VALUES (1, NULL), (1, '2020-01-02 03:04:05')",
    )
    .await;
    let structs = r#"struct T { a: i64, #[dd(type = "timestamp")] gone: Option<String> }"#;
    assert!(db.try_sync(structs, ALL).await.unwrap_err().contains("view `y`"));
    db.run("DROP VIEW y").await;
    assert_eq!(db.try_sync(structs, &[]).await, Ok(()));
    assert_eq!(db.run("SELECT gone FROM x").await, "2020-01-02T03:04:05Z");
    for row in ["1, NULL", "0, NULL"] {
        assert_eq!(db.probe(&format!("INSERT INTO t VALUES ({row})")).await, "error");
    }
}

#[tokio::test]
async fn pruning_leaves_the_tables_of_a_module_that_is_not_loaded() {
    let mut db = Database::new(
        TABLES,
        "CREATE TABLE near_chunks (a); CREATE TABLE other (a); PRAGMA writable_schema = ON;
         INSERT INTO sqlite_schema VALUES ('table', 'near', 'near', 0, 'CREATE VIRTUAL TABLE near USING vec0(a)');
         PRAGMA writable_schema = RESET",
    )
    .await;
    assert_eq!(db.try_sync(TABLES, ALL).await, Ok(()));
    assert_eq!(db.run("SELECT name FROM sqlite_schema ORDER BY 1").await, "near near_chunks t u");
}
