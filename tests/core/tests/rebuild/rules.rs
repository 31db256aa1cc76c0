//! Handwritten constraints and indexes still work after a sync, or the sync names them.

use doudou_ddl::Allow;

use super::Database;

const FIELDS: &str = "#[dd(pk)] id: i64, a: Option<String>, n: i64";
const ALL: &[Allow] = &[Allow::Drop, Allow::DataLoss];

/// Returns a table `t` with one row, and its parent `p`. `rest` follows the column `id`.
async fn table(rest: &str) -> Database {
    Database::handwritten(&format!(
        "CREATE TABLE p (id integer PRIMARY KEY); INSERT INTO p VALUES (1), (2);
         CREATE TABLE t (id integer {rest}; INSERT INTO t (id, a, n) VALUES (1, 'Ada', 1)"
    ))
    .await
}

#[tokio::test]
async fn a_rule_works_after_the_conversion_and_after_later_rebuilds() {
    let insert = |row: &str| format!("INSERT INTO t (id, a, n) VALUES ({row})");
    let all = |sql: String| sql + "; SELECT id || quote(a) || n FROM t ORDER BY id";
    let same = insert("2, 'Ada', 1");
    let upper = insert("2, 'ADA', 2");
    let other = insert("2, 'Bo', 9");
    for (rest, probe, expected) in [
        ("PRIMARY KEY, a text UNIQUE, n int)", same.clone(), "error"),
        ("PRIMARY KEY, a text CONSTRAINT [o ne] unique /* , */, n int)", same.clone(), "error"),
        ("PRIMARY KEY, a text UNIQUE ON CONFLICT REPLACE, n int)", all(same.clone()), "2'Ada'1"),
        (", a text, n int, PRIMARY KEY (id) UNIQUE (n, 'a') CHECK (n))", same.clone(), "error"),
        (
            "PRIMARY KEY, a, n, UNIQUE (a COLLATE NOCASE) ON CONFLICT IGNORE)",
            all(upper.clone()),
            "1'Ada'1",
        ),
        (", a text, n int, PRIMARY KEY (a, n))", same.clone(), "error"),
        (
            "PRIMARY KEY, a text COLLATE NOCASE, n int); CREATE UNIQUE INDEX i ON t (a)",
            upper.clone(),
            "error",
        ),
        (
            "PRIMARY KEY, a text COLLATE rtrim, n int)",
            "SELECT a FROM t WHERE a = 'Ada '".into(),
            "Ada",
        ),
        (
            "PRIMARY KEY, a text, n int NOT NULL ON CONFLICT IGNORE)",
            all(insert("2, 'Bo', NULL")),
            "1'Ada'1",
        ),
        (
            "PRIMARY KEY, a text DEFAULT guest, n int DEFAULT '-7' NOT NULL)",
            all("INSERT INTO t (id) VALUES (2)".into()),
            "1'Ada'1 2'guest'-7",
        ),
        ("PRIMARY KEY, a text CHECK (n < 5 -- few\n), n int)", other.clone(), "error"),
        ("PRIMARY KEY, a text, n int, CHECK (n < 5))", other.clone(), "error"),
        ("PRIMARY KEY, a text, n int REFERENCES p)", other.clone(), "error"),
        (
            "PRIMARY KEY, a text, n int REFERENCES p ON DELETE CASCADE)",
            all("DELETE FROM p".into()),
            "",
        ),
        (
            "PRIMARY KEY, a text, n int REFERENCES p (id) NOT NULL DEFERRABLE INITIALLY DEFERRED)",
            other.clone() + "; SELECT parent FROM pragma_foreign_key_check",
            "p",
        ),
        (
            "PRIMARY KEY, a text, n int, CONSTRAINT k FOREIGN KEY (n) REFERENCES p (id))",
            other.clone(),
            "error",
        ),
        (
            "PRIMARY KEY, a text, n int); CREATE UNIQUE INDEX i ON t (lower(a)) WHERE n > 0",
            upper.clone(),
            "error",
        ),
        ("PRIMARY KEY, a text, n int) WITHOUT ROWID", "SELECT quote(rowid) FROM t".into(), "error"),
    ] {
        for keep_undeclared in [false, true] {
            let mut db = table(rest).await;
            db.options.keep_undeclared = keep_undeclared;
            assert_eq!(db.probe(&probe).await, expected, "before: {rest}");
            for more in ["", "more: Option<u8>", ""] {
                let structs = format!("struct T {{ {FIELDS}, {more} }}");
                assert_eq!(db.try_sync(&structs, ALL).await, Ok(()), "{rest}");
                assert_eq!(db.probe(&probe).await, expected, "{rest}");
            }
            // Only pruning removes it, and only with permission.
            db.options.prune = true;
            db.options.keep_undeclared = false;
            let structs = format!("struct P {{ #[dd(pk)] id: i64 }} struct T {{ {FIELDS} }}");
            let refusal = db.try_sync(&structs, &[]).await.unwrap_err();
            assert!(refusal.contains("no struct declares it"), "{rest}: {refusal}");
            assert_eq!(db.try_sync(&structs, ALL).await, Ok(()), "{rest}");
            assert_ne!(db.probe(&probe).await, expected, "pruned: {rest}");
        }
    }
}

#[tokio::test]
async fn a_rule_that_cannot_stay_is_named_and_needs_permission() {
    let key = "#[dd(pk)] id: i64";
    let plain = "a: String, n: i64";
    let child = "a: String, #[dd(references(P.id))] n: i64";
    for (rest, key, fields, named) in [
        (
            "PRIMARY KEY, a text NOT NULL, n int)",
            key,
            "a: Option<String>, n: i64",
            "`NOT NULL` of `a`",
        ),
        ("PRIMARY KEY ON CONFLICT REPLACE, a text, n int)", key, plain, "ON CONFLICT REPLACE"),
        ("PRIMARY KEY AUTOINCREMENT, a text, n int)", key, plain, "AUTOINCREMENT"),
        (
            "PRIMARY KEY, a text, n int) WITHOUT ROWID",
            "#[dd(pk, auto)] id: i64",
            plain,
            "WITHOUT ROWID",
        ),
        ("PRIMARY KEY, a text, n int, g AS (n + 1))", key, plain, "column `g`"),
        (
            "PRIMARY KEY, a text, n int, g int GENERATED ALWAYS AS (n) STORED)",
            key,
            "a: String, n: i64, g: i64",
            "AS (n) STORED",
        ),
        (
            "PRIMARY KEY, a text COLLATE RTRIM, n int)",
            key,
            r#"#[dd(collation = "utf8mb4_general_ci")] a: String, n: i64"#,
            "RTRIM",
        ),
        (
            "PRIMARY KEY, a text, n int REFERENCES p DEFERRABLE INITIALLY DEFERRED)",
            key,
            child,
            "DEFERRED",
        ),
        ("PRIMARY KEY, a text, n int REFERENCES p ON DELETE CASCADE)", key, child, "CASCADE"),
        ("PRIMARY KEY, a text, n int, UNIQUE (a, n))", key, "a: String", "UNIQUE (a, n)"),
        ("PRIMARY KEY, a text CHECK (\"n\" > 0), n int)", key, "a: String", "CHECK"),
        (
            "PRIMARY KEY, a text, n int); CREATE INDEX i ON t (a) WHERE n",
            key,
            "a: String",
            "index `i`",
        ),
        (
            "PRIMARY KEY, a text, n decimal CHECK (n < 100))",
            key,
            r#"a: String, #[dd(type = "decimal(6,2)")] n: String"#,
            "n < 100",
        ),
        (
            "PRIMARY KEY, a text, n int); CREATE INDEX i ON t (a) WHERE n < 10",
            key,
            "a: String, n: String",
            "index `i`",
        ),
    ] {
        let mut db = table(rest).await;
        let structs = format!("struct P {{ #[dd(pk)] id: i64 }} struct T {{ {key}, {fields} }}");
        let refusal = db.try_sync(&structs, &[Allow::DataLoss]).await.unwrap_err();
        assert!(refusal.contains(named), "{rest}: {refusal}");
        assert_eq!(db.try_sync(&structs, &[Allow::Drop]).await, Ok(()), "{rest}");
    }
}

#[tokio::test]
async fn a_rule_that_would_misread_converted_values_is_refused() {
    for (column, field, named) in [
        ("boolean DEFAULT 'f')", "v: bool", "DEFAULT 'f'"),
        (
            "datetime DEFAULT CURRENT_TIMESTAMP)",
            r#"#[dd(type = "timestamp")] v: String"#,
            "CURRENT_TIMESTAMP",
        ),
        (
            "boolean); INSERT INTO t VALUES ('t'); CREATE INDEX i ON t (v) WHERE v GLOB 't*'",
            "v: bool",
            "index `i`",
        ),
        ("text COLLATE NOCASE, CHECK (t.v > ''))", "v: String", "t.v"),
    ] {
        let mut db = Database::handwritten(&format!("CREATE TABLE t (v {column}")).await;
        let refusal = db.try_sync(&format!("struct T {{ {field} }}"), ALL).await.unwrap_err();
        assert!(refusal.contains(named), "{column}: {refusal}");
    }
}

#[tokio::test]
async fn a_kept_conflict_clause_does_not_remove_rows_during_the_copy() {
    let mut db = Database::handwritten(
        "CREATE TABLE t (a text UNIQUE ON CONFLICT REPLACE); INSERT INTO t VALUES ('ab'), ('ac')",
    )
    .await;
    let refusal = db.try_sync("struct T { a: char }", ALL).await.unwrap_err();
    assert!(refusal.contains("UNIQUE constraint failed"), "{refusal}");
}

#[tokio::test]
async fn a_rule_that_the_struct_declares_is_not_kept_twice() {
    let mut db = table(
        "NOT NULL PRIMARY KEY AUTOINCREMENT, a text NOT NULL UNIQUE COLLATE NOCASE DEFAULT 'x', \
         n int CHECK (N > 0) REFERENCES p ON DELETE CASCADE)",
    )
    .await;
    db.options.prune = true;
    let structs = r#"struct P { #[dd(pk)] id: i64 } struct T {
        #[dd(pk, auto)] id: i64,
        #[dd(unique, collation = "utf8mb4_general_ci", default = "'x'")] a: String,
        #[dd(check = "n > 0", references(P.id, on_delete = "cascade"))] n: i64 }"#;
    assert_eq!(db.try_sync(structs, &[]).await, Ok(()));
    let definition = "SELECT sql FROM sqlite_schema WHERE name = 't'";
    assert_eq!(db.run(definition).await, Database::new(structs, "").await.run(definition).await);
}

#[tokio::test]
async fn the_foreign_keys_of_other_tables_keep_their_targets() {
    let table = "struct T { #[dd(pk)] id: i64, #[dd(unique)] n: i64 }";
    for (target, structs, prune) in [
        ("t", "struct T { id: i64, #[dd(pk)] n: i64 }", false),
        ("t (n)", "struct T { #[dd(pk)] id: i64, n: i64 }", false),
        ("t (n)", "struct T { #[dd(pk)] id: i64 }", false),
        ("t (n)", "struct C { v: Option<i64> }", true),
    ] {
        // The malformed key of `broken` neither hides the problem nor stops other syncs.
        let others = format!(
            "CREATE TABLE c (v int REFERENCES {target}); CREATE TABLE broken (v REFERENCES c (v))"
        );
        let mut db = Database::new(table, &others).await;
        db.options.prune = prune;
        db.options.keep_undeclared = prune;
        let refusal = db.try_sync(structs, ALL).await.unwrap_err();
        assert!(refusal.starts_with("table `c`") && refusal.contains("foreign key"), "{refusal}");
        db.options.prune = false;
        assert_eq!(db.try_sync(&table.replace(" }", ", more: u8 }"), &[]).await, Ok(()));
    }
}
