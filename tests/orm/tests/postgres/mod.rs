//! The features and faults that only PostgreSQL has.

mod altered_sqlx;
mod faults;
mod hosts;
mod logins;
mod pipeline;
mod pooler;
mod sharing;
mod tables;
mod transactions;
mod values;

use std::time::Duration;

use doudou_test_support::postgres_server::{Database, Process};

/// Starts a pooler with these settings, and returns the URL of a database behind it.
fn pooled(database: &Database, settings: &str) -> (String, Process) {
    let pooler = database.server.pooler(&format!("auth_type = plain\n{settings}"));
    (database.url_behind(&pooler), pooler)
}

/// Returns the URLs of a database: direct, behind the system's pooler, and behind a current one.
fn entrances(database: &Database, settings: &str) -> (Vec<String>, Vec<Process>) {
    let mut poolers = vec![pooled(database, settings).1];
    poolers.extend(database.server.current_pooler(&format!("auth_type = plain\n{settings}")));
    let urls = poolers.iter().map(|pooler| database.url_behind(pooler));
    ([database.url.clone()].into_iter().chain(urls).collect(), poolers)
}

/// Waits until this many sessions of a database wait for a lock.
async fn until_waiting(database: &Database, count: usize) {
    let sql = "SELECT pid::text FROM pg_stat_activity \
               WHERE datname = current_database() AND wait_event_type = 'Lock'";
    for _ in 0..30_000 {
        if database.column(sql).await.len() == count {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("never did {count} sessions wait");
}
