//! Lives random years of a service, with up to three versions at a time, and compares with a model.
//!
//! `DOUDOU_SOAK` is the number of years on each database, and `DOUDOU_SEED` the first seed. A year
//! that fails prints its seed and its story.
#![allow(clippy::print_stdout, reason = "the stories and the counts are the test's report")]

mod database;
mod dice;
mod edits;
mod events;
mod model;
mod outsiders;
mod probes;
mod requests;
mod structs;
mod syncs;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use doudou_test_support::{mysql_server, needs, postgres_server};

use self::database::wait;
use self::model::Year;

/// The number of years without `DOUDOU_SOAK`.
const SAMPLE: u64 = 3;

/// Lives the years. `empty` returns the URL of an empty database, and a guard that removes it.
fn live_years<Guard>(name: &str, empty: impl Fn() -> (String, Guard)) {
    let number = |name| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    let first = number("DOUDOU_SEED").unwrap_or(1);
    let years = number("DOUDOU_SOAK").unwrap_or(SAMPLE);
    let mut counts = BTreeMap::from([("accepted edits", 0), ("refused edits", 0)]);
    let mut failed = Vec::new();
    for seed in first..first + years {
        let (url, _guard) = empty();
        let mut year = Year::new(&url, seed);
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| year.live())) {
            let story = year.story.join("\n");
            let fault = panic.downcast_ref::<String>().map_or("", String::as_str);
            println!("DOUDOU_SEED={seed} DOUDOU_SOAK=1 on {name}:\n{story}\nFAULT: {fault}\n");
            failed.push(seed);
        }
        for (name, count) in &year.counts {
            *counts.entry(name).or_default() += count;
        }
    }
    println!("{years} years on {name}: {counts:?}");
    assert!(failed.is_empty(), "these seeds fail on {name}: {failed:?}");
    let accepts_enough = 2 * counts["accepted edits"] > counts["refused edits"];
    assert!(accepts_enough || years < SAMPLE, "two thirds of the edits are refused");
}

fn live_years_on(server: &'static mysql_server::TestServer) {
    live_years(&server.name, || {
        let database = wait(server.database("years"));
        (database.url.clone(), database)
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn on_sqlite() {
    live_years("sqlite", || {
        let folder = tempfile::tempdir_in(mysql_server::files_folder()).unwrap();
        (format!("sqlite://{}/a.db?mode=rwc", folder.path().display()), folder)
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn on_mariadb() {
    needs!(MariaDb);
    mysql_server::servers().filter(|server| server.mariadb).for_each(live_years_on);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn on_mysql() {
    needs!(MySql);
    live_years_on(mysql_server::servers().filter(|server| !server.mariadb).last().unwrap());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn on_postgres() {
    for server in postgres_server::servers() {
        let database = server.database("years").await;
        live_years(&server.name, || {
            wait(database.run("DROP SCHEMA public CASCADE; CREATE SCHEMA public")).unwrap();
            (database.url.clone(), ())
        });
    }
}
