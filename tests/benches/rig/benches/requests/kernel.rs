//! System calls and context switches per request.

use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::process::Command;

use doudou_bench_rig::Error;
use doudou_bench_rig::load::{CONNECTION, Load, SCENARIOS, Scenario};
use doudou_bench_rig::process::{Program, Server};
use doudou_bench_rig::table::table;

/// Number of requests per count, after as many that warm up the server.
const REQUESTS: u64 = 2000;

/// Whether `strace` is installed and may trace.
pub(super) fn can_trace() -> bool {
    Command::new("strace").arg("true").output().is_ok_and(|output| output.status.success())
}

/// Returns a table of the counts. strace writes its log into `folder`.
pub(super) fn measure(programs: &[Program], folder: &Path) -> Result<String, Error> {
    let log = folder.join("strace");
    // With `-D` the server remains the child process, and strace ends with it.
    let strace = [OsStr::new("strace"), "-Dfo".as_ref(), log.as_os_str()];
    let calls = || {
        // A call that another thread interrupts takes two lines.
        let is_call = |line: &&str| !line.contains(" resumed>");
        Some(fs::read_to_string(&log).ok()?.lines().filter(is_call).count() as u64)
    };
    let scenarios = [SCENARIOS[2], CONNECTION];
    let mut rows = Vec::new();
    for program in programs {
        // Tracing causes context switches, so these are counted in another process.
        let traced = Server::start(program, &strace, &[])?;
        let free = Server::start(program, &[], &[])?;
        let mut row = vec![program.name.clone()];
        for scenario in &scenarios {
            row.push(per_request(&traced, scenario, calls)?);
            row.push(per_request(&free, scenario, || free.context_switches())?);
        }
        rows.push(row);
        fs::remove_file(&log)?;
    }
    let [kept, new] = scenarios.map(|scenario| format!("{}: calls", scenario.name));
    Ok(table(&["", &kept, "switches", &new, "switches"], &rows))
}

fn per_request(
    server: &Server,
    scenario: &Scenario,
    count: impl Fn() -> Option<u64>,
) -> Result<String, Error> {
    let mut load = Load::open(server.address(), scenario, 1)?;
    load.send(REQUESTS)?;
    let start = count();
    load.send(REQUESTS)?;
    let added = count().zip(start).map_or(f64::NAN, |(end, start)| end as f64 - start as f64);
    Ok(format!("{:.1}", added / REQUESTS as f64))
}
