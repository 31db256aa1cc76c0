//! The tests across crates that need no server: golden cases, and the ORM and jobs on SQLite.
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

/// Defines tests that take the URL of an empty SQLite file.
macro_rules! on_each_url {
    ($($name:ident),* $(,)?) => {
        mod sqlite {$(
            #[tokio::test]
            async fn $name() {
                let folder = tempfile::tempdir().unwrap();
                super::$name(&format!("sqlite://{}/a.db?mode=rwc", folder.path().display())).await;
            }
        )*}
    };
}

// `tests/orm` runs these two on the database servers.
#[path = "../../orm/tests/basics/mod.rs"]
mod basics;
#[path = "../../orm/tests/jobs/mod.rs"]
mod jobs;

mod golden;
mod journal;
mod queue;
mod rebuild;
mod releases;
mod statements;

use doudou_test_tables::dao;

use self::basics::{named, names, quoted, start};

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
