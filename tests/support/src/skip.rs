//! Reports a test that can't run here.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::{env, thread};

/// Reports the current test as skipped, so that `tests/run` counts and names it. Call it on the
/// test's own thread, and then return: the test doesn't count as passed.
///
/// # Panics
///
/// If the file that `DOUDOU_SKIPS` names can't be written.
pub fn skip(reason: &str) {
    let program = env::args().next().unwrap_or_default();
    let thread = thread::current();
    // Cargo names a test program `name-hash`.
    let program = program.rsplit(['/', '\\']).next().and_then(|file| file.split('-').next());
    let [program, test] = [program, thread.name()].map(Option::unwrap_or_default);
    let line = format!("{program}::{test}\t{}\n", reason.replace('\n', " "));
    // Unlike `eprintln!`, this bypasses the capture of a test's output.
    let _ = write!(io::stderr(), "skipped {line}");
    if let Some(path) = env::var_os("DOUDOU_SKIPS") {
        let file = OpenOptions::new().append(true).create(true).open(path);
        file.and_then(|mut file| file.write_all(line.as_bytes())).expect("can't record a skip");
    }
}
