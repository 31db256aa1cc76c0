//! The job engine on SQLite. `tests/data` runs the same modules on the other databases.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

/// Defines tests that take the URL of an empty SQLite file.
macro_rules! on_each {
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

#[path = "../../data/tests/jobs/attempts.rs"]
mod attempts;
#[path = "../../data/tests/jobs/keys.rs"]
mod keys;
#[path = "../../data/tests/jobs/operating.rs"]
mod operating;
#[path = "../../data/tests/jobs/schedules.rs"]
mod schedules;
#[path = "../../data/tests/jobs/storing.rs"]
mod storing;
#[path = "../../data/tests/jobs/support.rs"]
mod support;
#[path = "../../data/tests/jobs/trouble.rs"]
mod trouble;
#[path = "../../data/tests/jobs/workers.rs"]
mod workers;

use self::support::*;
