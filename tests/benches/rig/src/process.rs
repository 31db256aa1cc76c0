//! Builds and runs the benchmark programs, and holds their shared setup.

use std::ffi::OsStr;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{env, fs, io};

use tokio::runtime::Runtime;

use crate::{Error, cpu, load};

/// Number of worker threads per server. One worker leaves a core for the client on a small machine.
pub const WORKERS: usize = 1;

/// Startup timeout, long enough for a server under Valgrind.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(120);

/// Parses the first command-line argument as an address.
///
/// # Errors
/// Fails if the argument is missing or invalid.
pub fn address() -> Result<SocketAddr, Error> {
    let argument = env::args().nth(1).ok_or("the argument is missing: an address to listen on")?;
    Ok(argument.parse()?)
}

/// The runtime of a server.
///
/// # Errors
/// Fails if the OS cannot provide the runtime's resources.
pub fn runtime() -> io::Result<Runtime> {
    tokio::runtime::Builder::new_multi_thread().worker_threads(WORKERS).enable_all().build()
}

/// Runs a server as a task of a new [`runtime`]. Accepting on the main thread would wake the worker
/// for each connection, which doudou avoids too.
///
/// # Errors
/// Fails if the runtime cannot be created, or if the server fails or panics.
pub fn run_on_worker<E: Into<Error> + Send + 'static>(
    server: impl Future<Output = Result<(), E>> + Send + 'static,
) -> Result<(), Error> {
    let runtime = runtime()?;
    runtime.block_on(runtime.spawn(server))?.map_err(Into::into)
}

/// Returns a local address with a free port.
///
/// # Errors
/// Fails if no port can be bound.
pub fn free_address() -> io::Result<SocketAddr> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()
}

/// Builds benchmark programs with a cargo profile and returns their folder.
///
/// # Errors
/// Fails if the programs do not compile.
pub fn build(programs: &[&str], profile: &str) -> Result<PathBuf, Error> {
    let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).join("Cargo.toml");
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["build", "--profile", profile, "--manifest-path"]).arg(manifest);
    cargo.args(programs.iter().flat_map(|program| ["--bin", program]));
    if !cargo.status()?.success() {
        return Err("the programs of the rig can't be built".into());
    }
    // The `dev` profile uses the folder `debug`.
    let folder = if profile == "dev" { "debug" } else { profile };
    Ok(doudou_test_support::target().join(folder))
}

/// A server program.
#[derive(Debug, Clone)]
pub struct Program {
    /// Name used in result tables.
    pub name: String,
    /// Path of the executable.
    pub path: PathBuf,
    /// Arguments that follow the listen address.
    pub arguments: Vec<String>,
    /// Wrapper command, such as `taskset`. May be empty.
    pub under: &'static [&'static str],
}

/// A server process that is killed when dropped.
#[derive(Debug)]
pub struct Server {
    process: Child,
    address: SocketAddr,
}

impl Server {
    /// Starts a server and waits until it responds. `under` is an additional wrapper command, and
    /// `environment` holds additional variables.
    ///
    /// # Errors
    /// Fails if the server does not start.
    pub fn start(
        program: &Program,
        under: &[&OsStr],
        environment: &[(&str, &str)],
    ) -> Result<Self, Error> {
        let address = free_address()?;
        let outer = program.under.iter().map(OsStr::new);
        let mut words = outer.chain(under.iter().copied()).chain([program.path.as_os_str()]);
        let mut command = Command::new(words.next().unwrap_or_default());
        command.args(words).arg(address.to_string()).args(&program.arguments);
        // The caller's log settings must not affect the measurement.
        command.env_remove("RUST_LOG").envs(environment.iter().copied());
        let process = command.stdin(Stdio::null()).stdout(Stdio::null()).spawn()?;
        let server = Self { process, address };
        load::wait_for(address, STARTUP_TIMEOUT)?;
        Ok(server)
    }

    /// Returns the listen address.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the process id.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.process.id()
    }

    /// Returns a size from `/proc/PID/status` in bytes, such as `VmRSS`, if the OS reports it.
    #[must_use]
    pub fn memory(&self, field: &str) -> Option<u64> {
        status(format!("/proc/{}", self.id()).as_ref(), field).map(|kibibytes| kibibytes * 1024)
    }

    /// Returns how often the live threads have waited, if the OS reports it.
    #[must_use]
    pub fn context_switches(&self) -> Option<u64> {
        let threads = fs::read_dir(format!("/proc/{}/task", self.id())).ok()?;
        threads.map(|thread| status(&thread.ok()?.path(), "voluntary_ctxt_switches")).sum()
    }

    /// Returns the CPU time, if the OS reports it.
    #[must_use]
    pub fn cpu_time(&self) -> Option<Duration> {
        cpu::of_process(self.id())
    }
}

/// Reads a number from the `status` file of a process or thread.
fn status(folder: &Path, field: &str) -> Option<u64> {
    let status = fs::read_to_string(folder.join("status")).ok()?;
    let value = status.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'))?;
    value.split_whitespace().next()?.parse().ok()
}

impl Drop for Server {
    fn drop(&mut self) {
        // The server has no state to save. An error means that it has already exited.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
