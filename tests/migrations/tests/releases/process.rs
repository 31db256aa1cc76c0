//! A version of the service as a process of its own: this test program, started again.
#![allow(clippy::print_stdout, reason = "a process reports to the test on its output")]

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use doudou_db::{Table as _, Tables};
use doudou_migration_tests::{after, before};
use tempfile::NamedTempFile;

use super::cases::{self, Case, Facts};

/// Has the URL, the version, the process's number and the names of the cases, one on each line.
const ORDERS: &str = "DOUDOU_VERSION_PROCESS";

pub(super) const NAMES: [&str; 2] = ["1.0.0", "2.0.0"];

/// Returns the tables of a version, counted from 0.
pub(super) fn tables(cases: &[Case], version: usize) -> Tables {
    let loads = cases.iter().filter_map(|case| case.loads[version]);
    let owner = [before::Owner::shape(), after::Owner::shape()][version];
    super::tables_of([owner].into_iter().chain(loads.map(|load| load.shape)).collect())
}

/// Acts as a version if the environment says so. Otherwise returns `false`.
pub(super) async fn act() -> bool {
    let Ok(orders) = std::env::var(ORDERS) else { return false };
    let [url, version, number, names] = orders.lines().collect::<Vec<_>>()[..] else {
        panic!("{orders}")
    };
    let version: usize = version.parse().unwrap();
    let number: i64 = number.parse().unwrap();
    let mut cases = cases::accepted();
    cases.retain(|case| names.split(' ').any(|name| name == case.name));
    let mut db = super::connect(url, &[("DB_FINISH_RENAMES", "true")]).await;
    println!("\nconnected");
    db.release(tables(&cases, version), "shop", NAMES[version]).await.unwrap();
    let service = doudou_test_support::production::as_service(url);
    if service != url {
        db = super::connect(&service, &[("DB_SYNC", "check")]).await;
        db.release(tables(&cases, version), "shop", NAMES[version]).await.unwrap();
    }
    println!("ready");
    std::io::stdin().read_line(&mut String::new()).unwrap();
    let stop = Arc::new(AtomicBool::new(false));
    let stopper = Arc::clone(&stop);
    std::thread::spawn(move || {
        let _ = std::io::stdin().read_line(&mut String::new());
        stopper.store(true, Ordering::Relaxed);
    });
    let origin = version as u8 + 1;
    let mut round = 0;
    while !stop.load(Ordering::Relaxed) {
        round += 1;
        let facts =
            Facts { id: 0, seed: number * 1_000_000 + round, stamp: round, origin, writer: origin };
        for (name, load) in cases.iter().filter_map(|case| Some((case.name, case.loads[version]?)))
        {
            (load.request)(db.clone(), facts)
                .await
                .unwrap_or_else(|error| panic!("version {origin}, {name}: {error}"));
            tokio::time::sleep(Duration::from_millis(3)).await;
        }
        println!("round");
    }
    true
}

/// The processes on one database.
pub(super) struct Fleet<'a> {
    pub(super) url: &'a str,
    pub(super) cases: &'a [Case],
    /// The test that calls [`act`].
    pub(super) test: &'a str,
    pub(super) started: u32,
    /// The rounds that each version has completed. Each inserts one row per table.
    pub(super) rounds: BTreeMap<usize, usize>,
}

pub(super) struct Process {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
    version: usize,
    rounds: usize,
    log: NamedTempFile,
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        // The test harness shows this if the test fails.
        println!("{}", std::fs::read_to_string(&self.log).unwrap_or_default());
    }
}

impl Process {
    fn await_line(&mut self, wanted: &str) {
        assert!(
            self.lines.any(|line| line.unwrap() == wanted),
            "version {} has failed",
            self.version + 1
        );
    }

    /// Waits for this many further requests on every table.
    fn serve(&mut self, rounds: usize) {
        (0..rounds).for_each(|_| self.await_line("round"));
        self.rounds += rounds;
    }
}

impl Fleet<'_> {
    fn spawn(&mut self, version: usize) -> Process {
        self.started += 1;
        let names: Vec<_> = self.cases.iter().map(|case| case.name).collect();
        let log = NamedTempFile::new().unwrap();
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args([self.test, "--exact", "--nocapture"])
            .env(ORDERS, format!("{}\n{version}\n{}\n{}", self.url, self.started, names.join(" ")))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(log.reopen().unwrap())
            .spawn()
            .unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let mut process = Process { child, lines, version, rounds: 0, log };
        process.await_line("connected");
        process
    }

    /// Starts a version, and returns it once it has served requests.
    pub(super) fn start(&mut self, version: usize) -> Process {
        let mut process = self.spawn(version);
        process.await_line("ready");
        writeln!(process.child.stdin.as_ref().unwrap()).unwrap();
        process.serve(4);
        process
    }

    /// Kills the start of a version after each of these times.
    pub(super) fn interrupt(&mut self, version: usize, delays: impl Iterator<Item = Duration>) {
        for delay in delays {
            let mut process = self.spawn(version);
            std::thread::sleep(delay);
            assert!(
                process.child.try_wait().unwrap().is_none(),
                "version {} has failed",
                version + 1
            );
        }
    }

    /// Stops a version, and fails if one of its requests has.
    pub(super) fn stop(&mut self, mut process: Process) {
        drop(process.child.stdin.take());
        let rounds =
            process.lines.by_ref().filter(|line| line.as_ref().unwrap() == "round").count();
        assert!(
            process.child.wait().unwrap().success(),
            "version {} has failed",
            process.version + 1
        );
        *self.rounds.entry(process.version).or_default() += process.rounds + rounds;
    }
}
