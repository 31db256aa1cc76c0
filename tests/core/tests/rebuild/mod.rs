//! Schema changes on SQLite keep every row, or change nothing.

mod dependents;
mod expressions;
mod foreign;
mod rules;
mod values;

use std::time::Duration;

use doudou_ddl::{Allow, Options};
use doudou_schema::mysql::lower;
use doudou_schema::plan::{ApplyOptions, Error, RefusedChange};
use doudou_schema::sqlite;
use sqlx::{AssertSqlSafe, SqliteConnection};

/// An SQLite database in memory.
struct Database {
    connection: SqliteConnection,
    /// The options of its syncs.
    options: Options,
}

impl Database {
    /// Returns a database that was made without structs. Its syncs don't prune.
    async fn handwritten(sql: &str) -> Self {
        let connection = sqlite::open("sqlite::memory:", Duration::ZERO).await.unwrap();
        let mut db = Self { connection, options: Options::default() };
        db.run(sql).await;
        db
    }

    /// Returns a database with the tables of `structs`, after running the SQL in `rows`. Its syncs
    /// prune.
    async fn new(structs: &str, rows: &str) -> Self {
        let mut db = Self::handwritten("").await;
        db.options.prune = true;
        assert!(db.sync(structs, &[]).await, "{structs}");
        db.run(rows).await;
        db
    }

    /// Returns the result of statements, or `error`, and undoes them.
    async fn probe(&mut self, sql: &str) -> String {
        self.run("BEGIN").await;
        let result: sqlx::Result<Vec<String>> = sqlx::query_scalar(AssertSqlSafe(sql))
            .persistent(false)
            .fetch_all(&mut self.connection)
            .await;
        self.run("ROLLBACK").await;

        match result {
            Ok(rows) => rows.join(" "),
            Err(_) => "error".to_owned(),
        }
    }

    /// Runs statements, and returns the first column of their rows, separated by spaces.
    async fn run(&mut self, sql: &str) -> String {
        let rows: Vec<String> =
            sqlx::query_scalar(AssertSqlSafe(sql)).fetch_all(&mut self.connection).await.unwrap();
        rows.join(" ")
    }

    /// Like [`try_sync`](Self::try_sync), but returns only whether the sync succeeded.
    async fn sync(&mut self, structs: &str, allow: &[Allow]) -> bool {
        self.try_sync(structs, allow).await.is_ok()
    }

    /// Changes the tables to match `structs`, or returns the reasons of the refusal.
    ///
    /// Asserts that a sync leaves nothing to plan, and that a refusal changes no definition.
    async fn try_sync(&mut self, structs: &str, allow: &[Allow]) -> Result<(), String> {
        let file = tempfile::NamedTempFile::with_suffix(".rs").unwrap();
        std::fs::write(&file, structs.replace("struct", "#[derive(Table)] struct")).unwrap();
        let parsed = doudou_ddl::parse(file.path(), "").unwrap();
        assert!(!parsed.diagnostics.has_errors(), "{}", parsed.diagnostics);

        let connection = &mut self.connection;
        let options = &self.options;
        let schema = &lower::schema(&parsed.schema.tables).unwrap();
        let before = sqlite::definitions(&mut *connection, "").await.unwrap();
        let confirmed = sqlite::plan(&mut *connection, schema, options).await.ok();
        let apply = ApplyOptions { allow: allow.to_vec(), confirmed, ..ApplyOptions::default() };
        let applied = sqlite::apply(&mut *connection, schema, options, &apply, &mut ()).await;

        let Err(error) = applied else {
            let remaining = sqlite::plan(&mut *connection, schema, options).await.unwrap();
            assert_eq!(remaining.statements, []);
            return Ok(());
        };

        assert_eq!(sqlite::definitions(&mut *connection, "").await.unwrap(), before);
        let reasons: String = match error {
            Error::Refused(changes) => changes
                .iter()
                .map(|RefusedChange { change, .. }| {
                    format!("{}: {}\n", change.object(), change.reason())
                })
                .collect(),
            Error::Conflicts(conflicts) => conflicts.iter().map(ToString::to_string).collect(),
            error => panic!("{structs}: {error}"),
        };
        Err(reasons)
    }
}

#[tokio::test]
async fn drops_need_permission_and_conflicting_rows_stop_everything() {
    for (fields, may_drop) in [
        ("a: u8", true),
        ("a: u8, #[dd(generated = \"a\")] b: Option<u8>", true),
        ("#[dd(unique)] a: u8, b: Option<u8>", false),
        ("#[dd(pk)] a: u8, b: Option<u8>", false),
        ("#[dd(rename_from = \"a\", check = \"c > 1\")] c: u8, b: Option<u8>", false),
        ("#[dd(references(U.id))] a: u8, b: Option<u8>", false),
        ("a: u8, b: Option<u8>, #[dd(type = \"point\")] c: Vec<u8>", false),
    ] {
        let mut db = Database::new(
            "struct T { a: u8, b: Option<u8> }",
            "INSERT INTO t VALUES (1, 2), (1, NULL)",
        )
        .await;
        let structs = format!("struct U {{ #[dd(pk)] id: u8 }} struct T {{ {fields} }}");
        assert!(!db.sync("struct U { id: u8 }", &[Allow::DataLoss]).await);
        assert!(!db.sync(&structs, &[Allow::DataLoss]).await, "{fields}");
        assert_eq!(db.run("SELECT a || quote(b) FROM t").await, "12 1NULL");
        assert_eq!(db.sync(&structs, &[Allow::Drop]).await, may_drop, "{fields}");
    }
}

#[tokio::test]
async fn a_rebuild_keeps_children_views_triggers_and_the_id_counter() {
    let child = "struct C { #[dd(references(P.id, on_delete = \"cascade\"))] p: u32 }";
    let mut db = Database::new(
        &format!("struct P {{ #[dd(pk, auto)] id: u32, #[dd(index)] a: String }} {child}"),
        "CREATE VIEW v AS SELECT id || a FROM p ORDER BY id;
         CREATE TRIGGER g AFTER INSERT ON p WHEN new.a <> '' BEGIN INSERT INTO c VALUES (new.id); END;
         INSERT INTO p (a) VALUES ('x'), ('y'); DELETE FROM p WHERE id = 2",
    )
    .await;
    let parent = "#[dd(name = \"q\", rename_from = \"p\")] struct P { \
                  #[dd(pk, auto)] id: u32, n: u8, #[dd(index, rename_from = \"a\")] b: String }";
    assert!(db.sync(&format!("{parent} {child}"), &[]).await);
    assert_eq!(db.run("INSERT INTO q (n, b) VALUES (1, 'z'); SELECT * FROM v").await, "1x 3z");
    assert_eq!(db.run("SELECT quote(p) FROM c").await, "1 3");
    assert_eq!(db.run("DELETE FROM q WHERE n = 0; SELECT quote(p) FROM c").await, "3");
}

#[tokio::test]
async fn a_rebuild_keeps_rowids_and_does_not_break_a_trigger() {
    let mut db = Database::new(
        "struct T { #[dd(pk)] a: String, b: u8 }",
        "INSERT INTO t (rowid, a, b) VALUES (7, 'x', 1);
         CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT new.b; END",
    )
    .await;
    assert!(!db.sync("struct T { #[dd(pk)] a: String }", &[Allow::Drop]).await);
    assert!(db.sync("struct T { #[dd(pk)] a: String, b: u8, c: u8 }", &[]).await);
    assert_eq!(db.run("SELECT rowid || a || b || c FROM t").await, "7x10");
}

#[tokio::test]
async fn undeclared_indexes_follow_renames_and_are_kept_only_on_request() {
    let own = "CREATE INDEX own ON t (a + 1) WHERE a > 0; CREATE INDEX lost ON t (b)";
    let mut db = Database::new("struct T { #[dd(unique)] a: u8, b: u8 }", own).await;
    let renamed =
        "#[dd(rename_from = \"t\")] struct U { #[dd(unique, rename_from = \"a\")] c: u8 }";
    for (keep, expected) in [(true, "own u.c_idx"), (false, "u.c_idx")] {
        db.options.keep_undeclared = keep;
        assert!(db.sync(renamed, &[Allow::Drop]).await);
        let indexes = "SELECT name FROM sqlite_schema WHERE type = 'index' ORDER BY name";
        assert_eq!(db.run(indexes).await, expected);
    }
}

#[tokio::test]
async fn a_kept_check_goes_when_it_is_edited_or_loses_its_column() {
    let mut db = Database::new(
        r#"struct T { #[dd(check = "a <> 71")] a: u8, #[dd(check = "b <> 72")] b: u8 }"#,
        "",
    )
    .await;
    db.options.keep_undeclared = true;
    // Each case says whether the checks with 71, 72 and 73 exist afterwards.
    for (structs, expected) in [
        (r#"struct T { #[dd(check = "a <> 73")] a: u8, b: u8 }"#, [false, true, true]),
        ("struct T { a: u8 }", [false, false, true]),
    ] {
        assert!(db.sync(structs, &[Allow::Drop]).await);
        let sql = db.run("SELECT sql FROM sqlite_schema WHERE name = 't'").await;
        assert_eq!(["71", "72", "73"].map(|number| sql.contains(number)), expected, "{sql}");
    }
}
