//! Measures goodput, p99 latency and memory at fixed arrival rates; see `../README.md`.
#![allow(clippy::print_stdout, clippy::unwrap_used, reason = "a benchmark prints, or panics")]

mod load;
mod services;

use std::any::Any;
use std::collections::HashSet;
use std::time::Duration;

use doudou_distributed_tests::dao::{self, entry};
use doudou_rt::db::Db;
use doudou_test_support::mysql_server;
use doudou_test_support::postgres_server;
use futures_util::future::join_all;

use self::load::{Caller, Outcome, SURGE};
use self::services::Process;

/// The name of each part, and the steps of its method.
const PARTS: [(&str, &str); 4] =
    [("postgres", "write"), ("mysql", "write"), ("sqlite", "hold"), ("cpu", "spin")];

/// Returns the URL of a new database, and its guard. On a server, an insert takes 200 ms.
async fn database(part: &str) -> (String, Box<dyn Any>) {
    let (url, guard, slow): (_, Box<dyn Any>, &[&str]) = match part {
        "postgres" => {
            let database = postgres_server::servers()[0].database("overload").await;
            let slow = &[
                "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql \
                 AS 'BEGIN PERFORM pg_sleep(0.2); RETURN NEW; END'",
                "CREATE TRIGGER slow BEFORE INSERT ON entry FOR EACH ROW EXECUTE FUNCTION slow()",
            ];
            (database.url.clone(), Box::new(database), slow)
        }
        "mysql" => {
            let server = mysql_server::private_mysql("-overload", &[]);
            let database = Box::leak(Box::new(server)).database("overload").await;
            let slow = &["CREATE TRIGGER slow BEFORE INSERT ON entry FOR EACH ROW DO sleep(0.2)"];
            (database.url.clone(), Box::new(database), slow)
        }
        _ => {
            let folder = tempfile::tempdir_in(mysql_server::files_folder()).unwrap();
            (format!("sqlite://{}/a.db?mode=rwc", folder.path().display()), Box::new(folder), &[])
        }
    };
    let mut options = doudou_rt::db::Options::new(&url).unwrap();
    options.sync = doudou_rt::db::SyncMode::Apply;
    let db = Db::connect_with(options).await.unwrap();
    db.sync(dao::TABLES).await.unwrap();
    for sql in slow {
        db.execute(sql, ()).await.unwrap();
    }
    (url, guard)
}

fn share(outcomes: &[Outcome]) -> String {
    let successes = outcomes.iter().filter(|outcome| outcome.is_success()).count();
    format!("{} %", successes * 100 / outcomes.len())
}

fn p99<'a>(outcomes: impl Iterator<Item = &'a Outcome>) -> String {
    let mut times: Vec<_> = outcomes.map(|outcome| outcome.time.as_millis()).collect();
    times.sort_unstable();
    times.get(times.len() * 99 / 100).map_or("-".to_owned(), u128::to_string)
}

/// Sends a surge and what follows it. Returns the cells of a row, and the number of calls of `run`.
async fn surge(
    service: &Process,
    url: &str,
    steps: &str,
    capacity: f64,
    load: f64,
) -> (String, usize) {
    let caller = Caller::new(service.port);
    let run = format!("POST /run/{steps}/#");
    let (all, reads, probes, pause, after, later_reads) = tokio::join!(
        caller.arrive(&run, capacity * load, 0..SURGE),
        caller.arrive("GET /count", 10.0, 0..SURGE),
        caller.arrive("GET /go-doudou/health/ready", 2.0, 0..SURGE + 8),
        caller.arrive(&run, capacity / 2.0, SURGE..SURGE + 2),
        caller.arrive(&run, capacity / 2.0, SURGE + 2..SURGE + 8),
        caller.arrive("GET /count", 10.0, SURGE + 2..SURGE + 8),
    );
    let db = Db::connect(url).await.unwrap();
    let names: HashSet<_> =
        db.list(entry::all().select(entry::NAME)).await.unwrap().into_iter().collect();
    let refused = || all.iter().filter(|outcome| outcome.status == 503);
    // The first third of the surge fills the queues, and would flatter a service that never sheds.
    let steady = &all[all.len() / 3..];
    let served = || steady.iter().filter(|outcome| outcome.is_success());
    let calls = all.len() + pause.len() + after.len();
    let cells = [
        format!("{:.0} %", served().count() as f64 * 100.0 * load / steady.len() as f64),
        p99(served()),
        p99(steady.iter().filter(|outcome| outcome.status == 503)),
        share(&reads),
        share(&probes),
        share(&[after, later_reads].concat()),
        format!("{:.1}", service.memory_growth()),
        refused().filter(|outcome| names.contains(&outcome.number.to_string())).count().to_string(),
    ];
    (cells.join(" | "), calls)
}

/// Returns the words of a list that are among the arguments, or else all.
fn chosen<'a>(words: &[&'a str]) -> Vec<&'a str> {
    let is_named = |word: &&str| std::env::args().any(|argument| argument == *word);
    let named: Vec<_> = words.iter().copied().filter(is_named).collect();
    if named.is_empty() { words.to_vec() } else { named }
}

async fn compare(part: &str, steps: &str, url: &str) {
    let peer = Process::start("axum", url, &[]).await;
    let callers = if steps == "write" { 20 } else { 3 };
    let capacity = Caller::new(peer.port).capacity(&format!("POST /run/{steps}/#"), callers).await;
    drop(peer);
    let own_steps = std::env::var("DOUDOU_STEPS").unwrap_or_else(|_| steps.to_owned());
    for load in chosen(&["0.5", "1", "2", "10"]) {
        for name in chosen(&["doudou", "axum"]) {
            let service = Process::start(name, url, &[]).await;
            let steps = if name == "axum" { steps } else { &own_steps };
            let (cells, _) = surge(&service, url, steps, capacity, load.parse().unwrap()).await;
            println!("| {part} | {capacity:.1} | {load} | {name} | {cells} |");
        }
    }
}

/// Overloads the last of three services. The second and the third have two nodes each.
async fn chain(url: &str) {
    for load in chosen(&["2", "10"]) {
        let last = join_all([(); 2].map(|()| Process::start("half", url, &[]))).await;
        let middle = join_all([(); 2].map(|()| Process::start("half", url, &last))).await;
        let first = Process::start("half", url, &middle).await;
        let (cells, calls) = surge(&first, url, "forward", 50.0, load.parse().unwrap()).await;
        tokio::time::sleep(Duration::from_secs(1)).await;
        let received: f64 = join_all(last.iter().map(Process::calls)).await.iter().sum();
        let added = (received / calls as f64 - 1.0) * 100.0;
        println!("| chain | 50.0 | {load} | doudou | {cells} | retries add {added:.1} %");
    }
}

#[tokio::main]
async fn main() {
    if let Ok(name) = std::env::var(services::ROLE) {
        return services::serve(&name).await;
    }
    println!(
        "| part | capacity | load | service | goodput | p99 ms | p99 ms of 503 | reads | probes \
         | afterwards | MiB more | shed, but written |\n|{}",
        "---|".repeat(12)
    );
    let parts = chosen(&["postgres", "mysql", "sqlite", "cpu", "chain"]);
    // The databases only wait, so they run side by side.
    for together in [&PARTS[..3], &PARTS[3..]] {
        let together: Vec<_> = together.iter().filter(|(part, _)| parts.contains(part)).collect();
        let databases = join_all(together.iter().map(|(part, _)| database(part))).await;
        let pairs = together.iter().zip(&databases);
        join_all(pairs.map(|((part, steps), (url, _))| compare(part, steps, url))).await;
    }
    if parts.contains(&"chain") {
        chain(&database("postgres").await.0).await;
    }
}
