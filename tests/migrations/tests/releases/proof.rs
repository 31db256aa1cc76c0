//! Releases every kind of change under load, rolls it back, and releases it again.
//!
//! One release has all changes. With `DOUDOU_EACH=1`, each has a release and a database of its own.
//! `DOUDOU_SEED` chooses the moments at which syncs are killed.

use std::time::Duration;

use doudou_db::{Backend, Db, Error};
use doudou_migration_tests::before;
use doudou_test_support::fails;
use doudou_test_support::orm::all_urls;
use doudou_test_support::{mysql_server, production};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::cases::{self, Case};
use super::process::{self, Fleet, NAMES};
use super::{command, connect, expire, has_column, release, tables_of};

async fn release_under_load(url: &str, cases: &[Case], test: &str) {
    let seed = std::env::var("DOUDOU_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut random = StdRng::seed_from_u64(seed);
    // A killed sync leaves less for the next one, so these reach into all its phases.
    let longest = 150 + 20 * cases.len() as u64;
    let mut delays = || {
        (0..5)
            .map(|_| Duration::from_millis(random.random_range(0..longest)))
            .collect::<Vec<_>>()
            .into_iter()
    };
    let names: Vec<_> =
        cases.iter().filter_map(|case| Some(format!("{:?}", case.loads[1]?.shape))).collect();
    let db = release(url, NAMES[0], process::tables(cases, 0)).await.unwrap();
    db.insert_many(&[1, 2].map(|id| before::Owner { id })).await.unwrap();
    db.close().await;
    let db = connect(url, &[]).await;
    let mut fleet = Fleet { url, cases, test, started: 0, rounds: [(0, 0), (1, 0)].into() };

    let old = fleet.start(0);
    fleet.interrupt(1, delays());
    let new = fleet.start(1);
    // Version 1 restarts, and is then alone after a rollback.
    let restarted = fleet.start(0);
    fleet.stop(old);
    fleet.stop(new);
    let rolled_back = fleet.start(0);
    fleet.stop(restarted);
    // Not even the command with all its flags takes anything from it.
    let waiting = command::sync(url, &names).await;
    assert!(waiting.iter().all(|line| line.contains("waits for shop 1.0.0")), "{waiting:#?}");
    let new = fleet.start(1);
    fleet.stop(rolled_back);

    expire(&db, NAMES[0]).await;
    fleet.interrupt(1, delays());
    let last = fleet.start(1);
    assert_eq!(command::sync(url, &names).await, [""; 0]);
    fleet.stop(new);
    let after_all = fleet.start(1);
    fleet.stop(last);
    fleet.stop(after_all);

    for Case { name, loads } in cases {
        let Some(load) = loads[1] else {
            assert!(!has_column(&db, "drop_table", "id").await);
            continue;
        };
        let inserted = fleet.rounds[&1] + loads[0].map_or(0, |_| fleet.rounds[&0]);
        assert_eq!((load.check)(db.clone()).await.unwrap(), inserted, "{name}");
    }
    assert_eq!(leftovers(&db).await, [""; 0]);
}

/// Returns our triggers, functions, views and links.
async fn leftovers(db: &Db) -> Vec<String> {
    let objects = match db.backend() {
        Backend::Sqlite => "SELECT name FROM sqlite_schema WHERE type IN ('trigger', 'view')",
        Backend::Postgres => {
            "SELECT proname::text FROM pg_proc WHERE proname LIKE 'doudou%' \
             UNION ALL SELECT viewname::text FROM pg_views WHERE schemaname = current_schema()"
        }
        _ => {
            "SELECT trigger_name FROM information_schema.triggers WHERE trigger_schema = DATABASE() \
             UNION ALL SELECT table_name FROM information_schema.views WHERE table_schema = DATABASE()"
        }
    };
    let links: Vec<String> =
        db.query("SELECT name FROM doudou_steps WHERE kind <> 'zone'", ()).await.unwrap();
    [db.query(objects, ()).await.unwrap(), links].concat()
}

/// Returns the releases to try.
fn releases(has_views: bool) -> Vec<Vec<Case>> {
    let mut all = cases::accepted();
    all.retain(|case| has_views || case.name != "RenameTable");
    match std::env::var_os("DOUDOU_EACH") {
        Some(_) => all.into_iter().map(|case| vec![case]).collect(),
        None => vec![all],
    }
}

#[tokio::test]
async fn on_sqlite() {
    if process::act().await {
        return;
    }
    for cases in releases(false) {
        let folder = tempfile::tempdir().unwrap();
        let url = format!("sqlite://{}/a.db?mode=rwc", folder.path().display());
        release_under_load(&url, &cases, "releases::proof::on_sqlite").await;
    }
}

#[tokio::test]
async fn on_mysql() {
    if process::act().await {
        return;
    }
    for server in mysql_server::servers() {
        for cases in releases(true) {
            release_under_load(
                &server.database("release").await.url,
                &cases,
                "releases::proof::on_mysql",
            )
            .await;
        }
    }
}

#[tokio::test]
async fn on_postgres() {
    if process::act().await {
        return;
    }
    for server in production::servers() {
        for cases in releases(true) {
            release_under_load(
                &server.database("release").await.url,
                &cases,
                "releases::proof::on_postgres",
            )
            .await;
        }
    }
}

#[tokio::test]
async fn a_change_that_would_break_a_version_is_refused_before_anything_happens() {
    use doudou_db::Table as _;
    use doudou_migration_tests::after;

    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let mut cases = cases::refused();
        if url.starts_with("sqlite") {
            cases.push((
                before::OldName::shape(),
                after::NewName::shape(),
                "can't write through a view",
            ));
        }
        let old = || {
            tables_of(
                cases.iter().map(|case| case.0).chain([before::AddOptional::shape()]).collect(),
            )
        };
        let db = release(url, "1.0.0", old()).await.unwrap();
        for (_, new, cure) in &cases {
            let tables = tables_of(vec![after::AddOptional::shape(), new]);
            fails!(release(url, "2.0.0", tables), Error::Schema(_), cure);
            assert!(!has_column(&db, "add_optional", "note").await, "{new:?}");
        }
        assert_eq!(leftovers(&db).await, [""; 0]);
        release(url, "1.0.0", old()).await.unwrap();
    }
}
