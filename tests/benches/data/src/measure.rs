//! Measures time, allocations and instructions per operation.

use std::alloc::System;
use std::process::Command;
use std::time::Instant;

use doudou_db::Db;
use doudou_test_support::table::{grouped, median, table};
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, StatsAlloc};

use crate::dao::person;
use crate::domain::Person;
use crate::libraries;
use crate::work::{Named, ROWS, Result, SCENARIOS};

/// Counts on all threads, since sqlx's SQLite driver and Diesel work on their own.
#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

const ROUNDS: usize = 30;

/// Large caches make malloc's cost independent of the heap layout. `rep movsb` is turned off
/// because callgrind counts it once per byte.
const TUNABLES: &str = "glibc.malloc.tcache_count=10000:glibc.cpu.x86_rep_movsb_threshold=16777216";

pub struct Bench {
    db: Db,
    libraries: Vec<Named>,
}

/// The cost of one operation in one round.
#[derive(Clone, Copy)]
struct Sample {
    micros: f64,
    allocations: f64,
}

impl Bench {
    pub async fn connect(url: &str) -> Result<Self> {
        Ok(Self { db: Db::connect(url).await?, libraries: libraries::connect(url).await? })
    }

    async fn remove_inserted(&self) -> Result<u64> {
        Ok(self.db.delete_where(person::ID.gt(i64::from(ROWS))).await?)
    }

    /// Checks that all libraries return and store the same rows. This also fills their caches.
    pub async fn check_answers(&mut self) -> Result<()> {
        for scenario in &SCENARIOS {
            let mut results = Vec::new();
            for at in 0..self.libraries.len() {
                let answer = self.libraries[at].1.run(scenario.tasks()).await?;
                let stored = self.db.list(person::ID.gt(i64::from(ROWS))).await?;
                let stored: Vec<_> =
                    stored.into_iter().map(|row| Person { id: 0, ..row }).collect();
                results.push((answer, stored));
                assert!(
                    results[at] == results[0],
                    "{} differs in {}",
                    self.libraries[at].0,
                    scenario.name
                );
                self.remove_inserted().await?;
            }
        }
        Ok(())
    }

    pub async fn print_times(&mut self, database: &str) -> Result<()> {
        let count = self.libraries.len();
        let mut samples = vec![vec![Vec::new(); count]; SCENARIOS.len()];
        for (scenario, samples) in SCENARIOS.iter().zip(&mut samples) {
            // Each round starts with another library.
            for at in (0..ROUNDS * count).map(|turn| (turn + turn / count) % count) {
                let tasks = scenario.tasks();
                let operations = f64::from(scenario.count);
                let region = Region::new(ALLOCATOR);
                let start = Instant::now();
                self.libraries[at].1.run(tasks).await?;
                let elapsed = start.elapsed();
                let heap = region.change();
                samples[at].push(Sample {
                    micros: elapsed.as_secs_f64() * 1e6 / operations,
                    allocations: (heap.allocations + heap.reallocations) as f64 / operations,
                });
                self.remove_inserted().await?;
            }
        }
        self.print(&format!("{database}, µs (speed)"), |scenario, at| {
            let own = &samples[scenario][at];
            let baseline = &samples[scenario][0];
            let speeds = own.iter().zip(baseline).map(|(own, base)| base.micros / own.micros);
            let micros = median(own.iter().map(|sample| sample.micros).collect());
            format!("{} ({:.2})", grouped(micros), median(speeds.collect()))
        });
        self.print(&format!("{database}, allocations"), |scenario, at| {
            grouped(median(samples[scenario][at].iter().map(|sample| sample.allocations).collect()))
        });
        Ok(())
    }

    /// Runs [`profile`] under callgrind. The profiles stay beside the program.
    pub fn print_instructions(&self, database: &str, url: &str) -> Result<()> {
        if Command::new("valgrind").arg("--version").output().is_err() {
            println!("Install valgrind to count instructions.\n");
            return Ok(());
        }
        let program = std::env::current_exe()?;
        let out = program.with_file_name(format!("callgrind-{database}")).display().to_string();
        let mut command = Command::new("valgrind");
        command.args(["--quiet", "--tool=callgrind", &format!("--callgrind-out-file={out}")]);
        command.arg(format!("--dump-before={}", std::any::type_name_of_val(&checkpoint)));
        command.env("GLIBC_TUNABLES", TUNABLES);
        if !command.arg(program).args(["--profile", url]).status()?.success() {
            return Err("the benchmark failed under valgrind".into());
        }
        let mut totals = Vec::new();
        for number in 1..=SCENARIOS.len() * self.libraries.len() {
            let text = std::fs::read_to_string(format!("{out}.{}", 2 * number))?;
            let total = text.lines().find_map(|line| line.strip_prefix("totals: "));
            totals.push(total.ok_or("a profile has no total")?.parse::<f64>()?);
        }
        self.print(&format!("{database}, instructions"), |scenario, at| {
            let totals = &totals[scenario * self.libraries.len()..];
            let each = totals[at] / f64::from(SCENARIOS[scenario].count);
            format!("{} ({:.2})", grouped(each), totals[0] / totals[at])
        });
        Ok(())
    }

    /// Prints a table. `cell` takes the positions of the scenario and of the library.
    fn print(&self, title: &str, cell: impl Fn(usize, usize) -> String) {
        let header = [&[title][..], &SCENARIOS.map(|scenario| scenario.name)].concat();
        let rows = self.libraries.iter().enumerate().map(|(at, (name, _))| {
            let cells = (0..SCENARIOS.len()).map(|scenario| cell(scenario, at));
            [name.to_string()].into_iter().chain(cells).collect()
        });
        println!("{}", table(&header, &rows.collect::<Vec<_>>()));
    }
}

/// Makes callgrind write a profile of all threads since the previous call.
#[inline(never)]
fn checkpoint() {
    std::hint::black_box("checkpoint");
}

/// Runs each series between two checkpoints.
pub async fn profile(url: &str) -> Result<()> {
    let mut bench = Bench::connect(url).await?;
    for scenario in &SCENARIOS {
        for at in 0..bench.libraries.len() {
            let library = &mut bench.libraries[at].1;
            let tasks = scenario.tasks();
            // Each of a pool's 10 connections has to prepare the statement first.
            for _ in 0..(10 / scenario.count).max(1) {
                library.run(scenario.tasks()).await?;
            }
            checkpoint();
            library.run(tasks).await?;
            checkpoint();
            bench.remove_inserted().await?;
        }
    }
    Ok(())
}
