//! Helpers for tests that use the ORM.

use doudou_db::{Backend, Db, Options, Sql};

#[cfg(unix)]
use crate::{mysql_server, production};

/// Asserts that a future fails with an error that matches the pattern and mentions the text.
#[macro_export]
macro_rules! fails {
    ($future:expr, $pattern:pat $(, $text:expr)?) => {{
        let error = $future.await.map(drop).unwrap_err();
        assert!(matches!(error, $pattern) $(&& error.to_string().contains($text))?, "{error:?}");
    }};
}

/// Reads the options from these variables alone.
pub fn options(variables: &[(&str, &str)]) -> doudou_db::Result<Options> {
    Options::from_variables(|name| {
        variables.iter().find(|variable| variable.0 == name).map(|variable| variable.1.to_owned())
    })
}

/// Connects as in production, with `DB_SYNC=apply` unless the variables say otherwise.
pub async fn connect(url: &str, variables: &[(&str, &str)]) -> Db {
    let variables =
        [variables, &[("DATABASE_URL", url), ("GDD_ENV", "prod"), ("DB_SYNC", "apply")]].concat();
    Db::connect_with(options(&variables).unwrap()).await.unwrap()
}

/// Returns the plan of a statement.
pub async fn plan(db: &Db, Sql { text, arguments, .. }: Sql) -> String {
    if db.backend() == Backend::Sqlite {
        let explain = format!("EXPLAIN QUERY PLAN {text}");
        let steps = db.query::<(i64, i64, i64, String)>(&explain, arguments).await.unwrap();
        return steps.into_iter().map(|step| step.3 + "\n").collect();
    }
    let format = if db.backend() == Backend::Postgres { "" } else { "FORMAT=JSON" };
    db.query::<String>(&format!("EXPLAIN {format} {text}"), arguments).await.unwrap().join("\n")
}

/// Returns the URLs of a new SQLite file and of a new schema on each selected MariaDB and MySQL
/// server, and a guard that removes them.
#[cfg(unix)]
pub async fn urls() -> (Vec<String>, impl Sized) {
    let folder = tempfile::tempdir().unwrap();
    let mut urls = vec![format!("sqlite://{}/a.db?mode=rwc", folder.path().display())];
    let mut schemas = Vec::new();
    for server in mysql_server::servers() {
        urls.push(schemas.push_mut(server.database("data").await).url.clone());
    }
    (urls, (folder, schemas))
}

/// Like [`urls`], followed by a new database on each PostgreSQL server.
#[cfg(unix)]
pub async fn all_urls() -> (Vec<String>, impl Sized) {
    let (urls, guard) = urls().await;
    let mut databases = Vec::new();
    for server in production::servers() {
        databases.push(server.database("data").await);
    }
    let more = databases.iter().map(|database| database.url.clone());
    (urls.into_iter().chain(more).collect(), (guard, databases))
}
