//! Seeded random tables, values and operations, on every database and on a model.
//!
//! By default it tries a fifth of all pairs of a field type and a column type. `DOUDOU_ROUNDS=3`
//! tries all of them three times, and `DOUDOU_TEST_URLS` adds servers.
//! The databases may disagree only as [`differences`]
//! says, and the manual lists exactly those differences.

mod arithmetic;
mod computed;
mod differences;
mod expression_indexes;
mod fields;
mod guide;
mod model;
mod operations;
mod per_parent;
mod relations;
mod subqueries;
mod table;

use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;

use doudou_db::{Db, Shape, Tables};
use doudou_test_support::{mysql_server, needs, production};
use futures_util::FutureExt as _;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use self::table::{COLUMNS, Pair};

/// A database under test.
struct Subject {
    name: String,
    db: Db,
}

#[tokio::test]
async fn sqlite_mariadb_and_the_model_agree() {
    needs!(MariaDb);
    let servers = mysql_server::servers().filter(|server| server.mariadb);
    compare(servers.map(|server| (&*server.name, &*server.url))).await;
}

#[tokio::test]
async fn sqlite_postgres_and_the_model_agree() {
    needs!(Postgres);
    compare(production::servers().iter().map(|server| (&*server.name, &*server.url))).await;
}

#[tokio::test]
async fn sqlite_mysql_and_the_model_agree() {
    needs!(MySql);
    let servers = mysql_server::servers().filter(|server| !server.mariadb);
    compare(servers.map(|server| (&*server.name, &*server.url))).await;
}

#[tokio::test]
async fn the_servers_and_the_model_agree_in_a_zone_with_summer_time() {
    let mysql = mysql_server::servers().map(|server| (&server.name, &server.url, "loc"));
    let postgres =
        production::servers().iter().map(|server| (&server.name, &server.url, "TimeZone"));
    let mut subjects = Vec::new();
    for (name, url, parameter) in mysql.chain(postgres) {
        let url =
            format!("{url}{}{parameter}=Europe/Berlin", if url.contains('?') { '&' } else { '?' });
        subjects.push(subject(name, &url, Tables::new(&[])).await);
    }
    if subjects.is_empty() {
        return doudou_test_support::skip("DOUDOU_DATABASES omits all servers");
    }
    arithmetic::ZONE.set(Some(Box::leak(Box::new("Europe/Berlin".parse().unwrap()))));
    let mut pairs = Pair::all();
    pairs.retain(|pair| {
        pair.field.name.contains("Date") && pair.is_on("date datetime timestamp varchar blob")
    });
    let random = &mut StdRng::seed_from_u64(0);
    assert_eq!(try_pairs(&subjects, pairs, random, &mut BTreeSet::new()).await, 0);
}

/// Opens a database.
async fn subject(name: &str, url: &str, tables: Tables) -> Subject {
    Subject { name: name.to_owned(), db: Db::test_on(url, tables).await }
}

/// Returns a database with these tables on SQLite and on each server.
async fn subjects(shapes: &[&'static Shape]) -> Vec<Subject> {
    let tables = Tables::new(shapes.to_vec().leak());
    let mysql = mysql_server::servers();
    let postgres = production::servers().iter().map(|server| (&*server.name, &*server.url));
    let servers = postgres.chain(mysql.map(|server| (&*server.name, &*server.url)));
    let mut subjects = Vec::new();
    for (name, url) in [("sqlite", "sqlite::memory:")].into_iter().chain(servers) {
        subjects.push(subject(name, url, tables).await);
    }
    subjects
}

/// Compares SQLite with servers of one kind, each given by its name and URL.
async fn compare(urls: impl Iterator<Item = (&'static str, &'static str)>) {
    let mut subjects = Vec::new();
    for (name, url) in [("sqlite", "sqlite::memory:")].into_iter().chain(urls) {
        subjects.push(subject(name, url, Tables::new(&[])).await);
    }
    // One run reports every table that fails.
    let mut seen = BTreeSet::new();
    let mut failures = 0;
    let rounds = std::env::var("DOUDOU_ROUNDS").ok().map(|rounds| rounds.parse().unwrap());
    for seed in 0..rounds.unwrap_or(1) {
        let mut random = StdRng::seed_from_u64(seed);
        let mut pairs = Pair::all();
        pairs.retain(|pair| {
            let is_drawn = rounds.is_some() || random.random_bool(0.2);
            is_drawn || differences::is_witness(pair) || pair.holds_integers()
        });
        failures += try_pairs(&subjects, pairs, &mut random, &mut seen).await;
    }
    assert_eq!(failures, 0);
    differences::check(&subjects, seen).await;
}

/// Stores the samples of some pairs, and runs random operations. Returns the number of failed tables.
async fn try_pairs(
    subjects: &[Subject],
    mut pairs: Vec<Pair>,
    random: &mut StdRng,
    seen: &mut differences::Seen,
) -> usize {
    pairs.shuffle(random);
    let mut usable = Vec::new();
    let mut failures = 0;
    for pairs in pairs.chunks(COLUMNS) {
        let tried = AssertUnwindSafe(operations::try_values(subjects, pairs, seen));
        usable
            .extend(tried.catch_unwind().await.inspect_err(|_| failures += 1).unwrap_or_default());
    }
    for pairs in usable.chunks_mut(COLUMNS) {
        for pair in pairs.iter_mut() {
            pair.is_nullable = random.random_bool(0.7);
            pair.is_indexed = random.random();
        }
        let run = AssertUnwindSafe(operations::run(subjects, pairs, random));
        failures += usize::from(run.catch_unwind().await.is_err());
    }
    failures
}
