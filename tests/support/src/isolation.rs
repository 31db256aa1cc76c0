//! Runs a test apart from the other tests of its program.

use std::process::Command;
use std::{env, thread};

/// Set in the process that runs a single test.
const IS_ALONE: &str = "DOUDOU_TEST_ALONE";

/// Runs the current test again in a new process, and returns `true`. In that process, it returns
/// `false`. A test that depends on signals, peak memory or other state of the whole process calls
/// this first, on its own thread, and returns if the result is `true`.
///
/// # Panics
///
/// If the test fails in the new process.
#[must_use]
pub fn ran_in_own_process() -> bool {
    ran_with_variables(&[])
}

/// Like [`ran_in_own_process`], with these environment variables in the new process.
///
/// # Panics
///
/// If the test fails in the new process.
#[must_use]
#[allow(clippy::print_stderr, reason = "the harness captures it as the test's output")]
pub fn ran_with_variables(variables: &[(&str, &str)]) -> bool {
    if env::var_os(IS_ALONE).is_some() {
        return false;
    }
    let mut test = Command::new(env::current_exe().unwrap());
    test.args([thread::current().name().unwrap(), "--exact", "--include-ignored", "--nocapture"]);
    let output = test.env(IS_ALONE, "1").envs(variables.iter().copied()).output().unwrap();
    eprint!("{}", String::from_utf8_lossy(&output.stderr));
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && report.contains(" 1 passed"), "{report}");
    true
}
