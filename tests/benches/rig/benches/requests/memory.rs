//! Resident memory, without and with idle connections.

use doudou_bench_rig::Error;
use doudou_bench_rig::load::{Load, SCENARIOS};
use doudou_bench_rig::process::{Program, Server};
use doudou_bench_rig::table::{grouped, table};

/// Numbers of idle connections. Memory per connection is the slope between the two.
const IDLE: [usize; 2] = [1000, 5000];
/// Number of idle connections opened at once.
const BATCH: usize = 100;

/// Measures each server's memory with idle connections that have sent one request each.
pub(super) fn measure(programs: &[Program]) -> Result<String, Error> {
    let ping = &SCENARIOS[2];
    let mut rows = Vec::new();
    for program in programs {
        let server = Server::start(program, &[], &[])?;
        let kibibytes =
            |field| server.memory(field).map_or(f64::NAN, |bytes| bytes as f64 / 1024.0);
        let memory = || kibibytes("VmRSS");
        let mut row = vec![program.name.clone(), grouped(memory()), grouped(kibibytes("RssAnon"))];
        let mut open = 0;
        let mut loads = Vec::new();
        let mut all = Vec::new();
        for count in IDLE {
            // Connect in batches: the backlog is short, and a new connection must send its request
            // soon.
            while open < count {
                let mut load = Load::open(server.address(), ping, BATCH)?;
                load.send(BATCH as u64)?;
                loads.push(load);
                open += BATCH;
            }
            all.push(memory());
            row.push(grouped(memory()));
        }
        // Check that all connections are still open.
        for load in &mut loads {
            load.send(BATCH as u64)?;
        }
        let slope = (all[1] - all[0]) / (IDLE[1] - IDLE[0]) as f64;
        row.push(format!("{slope:.2}"));
        rows.push(row);
    }
    let [few, many] = IDLE.map(|count| format!("{count} connections"));
    Ok(table(&["", "none", "of it private", &few, &many, "each"], &rows))
}
