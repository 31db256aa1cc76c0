//! Domains with many tables, in all steps of doudou-ddl that need no server.

use std::path::{Path, PathBuf};
use std::time::Duration;

use doudou_ddl::emit::{update, write};
use doudou_ddl::model::{Charsets, Flavor, Schema};
use doudou_ddl::{Options, Server};
use doudou_schema::mysql::diff::diff;
use doudou_schema::mysql::lower;
use doudou_schema::plan::ApplyOptions;
use doudou_schema::sqlite;
use doudou_test_support::growth::expand;

use super::profile::assert_linear;
use tempfile::tempdir;

/// Tables of which each references the previous one. The numbers begin at 100; see [`declare`].
const CHAIN: &str = "^T100 {%} «^T¶ {% #[dd(references(T§.id))] pub p: u32 }»";

/// Domains before and after a change, and the statement that each repetition causes. `^` declares a
/// table, `%` a primary key and `$` the [`CHAIN`].
const CHANGES: [(&str, &str, &str); 7] = [
    // Columns, enums and imports change.
    (
        "«^A§ {% pub a: u8, pub e: E§ } pub enum E§ { X }»",
        "«^A§ {% pub a: chrono::NaiveDate, pub e: E§, pub f: E§ } pub enum E§ { X, Y }»",
        "ALTER",
    ),
    // A chain is created between existing tables, and dropped while others change.
    ("«^T§a {%} ^U§ {%}»", "«^T§a {%} ^U§ {%}» $", "CREATE"),
    ("«^A§ {%}» $", "«^A§ {% pub a: u8 }»", "DROP"),
    // Cycles are dropped.
    (
        "«^A§ {% #[dd(references(B§.id))] pub p: u32 } ^B§ {% #[dd(references(A§.id))] pub q: u32 }»",
        "^Z {%}",
        "ALTER",
    ),
    // Tables are renamed to new names, and to each other's names.
    ("$", r#"«#[dd(rename_from = "t_§")] ^U§ {%}»"#, "RENAME"),
    ("«^T§ {%}»", r#"«#[dd(rename_from = "t_§")] ^T¶ {%}»"#, "RENAME"),
    // Fields are embedded.
    ("«^A§ {%}»", "#[dd(skip)] ^B { pub b: u8 } «^A§ {% #[dd(embed)] pub b: B }»", "ALTER"),
];

#[test]
fn no_function_of_the_schema_tool_grows_quadratically() {
    let size = if std::env::var_os("DOUDOU_SOAK").is_some() { 10 } else { 5 };
    assert_linear(size, |size| {
        for (before, after, verb) in CHANGES {
            let scratch = tempdir().unwrap();
            let (file, before) = declare(&scratch.path().join("before.rs"), before, size);
            let (other, after) = declare(&scratch.path().join("after.rs"), after, size);
            doudou_ddl::compile(other);
            let plan = diff(&after, &before, &server(), &pruning()).unwrap();
            let expected =
                plan.statements.iter().filter(|statement| statement.sql.starts_with(verb));
            assert!(expected.count() >= size, "{plan:#?}");
            plan_for_sqlite(&before, &after);
            edit_structs(&file, &before, &after);
        }
    });
}

/// Writes a domain into one file, and parses it.
fn declare(file: &Path, template: &str, size: usize) -> (PathBuf, Schema) {
    let template = template.replace('$', CHAIN).replace('%', " #[dd(pk)] pub id: u32,");
    let template = template.replace('^', "#[derive(Table)] pub struct ");
    // Numbers of equal length keep the names sorted, so that sorting takes linear work too.
    std::fs::write(file, expand(&template, 100..100 + size)).unwrap();
    let parsed = doudou_ddl::parse(file, "").unwrap();
    assert!(!parsed.diagnostics.has_errors(), "{}", parsed.diagnostics);
    (file.to_owned(), lower::schema(&parsed.schema.tables).unwrap())
}

/// A server that ignores the case of table names, which takes additional steps.
fn server() -> Server {
    Server {
        flavor: Flavor::MariaDb,
        version: (10, 11, 0),
        charset: "utf8mb4".into(),
        collation: "utf8mb4_general_ci".into(),
        engine: "InnoDB".into(),
        explicit_timestamps: true,
        lower_case_tables: true,
        charsets: Charsets::default(),
    }
}

fn pruning() -> Options {
    let mut options = Options::default();
    options.prune = true;
    options
}

#[tokio::main(flavor = "current_thread")]
async fn plan_for_sqlite(before: &Schema, after: &Schema) {
    let mut connection = sqlite::open("sqlite::memory:", Duration::ZERO).await.unwrap();
    // For each rename, SQLite itself rewrites the whole schema.
    if after.tables.iter().all(|table| table.renamed_from.is_none()) {
        sqlite::apply(&mut connection, before, &pruning(), &ApplyOptions::default(), &mut ())
            .await
            .unwrap();
        let (described, _) = sqlite::describe(&mut connection).await.unwrap();
        assert_eq!(described.tables.len(), before.tables.len());
    }
    assert!(!sqlite::plan(&mut connection, after, &pruning()).await.unwrap().is_empty());
}

/// Edits the structs of `before` to match `after`: in their one file, and in a file per table.
fn edit_structs(file: &Path, before: &Schema, after: &Schema) {
    let server = server();
    let folder = file.with_file_name("folder");
    write(&update(&folder, "", before, &server, false).unwrap()).unwrap();
    for (domain, overwrite) in [(file, false), (&folder, true)] {
        let edits = update(domain, "", after, &server, overwrite);
        assert!(!edits.unwrap().is_empty());
    }
}
