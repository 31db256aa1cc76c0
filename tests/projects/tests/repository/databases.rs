//! Checks the shape of the database code.
//!
//! Code names a database only in its own folder, and in the places that select one. Identifiers and
//! paths count. Comments, messages and tests may name any database.

use std::collections::BTreeSet;

use super::source::{Sources, code, crates, paths};

/// The checked crates, with the modules that select a database. The root is `""`, where a crate
/// declares the folders and re-exports public paths. `library` and `emit` do the same for their
/// functions. `parse` and `diff/widths` use MySQL's types. `new/server` and `production` choose a
/// container.
const SELECTORS: [(&str, &[&str]); 8] = [
    (
        "doudou",
        &[
            "diff/widths",
            "new/database/source",
            "new/server",
            "production/compose",
            "production/database",
        ],
    ),
    ("doudou-connect", &["", "flags", "target", "variables"]),
    ("doudou-db", &["", "backend", "backend/lowered"]),
    ("doudou-ddl", &["", "emit"]),
    ("doudou-ddl-codegen", &["parse", "parse/manifest"]),
    ("doudou-jobs", &["store/dialect"]),
    ("doudou-model", &["", "kind"]),
    (
        "doudou-schema",
        &[
            "",
            "connection",
            "connection/describe",
            "connection/memory",
            "connection/query",
            "connection/server",
            "connection/zone",
            "library",
            "storage",
        ],
    ),
];

/// Parts of identifiers, with the folder of the database that they name.
const NAMES: [(&str, &str); 5] = [
    ("innodb", "mysql"),
    ("maria", "mysql"),
    ("mysql", "mysql"),
    ("postgres", "postgres"),
    ("sqlite", "sqlite"),
];

/// The modules of MySQL that SQLite's folder may use: its stored tables record those type names.
const SHARED_WITH_SQLITE: [&str; 4] = ["describe", "lower", "model", "sql"];

/// Returns the folders of the databases that an identifier names.
fn named(identifier: &str) -> impl Iterator<Item = &'static str> {
    let mut snake = String::new();
    let mut previous = '_';
    for letter in identifier.chars() {
        snake.extend((letter.is_uppercase() && previous.is_lowercase()).then_some('_'));
        snake.extend(letter.to_lowercase());
        previous = letter;
    }
    let has_pg = snake.split('_').any(|word| word == "pg");
    let letters = snake.replace('_', "");
    let long = NAMES.iter().filter(move |alias| letters.contains(alias.0)).map(|alias| alias.1);
    long.chain(has_pg.then_some("postgres"))
}

/// Lists the modules that name another database than that of their folder, with the names.
fn violations(sources: &Sources, selectors: &[&str]) -> Vec<String> {
    let mut found = Vec::new();
    for (module, tokens) in code(sources).iter().filter(|file| !selectors.contains(file.0)) {
        let home = module.split('/').find(|folder| NAMES.iter().any(|alias| alias.1 == *folder));
        let is_foreign = |name: &&str| named(name).any(|folder| Some(folder) != home);
        let is_shared = |at: usize| {
            let is_listed = |path: &Vec<_>| matches!(path[..], ["mysql", module, ..] if SHARED_WITH_SQLITE.contains(&module));
            home == Some("sqlite") && paths(&tokens[at..]).iter().all(is_listed)
        };
        let mut names: BTreeSet<_> = module.split('/').filter(is_foreign).collect();
        for (at, token) in tokens.iter().enumerate() {
            if !token.contains('"') && is_foreign(token) && !is_shared(at) {
                names.insert(token);
            }
        }
        if !names.is_empty() {
            found.push(format!(
                "{module} names {}",
                names.into_iter().collect::<Vec<_>>().join(", ")
            ));
        }
    }
    found
}

#[test]
fn a_database_is_named_only_in_its_folder_and_where_it_is_selected() {
    let crates = crates();
    let mut found = Vec::new();
    for (name, selectors) in SELECTORS {
        found.extend(
            violations(&crates[name], selectors)
                .iter()
                .map(|violation| format!("{name}: {violation}")),
        );
    }
    assert!(found.is_empty(), "move this into the database's folder: {found:#?}");
}

#[test]
fn only_the_sync_code_of_the_orm_uses_the_migration_crate() {
    let mut users = BTreeSet::new();
    for (name, sources) in &crates() {
        let code = code(sources);
        let modules = code.iter().filter(|(_, tokens)| tokens.contains(&"doudou_schema"));
        users.extend(modules.map(|(module, _)| format!("{name}/{module}/")));
    }
    let syncs = |user: &str| {
        user.starts_with("doudou-db/db/sync/")
            || user.starts_with("doudou-db/backend/") && user.contains("/admin/")
    };
    assert!(users.iter().any(|user| syncs(user)));
    users.retain(|user| {
        !syncs(user) && !user.starts_with("doudou/") && !user.starts_with("doudou-ddl/")
    });
    assert!(users.is_empty(), "use doudou-connect or doudou-model instead: {users:#?}");
}

#[test]
fn each_database_has_the_same_parts_in_the_migration_crate() {
    let sources = &crates()["doudou-schema"];
    for database in ["mysql", "postgres", "sqlite"] {
        for part in ["inspect", "diff", "apply", "describe", "connection", "dialect"] {
            assert!(sources.contains_key(&format!("{database}/{part}")), "{database} lacks {part}");
        }
    }
}

#[test]
fn the_check_finds_each_way_to_name_a_database() {
    for (module, code, expected) in [
        ("plan", "if db.is_sqlite() {}", 1),
        ("plan", "match kind { Kind::MySql => {} }", 1),
        ("plan", "const MARIA_DB_LIMIT: u8 = 1;", 1),
        ("plan", "fn f(row: PgRow) {}", 1),
        ("plan", "fn to_pg() {}", 1),
        ("plan", "fn f(_: PostgreSQLRow) {}", 1),
        ("plan", "use crate::mysql::model::Table;", 1),
        ("plan/for_mysql", "", 1),
        ("target/url", "mod sqlite;", 1),
        ("mysql/diff", "use crate::postgres::Type;", 1),
        ("postgres/diff", "use crate::mysql::model::Table;", 1),
        ("sqlite/plan", "use crate::mysql::{diff, model};", 1),
        ("sqlite/plan", "use crate::mysql;", 1),
        ("sqlite/plan", "use crate::mysql::{model::{self, Table}, sql}; use sqlx::SqlitePool;", 0),
        ("backend/mysql/session", "fn is_mariadb(_: MySqlRow) {}", 0),
        ("target", "use crate::{mysql, sqlite};", 0),
        ("plan", "/// MySQL\nfn upgrade_jpg() { fail(\"SQLite\", r#\"sqlite\"#) }", 0),
        ("plan", "#[cfg(test)] mod tests { use crate::mysql; }", 0),
    ] {
        let sources = Sources::from([(module.to_owned(), code.to_owned())]);
        assert_eq!(violations(&sources, &["target"]).len(), expected, "{module}: {code}");
    }
}
