//! Counts the instructions that recording adds to a request of the example service. The arguments
//! are release builds of that service, which can be of different versions.

#![allow(clippy::print_stdout, reason = "the table is the output")]

use std::path::Path;

use doudou_bench_rig::load::{SCENARIOS, Scenario};
use doudou_bench_rig::process::Program;
use doudou_bench_rig::{Error, callgrind};

/// Turns the last two arguments, the address and the value of `GDD_RECORD`, into settings.
/// The limit is small, so that new records displace old ones. The pool has one connection, or the
/// logins of the others would be counted.
const START: &str = r#"
    for word; do address=$record record=$word; done
    export GDD_HOST=127.0.0.1 GDD_PORT=${address##*:} GDD_RECORD=$record GDD_RECORD_LIMIT=1MiB
    export GDD_MANAGE_ENABLE=on GDD_LOG_LEVEL=error GDD_ENV=prod TOKIO_WORKER_THREADS=1
    DB_POOL_SIZE=1 DATABASE_URL=${DATABASE_URL:-sqlite::memory:} exec "$@"
"#;

fn main() -> Result<(), Error> {
    let scenarios = [Scenario { path: "/user?id=1", ..SCENARIOS[1] }];
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../target/tmp/recording");
    println!("| program | off | on | ratio |\n|---|--:|--:|--:|");
    for path in std::env::args().skip(1) {
        let count = |record: &str| -> Result<f64, Error> {
            let program = Program {
                name: record.to_owned(),
                path: path.clone().into(),
                arguments: vec![record.to_owned()],
                under: &["sh", "-c", START, "start"],
            };
            Ok(callgrind::count(&program, &scenarios, &folder)?[0])
        };
        let off = count("off")?;
        let on = count("on")?;
        println!("| {path} | {off:.0} | {on:.0} | {:.3} |", on / off);
    }
    Ok(())
}
