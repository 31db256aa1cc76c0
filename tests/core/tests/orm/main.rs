//! The ORM without a server. `tests/data` runs the included modules on the other databases too.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

/// Defines tests that run on an empty SQLite database.
macro_rules! on_each {
    ($($name:ident),* $(,)?) => {
        mod sqlite {$(
            #[tokio::test]
            async fn $name() {
                super::$name(doudou_db::Db::test_on("sqlite::memory:", crate::dao::TABLES).await).await;
            }
        )*}
    };
}

#[macro_use]
#[path = "../../../data/tests/data/support.rs"]
mod support;

#[path = "../../../data/tests/data/handwritten.rs"]
mod handwritten;
#[path = "../../../data/tests/data/lists.rs"]
mod lists;
#[path = "../../../data/tests/data/model.rs"]
mod model;
#[path = "../../../data/tests/data/operations.rs"]
mod operations;
#[path = "../../../data/tests/data/transactions.rs"]
mod transactions;
#[path = "../../../data/tests/data/values.rs"]
mod values;
#[path = "../../../data/tests/data/writes.rs"]
mod writes;

mod journal;
mod queue;
mod rebuild;
mod releases;
mod statements;

use doudou_data_tests::dao;

use self::support::{named, names, quoted, start};

/// Tells the included modules that there is no pooler.
mod production {
    pub(crate) fn is_on() -> bool {
        false
    }

    pub(crate) fn is_pooled(_: &doudou_db::Db) -> bool {
        false
    }
}

/// Returns the URL of a new SQLite file, and a guard that removes it.
async fn all_urls() -> ([String; 1], impl Sized) {
    let folder = tempfile::tempdir().unwrap();
    ([format!("sqlite://{}/a.db?mode=rwc", folder.path().display())], folder)
}
