//! The basic operations. `tests/core` includes this module, so it must need no server.

mod handwritten;
mod lists;
mod model;
pub(crate) mod operations;
mod transactions;
mod values;
mod writes;

use doudou_db::{Backend, Db};
use doudou_test_support::orm::options;
use doudou_test_tables::dao::{self, user};

pub(crate) fn named(name: &str) -> user::New {
    user::New { name: name.to_owned() }
}

pub(crate) async fn names(db: &Db) -> Vec<String> {
    db.list(user::all().select(user::NAME)).await.unwrap()
}

/// Connects with these variables and syncs the tables.
pub(crate) async fn start(url: &str, variables: &[(&str, &str)]) -> doudou_db::Result<Db> {
    let variables = [variables, &[("DATABASE_URL", url), ("GDD_ENV", "test")]].concat();
    let db = Db::connect_with(options(&variables)?).await?;
    db.sync(dao::TABLES).await.map(|()| db)
}

/// Quotes the table `user` in raw SQL where that is a keyword.
pub(crate) fn quoted(db: &Db, sql: &str) -> String {
    sql.replace(" user", if db.backend() == Backend::Postgres { " \"user\"" } else { " user" })
}
