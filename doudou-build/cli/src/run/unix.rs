//! Process control on Unix: process groups, and systemd's protocols for sockets and readiness.

use std::io;
use std::net::TcpListener;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use tempfile::TempDir;
use tokio::signal::unix::{self, SignalKind};

/// Whether the old and the new process can accept connections from one socket.
pub(super) const SHARES_SOCKET: bool = true;

/// Whether the terminal sends its Ctrl-C to the services too.
pub(super) const SHARES_CTRL_C: bool = false;

pub(super) fn stop_signals() -> io::Result<Vec<unix::Signal>> {
    let mut kinds = vec![SignalKind::interrupt(), SignalKind::terminate()];
    if !ignores_hangup() {
        kinds.push(SignalKind::hangup());
    }
    kinds.into_iter().map(unix::signal).collect()
}

/// Whether SIGHUP is ignored, as under `nohup`. Reading that directly needs `unsafe`. But a child
/// inherits the setting, so a shell that sends SIGHUP to itself survives only if it is ignored.
fn ignores_hangup() -> bool {
    let status =
        Command::new("/bin/sh").args(["-c", "kill -s HUP $$"]).stdin(Stdio::null()).status();
    status.is_ok_and(|status| status.success())
}

/// A child in its own process group, which is killed when this value is dropped.
///
/// In the terminal's group the child would get Ctrl-C twice, and the second signal aborts requests.
pub(super) struct Group {
    pub(super) child: Child,
    /// A shell that stops the group if this program is killed: its standard input closes then.
    guard: Option<Child>,
}

impl Group {
    pub(super) fn spawn(command: &mut Command) -> io::Result<Self> {
        let child = command.process_group(0).spawn()?;
        let guard = Command::new("/bin/sh")
            .args(["-c", "read _; kill -s TERM -- -$0", &child.id().to_string()])
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
        Ok(Self { child, guard: guard.ok() })
    }

    /// Asks the child to stop gracefully.
    pub(super) fn terminate(&mut self) {
        let _ = kill_process(Pid::from_child(&self.child), Signal::TERM);
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        let _ = kill_process_group(Pid::from_child(&self.child), Signal::KILL);
        for process in self.guard.iter_mut().chain([&mut self.child]) {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

/// The place from which a service's programs run. On Unix, each runs where it is.
pub(super) struct Home;

impl Home {
    pub(super) fn claim(_target: &Path, _binary: &str, _replica: u8) -> io::Result<Self> {
        Ok(Self)
    }

    /// Returns the path at which to start a program.
    pub(super) fn install(&self, program: &Path) -> io::Result<PathBuf> {
        Ok(program.to_owned())
    }
}

/// A listening socket that outlives the processes of a service.
pub(super) struct Socket(TcpListener);

impl Socket {
    pub(super) fn new(listener: TcpListener) -> Self {
        Self(listener)
    }

    /// Passes the socket as standard input, because any other descriptor would need `unsafe`.
    pub(super) fn pass_to(&self, command: &mut Command) -> io::Result<Readiness> {
        // A socket's path is limited to about 100 bytes, and TMPDIR may be longer.
        let folder = tempfile::tempdir_in("/tmp").or_else(|_| tempfile::tempdir())?;
        let path = folder.path().join("notify");
        let socket = UnixDatagram::bind(&path)?;
        socket.set_nonblocking(true)?;
        command.stdin(OwnedFd::from(self.0.try_clone()?)).env("NOTIFY_SOCKET", path);
        command.envs([("LISTEN_FDS", "1"), ("LISTEN_FDS_FIRST_FD", "0")]).env_remove("LISTEN_PID");
        Ok(Readiness { socket, _folder: folder })
    }
}

/// Receives the `READY=1` message of a process.
pub(super) struct Readiness {
    socket: UnixDatagram,
    _folder: TempDir,
}

impl Readiness {
    pub(super) fn is_ready(&self) -> bool {
        let mut message = [0; 512];
        let length = self.socket.recv(&mut message).unwrap_or(0);
        message[..length].split(|byte| *byte == b'\n').any(|line| line == b"READY=1")
    }
}
