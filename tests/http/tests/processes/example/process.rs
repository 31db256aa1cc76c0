//! Builds the example once and runs it in an empty folder on a free port. It is killed on drop.

use std::ops::{Deref, DerefMut};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

pub(crate) use doudou_test_support::program::WAIT_TIMEOUT;
use doudou_test_support::program::{self, Program};

/// A running example process.
#[derive(Debug)]
pub(crate) struct Example {
    program: Program,
    /// Listen address, such as `127.0.0.1:40123`. Empty until the server has started.
    pub(crate) address: String,
}

impl Example {
    /// Starts the example with the management pages enabled and waits until it serves.
    pub(crate) fn start() -> Self {
        Self::start_with(&[])
    }

    /// Like [`start`](Self::start), with variables that extend or override the defaults.
    pub(crate) fn start_with(variables: &[(&str, &str)]) -> Self {
        Self::spawn(home(), variables).started()
    }

    /// Waits until the example serves.
    pub(crate) fn started(mut self) -> Self {
        self.address = self.wait_for_address().replace("localhost", "127.0.0.1");
        self
    }

    /// Starts the example in `home` without waiting. Its environment contains only the default
    /// variables and `variables`.
    pub(crate) fn spawn(home: PathBuf, variables: &[(&str, &str)]) -> Self {
        Self::spawn_as(Command::new(program(Part::Service)), Stdio::null(), home, variables)
    }

    /// Runs the example's client for `seconds` seconds, with only these variables.
    pub(crate) fn spawn_caller(seconds: u32, variables: &[(&str, &str)]) -> Self {
        let mut command = Command::new(program(Part::Caller));
        command.arg(seconds.to_string());
        Self::spawn_as(command, Stdio::null(), home(), variables)
    }

    /// Starts the example with socket activation, without waiting.
    #[cfg(unix)]
    pub(crate) fn spawn_on(socket: std::net::TcpListener, variables: &[(&str, &str)]) -> Self {
        // `exec` keeps the process id, so `$$` is the program's id.
        let script = "exec 3<&0 </dev/null; LISTEN_FDS=1 LISTEN_PID=$$ exec \"$0\"";
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", script]).arg(program(Part::Service));
        let socket = std::os::fd::OwnedFd::from(socket);
        Self::spawn_as(shell, Stdio::from(socket), home(), variables)
    }

    fn spawn_as(
        mut command: Command,
        stdin: Stdio,
        home: PathBuf,
        variables: &[(&str, &str)],
    ) -> Self {
        let usual = [("GDD_HOST", "127.0.0.1"), ("GDD_PORT", ""), ("GDD_MANAGE_ENABLE", "true")];
        let variables = usual.into_iter().chain(variables.iter().copied());
        let program = program::start(command.stdin(stdin), home, variables);
        Self { program, address: String::new() }
    }

    /// Returns the URL for a path.
    pub(crate) fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.address)
    }
}

impl Deref for Example {
    type Target = Program;

    fn deref(&self) -> &Program {
        &self.program
    }
}

impl DerefMut for Example {
    fn deref_mut(&mut self) -> &mut Program {
        &mut self.program
    }
}

/// A new folder for an example.
pub(crate) fn home() -> PathBuf {
    program::home(env!("CARGO_TARGET_TMPDIR"), "example")
}

/// A program of the example's package.
#[derive(Clone, Copy)]
enum Part {
    Service,
    /// The client that discovers the service through the cluster.
    Caller,
}

fn program(part: Part) -> &'static Path {
    static PROGRAMS: [OnceLock<PathBuf>; 2] = [const { OnceLock::new() }; 2];
    let file = match part {
        Part::Service => "example-svc",
        Part::Caller => "examples/caller",
    };
    let find = || doudou_test_support::cargo::program("example-svc", file);
    PROGRAMS[part as usize].get_or_init(find)
}
