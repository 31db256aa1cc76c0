//! Runs every case of `ddl/` on every server, and on SQLite.

use std::collections::BTreeMap;
use std::sync::Arc;

use doudou_test_support::mysql_server::{Database, TestServer, servers};
use doudou_test_support::selection::Server;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use crate::case::{Case, cases};
use crate::sqlite::{self, State, Verdict};
use crate::sync::{Outcome, left, sync};

/// The number of concurrent cases. Most of the time is spent in the servers.
const AT_ONCE: usize = 12;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_case_gives_its_expected_result() {
    let has_both = Server::MariaDb.is_selected() && Server::MySql.is_selected();
    assert!(has_both || std::env::var_os("DOUDOU_BLESS").is_none(), "bless with both servers");
    // Starts the private server outside of the tasks.
    let _ = servers();
    let gate = Arc::new(Semaphore::new(AT_ONCE));
    let mut running = JoinSet::new();
    for case in cases() {
        let gate = gate.clone();
        running.spawn(async move {
            let _turn = gate.acquire().await.unwrap();
            let mut failures = Vec::new();
            // Servers run in order, because the first one blesses the default files. Those are
            // MariaDB's, as are the expected differences from SQLite.
            let mut first = Server::MariaDb.is_selected();
            let mut verdict = None;
            for server in servers().filter(|server| case.is_for(server)) {
                for wrong in check(&case, server, first, &mut verdict).await {
                    failures.push(format!("== {} on {}: {wrong}", case.name, server.name));
                }
                first = false;
            }
            (failures, verdict)
        });
    }
    let mut failures = Vec::new();
    let mut counts = BTreeMap::<_, usize>::new();
    while let Some(found) = running.join_next().await {
        match found {
            Ok((found, verdict)) => {
                failures.extend(found);
                *counts.entry(verdict).or_default() += 1;
            }
            Err(panic) => failures.push(panic.to_string()),
        }
    }
    #[allow(clippy::print_stdout, reason = "`--nocapture` shows the counts")]
    for (verdict, count) in counts {
        let verdict = verdict.map_or("NotRun".to_owned(), |verdict| format!("{verdict:?}"));
        println!("on SQLite: {count:3} {verdict}");
    }
    failures.sort();
    let all = failures.join("\n");
    assert!(failures.is_empty(), "{all}\n{} differences", failures.len());
}

/// Runs a case and returns its failures. SQLite is compared with the `first` server.
async fn check(
    case: &Case,
    server: &'static TestServer,
    first: bool,
    verdict: &mut Option<Verdict>,
) -> Vec<String> {
    let database = case.create_database(server).await;
    database.run(&case.text("before.sql", server)).await.unwrap();
    let before = database.definitions().await;
    let dump = database.dump().await;
    let initial = if first { Some(State::read(&database).await) } else { None };

    let found = sync(case, &database).await;
    let is_refused = !found.refused.is_empty() || !found.error.is_empty();
    if !is_refused {
        database.run(&case.text("then.sql", server)).await.unwrap();
    }
    let mut wrong = Vec::new();
    if let Some(initial) = initial {
        let states = (&initial, &State::read(&database).await);
        match sqlite::check(case, &database, states, &found).await {
            Ok(found) => *verdict = Some(found),
            Err(difference) => wrong.push(format!("on SQLite, {difference}")),
        }
    }
    let texts = [
        ("plan.sql", &found.plan),
        ("kept.txt", &found.kept),
        ("refused.txt", &found.refused),
        ("error.txt", &found.error),
    ];
    for (file, text) in texts {
        wrong.extend(case.compare(file, server, first, text));
    }
    if is_refused {
        let now = database.dump().await;
        if now != dump {
            wrong.push(format!("something changed\n--- before\n{dump}--- now\n{now}"));
        }
        return wrong;
    }

    wrong.extend(case.compare("after", server, first, &database.rows().await));
    if case.is_literal(server) {
        wrong.extend(definitions(case, &database, &before).await);
    }
    let again = left(case, &database).await;
    if !again.plan.is_empty() || !again.error.is_empty() {
        wrong.push(format!("a second run finds more\n{}{}", again.plan, again.error));
    }
    wrong
}

/// Checks that every table is unchanged or equals a freshly created one.
async fn definitions(
    case: &Case,
    database: &Database,
    before: &BTreeMap<String, String>,
) -> Vec<String> {
    let empty = case.create_database(database.server).await;
    empty.run(&case.text("fresh.sql", database.server)).await.unwrap();
    let Outcome { refused, error, .. } = sync(case, &empty).await;
    let mut wrong = Vec::new();
    if !refused.is_empty() || !error.is_empty() {
        wrong.push(format!("an empty database can't be made so\n{refused}{error}"));
    }
    let fresh = empty.definitions().await;
    let now = database.definitions().await;
    for (table, is) in &now {
        let Some(expected) = fresh.get(table).or_else(|| before.get(table)) else {
            wrong.push(format!("`{table}` came from nowhere"));
            continue;
        };
        let found = case.comparable(is, expected);
        let expected = case.comparable(expected, is);
        if found != expected {
            wrong.push(format!("`{table}`\n--- expected\n{expected}\n--- found\n{found}"));
        }
    }
    let missing = fresh.keys().filter(|table| !now.contains_key(*table));
    wrong.extend(missing.map(|table| format!("`{table}` isn't there")));
    wrong
}
