//! The server process under test and its resource use.

use std::fs;
use std::io::Write;
use std::ops::{Deref, DerefMut};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use doudou_test_support::program::{self, Program};
pub(crate) use doudou_test_support::program::{WAIT_TIMEOUT, say};

pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_fault-target");

/// The values of the server's variable `MODE`.
pub(crate) const MODES: [&str; 2] = ["shared", "per-core"];

/// The options of curl that select each HTTP version.
pub(crate) const VERSIONS: [&str; 2] = ["--http1.1", "--http2-prior-knowledge"];

/// One MiB, in KiB.
pub(crate) const MIB: u64 = 1024;

/// A running server that is killed when dropped.
#[derive(Debug)]
pub(crate) struct Target {
    program: Program,
    pub(crate) address: String,
}

impl Target {
    /// Starts the server with these variables and waits until it serves.
    pub(crate) fn start(variables: &[(&str, &str)]) -> Self {
        Self::start_with_files(None, variables)
    }

    /// Starts the server with an optional open-file limit.
    pub(crate) fn start_with_files(files: Option<u64>, variables: &[(&str, &str)]) -> Self {
        let mut program = Self::spawn(files, variables);
        let address = program.wait_for_address();
        Self { program, address }
    }

    /// Starts the server without waiting for it.
    pub(crate) fn spawn(files: Option<u64>, variables: &[(&str, &str)]) -> Program {
        let path = std::env::var("PATH").unwrap_or_default();
        let usual = [
            ("PATH", &*path),
            ("GDD_HOST", "127.0.0.1"),
            ("GDD_PORT", ""),
            ("GDD_BANNER", "off"),
            ("GDD_MANAGE_ENABLE", "on"),
            // A debug build records its requests. Filling the default 8 MiB would look like a leak.
            ("GDD_RECORD_LIMIT", "1MiB"),
        ];
        program::start(
            limited(files, PROGRAM).stdin(Stdio::null()),
            program::home(env!("CARGO_TARGET_TMPDIR"), "faults"),
            usual.into_iter().chain(variables.iter().copied()),
        )
    }

    /// Returns the current memory use, in KiB.
    pub(crate) fn memory(&self) -> u64 {
        self.status("VmRSS:")
    }

    /// Returns the peak memory use since [`forget_peak`](Self::forget_peak), in KiB.
    pub(crate) fn peak(&self) -> u64 {
        self.status("VmHWM:")
    }

    /// Resets the peak to the current memory use and returns that value.
    pub(crate) fn forget_peak(&self) -> u64 {
        let path = format!("/proc/{}/clear_refs", self.id());
        fs::OpenOptions::new().write(true).open(path).unwrap().write_all(b"5").unwrap();
        self.memory()
    }

    /// Asserts that the peak memory use stayed within `bound` KiB of `before`.
    #[track_caller]
    pub(crate) fn assert_flat(&self, before: u64, bound: u64) {
        let peak = self.peak();
        assert!(peak < before + bound, "the memory went from {before} to {peak} KiB");
    }

    fn status(&self, name: &str) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix(name)).unwrap();
        line.trim().trim_end_matches(" kB").parse().unwrap()
    }

    /// Returns the number of open file descriptors, including sockets.
    pub(crate) fn files(&self) -> usize {
        fs::read_dir(format!("/proc/{}/fd", self.id())).unwrap().count()
    }

    /// Waits until no more than `most` file descriptors are open.
    #[track_caller]
    pub(crate) fn wait_for_files(&self, most: usize) {
        let start = Instant::now();
        while self.files() > most {
            assert!(start.elapsed() < WAIT_TIMEOUT, "{} files are open", self.files());
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

impl Deref for Target {
    type Target = Program;

    fn deref(&self) -> &Program {
        &self.program
    }
}

impl DerefMut for Target {
    fn deref_mut(&mut self) -> &mut Program {
        &mut self.program
    }
}

/// Returns a command that runs `program` with an optional open-file limit.
pub(crate) fn limited(files: Option<u64>, program: &str) -> Command {
    let Some(files) = files else { return Command::new(program) };
    let mut command = Command::new("sh");
    command.args(["-c", &format!("ulimit -n {files} && exec \"$0\" \"$@\""), program]);
    command
}

/// Returns the hard limit on open files.
pub(crate) fn most_files() -> u64 {
    let output = Command::new("sh").args(["-c", "ulimit -H -n"]).output().unwrap();
    String::from_utf8(output.stdout).unwrap().trim().parse().unwrap_or(u64::MAX)
}

/// Returns a curl command that prints the response body without buffering.
pub(crate) fn curl_command(arguments: &[&str], url: &str) -> Command {
    let mut curl = Command::new("curl");
    curl.args(["-q", "-s", "-N", "-m", "60", "--noproxy", "*"]).args(arguments).arg(url);
    curl.stdout(Stdio::piped());
    curl
}

/// Runs curl and returns its output.
pub(crate) fn curl_output(arguments: &[&str], url: &str) -> String {
    String::from_utf8(curl_command(arguments, url).output().unwrap().stdout).unwrap()
}

/// Runs curl and returns the status of the response.
pub(crate) fn curl(arguments: &[&str], url: &str) -> String {
    curl_output(&[&["-o", "/dev/null", "-w", "%{http_code}"], arguments].concat(), url)
}
