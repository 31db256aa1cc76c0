//! Property tests on random schemas.
//!
//! By default, 20 fixed pairs of schemas are spread over the servers. `DOUDOU_SOAK` sets another
//! count with seeds from the clock, and `DOUDOU_SEED` sets the first seed. Reproduce a failure with
//! `DOUDOU_SEED=… DOUDOU_SOAK=1`, or from the directory that it names. `DOUDOU_FAILURES` is the
//! number of failures after which a task stops.

#![allow(clippy::print_stderr, reason = "a run tells its seeds")]

mod bench;
mod case;
mod costs;
mod shrink;
mod trial;
mod values;

use std::collections::BTreeMap;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use doudou_ddl::Server;
use doudou_ddl::model::Schema;
use doudou_test_support::mysql_server::{TestServer, servers};

use crate::random::{self, Random};
use bench::Bench;

/// The input of a trial: a schema with rows, and the target schema.
#[derive(Debug, Clone)]
struct Pair {
    before: Schema,
    after: Schema,
    rows: Vec<String>,
}

impl Pair {
    fn new(seed: u64, server: &Server) -> Self {
        let mut random = Random::new(seed);
        let before = random::schema(&mut random, server);
        let after = random::changed(&mut random, &before, server);
        let rows = random::inserts(&mut random, &before, server);
        Self { before, after, rows }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn migration_properties_hold_for_random_schemas_and_rows() {
    const AT_ONCE: usize = 3;
    let soak = number("DOUDOU_SOAK");
    let pairs = soak.unwrap_or(20);
    let clock = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let elsewhere = soak.map_or(1, |_| clock % 1_000_000 * 1_000_000);
    let first = number("DOUDOU_SEED").unwrap_or(elsewhere);
    let all: Vec<_> = servers().collect();
    if all.is_empty() {
        return doudou_test_support::skip("DOUDOU_DATABASES omits MySql and MariaDb");
    }
    let each = pairs.div_ceil(all.len() as u64);
    eprintln!("{each} pairs on each of {} servers, seeds from {first}", all.len());
    // Run several tasks to overlap disk waits.
    let seeds = (0..AT_ONCE).map(|at| (first..first + each).skip(at).step_by(AT_ONCE));
    let turns = seeds.flat_map(|seeds| all.iter().map(move |server| (server, seeds.clone())));
    let running: Vec<_> =
        turns.map(|(server, seeds)| tokio::spawn(try_on(server, seeds))).collect();
    let mut failures = Vec::new();
    for one in running {
        failures.extend(one.await.unwrap());
    }
    assert!(failures.is_empty(), "{}\n{} failures", failures.join("\n"), failures.len());
}

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok()?.parse().ok()
}

/// Tries a pair for each seed and returns the shrunk failures.
async fn try_on(
    server: &'static TestServer,
    seeds: impl Iterator<Item = u64> + Send,
) -> Vec<String> {
    const ENOUGH: u64 = 4;
    let mut bench = Bench::new(server, server.inherited_default()).await;
    let mut failures = Vec::new();
    let mut became: BTreeMap<&str, usize> = BTreeMap::new();
    let start = Instant::now();
    let most = number("DOUDOU_FAILURES").unwrap_or(ENOUGH);
    for seed in seeds {
        let pair = Pair::new(seed, bench.server());
        match trial::run(&mut bench, &pair).await {
            Ok(outcome) => *became.entry(outcome).or_default() += 1,
            Err(failure) => {
                let (pair, failure) = shrink::shrink(&mut bench, pair, failure).await;
                let folder = case::write(&mut bench, &pair, seed).await;
                let name = &server.name;
                let text = format!("DOUDOU_SEED={seed} on {name}: {failure}\n  {folder}");
                eprintln!("{text}");
                failures.push(text);
                if failures.len() as u64 >= most {
                    break;
                }
            }
        }
    }
    eprintln!("{}: {became:?} in {:.0} s", server.name, start.elapsed().as_secs_f32());
    failures
}
