//! A service under `doudou run`, and the change-over from one process to the next.
//!
//! The command owns the listening socket, and passes it to each process as systemd does. The old
//! process stops once the new one is ready, so no connection is refused.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::rc::Rc;
use std::time::Duration;

use doudou_rt::Config;
use doudou_rt::config::Mode;
use doudou_text::dotenv::is_development;
use tempfile::TempDir;

use super::cluster::Cluster;
use super::platform::{Home, SHARES_SOCKET, Socket};
use super::process::{self, Process};
use super::stamp::{Stamp, stamp};
use crate::arguments::Run;
use crate::keys::{OWN_KEY, PUBLIC_KEYS, Rings};
use crate::outcome::{Context, Result, failure};
use crate::project::Package;
use crate::{files, output, port};

/// Time that a stopping process gets in addition to its own timeouts.
const STOP_TIMEOUT_MARGIN: Duration = Duration::from_secs(5);

pub(super) struct Service<'a> {
    pub(super) package: &'a Package,
    pub(super) binary: &'a str,
    /// The number of this replica, from 1.
    pub(super) replica: u8,
    /// The package's name, with the number of a further replica.
    name: String,
    /// Whether the service needs a new process.
    pub(super) outdated: bool,
    arguments: &'a Run,
    log_prefix: Option<String>,
    /// The settings of the last successful start.
    config: Config,
    listener: Listener,
    home: Home,
    /// The last successful build.
    program: Option<Rc<Program>>,
    running: Option<Running>,
    starts: u32,
}

/// The process that serves requests.
struct Running {
    process: Process,
    /// Keeps the copy of its executable from being deleted.
    _program: Rc<Program>,
}

/// One of the processes to run for a package.
struct Replica {
    package_index: usize,
    /// The number among the package's replicas, from 1.
    number: u8,
    name: String,
}

/// A process that is not ready yet, with everything that replaces the service's state once it is.
pub(super) struct Start {
    pub(super) process: Process,
    program: Rc<Program>,
    config: Config,
    /// The socket at a new address.
    moved: Option<Listener>,
    /// The URL of the process that is replaced.
    announced: Option<String>,
}

struct Listener {
    socket: Socket,
    port: u16,
}

/// A private copy of an executable. It can be restarted after a later build has failed.
struct Program {
    path: PathBuf,
    stamp: Option<Stamp>,
    _folder: TempDir,
}

impl Listener {
    /// Listens where the program would: a debug build in development takes loopback.
    fn bind(config: &Config, port: u16, arguments: &Run) -> Result<Self> {
        let is_development = config.env.is_empty() || is_development(&config.env);
        let is_local_only = config.host.is_empty() && !arguments.release && is_development;
        let listener = port::listen(if is_local_only { "127.0.0.1" } else { &config.host }, port)?;
        let port = listener.local_addr().context("can't read the port")?.port();
        Ok(Self { socket: Socket::new(listener), port })
    }
}

/// Lists the processes to run. The further replicas come last, so that they don't change the ports
/// of the others.
fn replicas(packages: &[&Package], arguments: &Run) -> Result<Vec<Replica>> {
    let names: Vec<_> = packages.iter().map(|package| package.name.clone()).collect();
    let mut replicas = Vec::new();
    for (package_index, name) in names.iter().enumerate() {
        replicas.push(Replica { package_index, number: 1, name: name.clone() });
    }

    // If `--replicas` names a service twice, the last number counts.
    let counts: BTreeMap<_, _> = arguments.front.replicas.iter().cloned().collect();
    for (name, count) in counts {
        let Some(package_index) = names.iter().position(|known| *known == name) else {
            return Err(failure!("--replicas: there is no service `{name}`")
                .help(format!("choose one of: {}", names.join(", "))));
        };
        for number in 2..=count.get() {
            replicas.push(Replica { package_index, number, name: format!("{name}#{number}") });
        }
    }
    Ok(replicas)
}

impl<'a> Service<'a> {
    /// Binds the ports before the first build, so that early requests wait instead of failing.
    /// A service whose port is taken by an earlier one gets the next port that none has asked for.
    pub(super) fn bind_all(
        packages: &[&'a Package],
        arguments: &'a Run,
        target: &Path,
    ) -> Result<Vec<Self>> {
        let configs =
            packages.iter().map(|package| package.settings()).collect::<Result<Vec<_>>>()?;
        let wanted = |config: &Config| arguments.port.unwrap_or(config.port);
        let mut reserved: BTreeSet<u16> = configs.iter().map(wanted).collect();
        let replicas = replicas(packages, arguments)?;
        let width = replicas.iter().map(|replica| replica.name.len()).max().unwrap_or(0);
        let mut services: Vec<Self> = Vec::new();
        for Replica { package_index, number: replica, name } in replicas {
            let package = packages[package_index];
            let config = configs[package_index].clone();
            let binary = package.binary(arguments.bin.as_deref())?;
            if replica == 1
                && let Some(other) = services.iter().find(|other| other.binary == binary)
            {
                return Err(failure!(
                    "{} and {} both build `{binary}`",
                    other.name(),
                    package.name
                )
                .help("rename one binary: cargo writes both to the same file"));
            }
            let mut port = wanted(&config);
            if services.iter().any(|other| other.listener.port == port) {
                port = (port..=u16::MAX).find(|next| reserved.insert(*next)).unwrap_or(0);
            }
            let home = Home::claim(target, binary, replica)
                .context(format_args!("can't create a folder in {}", files::shown(target)))?;
            services.push(Self {
                package,
                binary,
                outdated: true,
                arguments,
                log_prefix: if arguments.all { Some(format!("{name:width$}")) } else { None },
                replica,
                name,
                listener: Listener::bind(&config, port, arguments)?,
                config,
                home,
                program: None,
                running: None,
                starts: 0,
            });
        }
        Ok(services)
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// Returns `host:port`, for connections from this machine.
    pub(super) fn address(&self) -> String {
        let host = port::specific_host(&self.config.host);
        format!("{}:{}", host.as_deref().unwrap_or("127.0.0.1"), self.listener.port)
    }

    pub(super) fn host(&self) -> &str {
        &self.config.host
    }

    pub(super) fn is_built(&self) -> bool {
        self.program.is_some()
    }

    pub(super) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    pub(super) fn take_process(&mut self) -> Option<Process> {
        self.running.take().map(|running| running.process)
    }

    /// Returns the exit status, once, if the process has ended by itself.
    pub(super) fn exited(&mut self) -> Option<ExitStatus> {
        let status = self.running.as_mut()?.process.exited()?;
        self.running = None;
        self.outdated = true;
        Some(status)
    }

    /// Stores a private copy of a built executable and marks the service as outdated, unless the
    /// executable is unchanged.
    pub(super) fn set_executable(&mut self, executable: &Path, target: &Path) -> Result<()> {
        let stamp = stamp(executable);
        if self.program.as_ref().is_some_and(|program| program.stamp == stamp) {
            return Ok(());
        }
        let folder = files::temporary_in(target)?;
        let path = folder.path().join(executable.file_name().unwrap_or_default());
        // A link would change if a linker rewrote the file in place. Microsoft's is untested.
        if cfg!(windows) || fs::hard_link(executable, &path).is_err() {
            fs::copy(executable, &path).context(format!("can't copy {}", executable.display()))?;
        }
        self.program = Some(Rc::new(Program { path, stamp, _folder: folder }));
        self.outdated = true;
        Ok(())
    }

    /// Starts a new process. The old one keeps answering until [`finish`](Self::finish).
    pub(super) fn start(&mut self, cluster: Option<&Cluster>, rings: &Rings) -> Result<Start> {
        let name = &self.name.clone();
        let program = self.program.clone().ok_or_else(|| failure!("{name} is not built"))?;
        let mut config = self.package.settings()?;
        config.manage_enable |= cluster.is_some();
        // A port of the settings belongs to the first replica.
        if self.replica > 1 {
            config.port = self.listener.port;
            if config.manage_port.is_some() {
                config.manage_port = Some(0);
            }
        }
        let announced = if self.is_running() { Some(self.url(self.listener.port)) } else { None };
        let moved = self.rebind(&config)?;

        // Two processes can share only the service's port, so with any other fixed port the old one
        // must stop first. Connections wait during the gap.
        let fixed_gossip = cluster.is_none() && config.mode == Mode::Micro && config.mem_port != 0;
        let fixed_pages = config.manage_enable && config.manage_port.is_some_and(|port| port != 0);
        if fixed_gossip || fixed_pages || !SHARES_SOCKET {
            self.stop();
        }

        self.starts += 1;
        let listener = moved.as_ref().unwrap_or(&self.listener);
        let path = self.home.install(&program.path).context(format_args!("can't copy {name}"))?;
        let mut command = self.command(&path, listener.port, &config);
        let read = |name: &str| doudou_rt::config::try_var(name).ok().flatten();
        let (own_key, public_keys) =
            self.package.in_folder(|| (read(OWN_KEY), read(PUBLIC_KEYS)))?;
        if own_key.is_none() {
            command.envs(rings.variables(&self.package.name, public_keys.as_deref())?);
        }
        if let Some(cluster) = cluster {
            cluster.configure(name, &mut command);
        }
        let grace = config
            .grace_timeout
            .saturating_add(config.mem_drain)
            .saturating_add(STOP_TIMEOUT_MARGIN);
        let process = Process::spawn(command, &listener.socket, grace, self.log_prefix.clone())
            .context(format_args!("can't start {name}"))?;
        Ok(Start { process, program, config, moved, announced })
    }

    /// Replaces the old process with one that is ready.
    pub(super) fn finish(&mut self, start: Start) {
        let Start { process, program, config, moved, announced } = start;
        self.stop();
        self.running = Some(Running { process, _program: program });
        self.config = config;
        self.outdated = false;
        if let Some(listener) = moved {
            self.listener = listener;
        }
        let url = self.url(self.listener.port);
        if announced.as_ref() != Some(&url) {
            output::status(format!("{} answers at {url}", self.name()));
        }
    }

    fn stop(&mut self) {
        if let Some(running) = self.running.take() {
            process::stop(vec![running.process]);
        }
    }

    /// Binds a new socket if the settings name another address.
    fn rebind(&self, config: &Config) -> Result<Option<Listener>> {
        let same_port = [self.config.port, self.listener.port].contains(&config.port);
        if !same_port && self.arguments.port.is_none() {
            return Listener::bind(config, config.port, self.arguments).map(Some);
        }
        if config.host != self.config.host {
            return Err(failure!("GDD_HOST can't change while the port is open")
                .help("stop `doudou run` and start it again"));
        }
        Ok(None)
    }

    /// Builds the command that starts the service. Values from `.env` are not passed as variables,
    /// because they would hide later edits. The service reads the file itself.
    fn command(&self, program: &Path, port: u16, config: &Config) -> Command {
        let mut command = Command::new(program);
        command.args(&self.arguments.arguments).current_dir(self.package.folder());
        // With a delay, the old code would keep answering some requests.
        command.env("GDD_SHUTDOWN_DELAY", "0s").env("GDD_PORT", port.to_string());
        if self.replica > 1 && config.manage_port.is_some() {
            command.env("GDD_MANAGE_PORT", "0");
        }
        if self.starts > 1 || self.arguments.all {
            command.env("GDD_BANNER", "off");
        }
        // A node can't join while the old process holds its name.
        let is_node = config.mode == Mode::Micro;
        if self.arguments.all || (is_node && config.mem_name.is_empty()) {
            let name = format!("{:.45}-{port}-{}", self.package.name, self.starts);
            // Another machine may run the same service on the same port.
            command.env("GDD_MEM_NAME", name).env("GDD_MEM_ON_CONFLICT", "suffix");
        } else if is_node && self.starts > 1 {
            command.env("GDD_MEM_NAME", format!("{:.56}-{}", config.mem_name, self.starts));
        }
        command
    }

    fn url(&self, port: u16) -> String {
        let scheme = if self.config.tls_cert.as_os_str().is_empty() { "http" } else { "https" };
        let host = port::specific_host(&self.config.host).unwrap_or_else(|| "localhost".to_owned());
        format!("{scheme}://{host}:{port}{}", self.config.route_root_path)
    }

    /// Returns the URL of the management pages, if they are served on a known port.
    pub(super) fn pages(&self) -> Option<String> {
        let port = self.config.manage_port.unwrap_or(self.listener.port);
        if !self.is_running() || !self.config.manage_enable || port == 0 {
            return None;
        }
        Some(format!("{}/go-doudou", self.url(port)))
    }
}
