//! Process control on Windows, where the runtime inherits no socket. See `unix.rs` for the API.

use std::fs::{self, File, TryLockError};
use std::io;
use std::net::{Ipv6Addr, SocketAddr, TcpListener, TcpStream};
use std::os::windows::io::AsRawHandle;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::thread::sleep;
use std::time::{Duration, Instant};

use tokio::signal::windows;
use win32job::{ExtendedLimitInfo, Job, JobError};

pub(super) const SHARES_SOCKET: bool = false;

pub(super) const SHARES_CTRL_C: bool = true;

/// Time for which the file of an ended program may stay locked, for example by a virus scanner.
const UNLOCK_TIMEOUT: Duration = Duration::from_secs(5);

const UNLOCK_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Without a limit, Windows would try a closed port again for two seconds.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(50);

/// An event of the console at which a service stops gracefully. If it ended this program at once,
/// the job would kill the services.
pub(super) enum Signal {
    Interrupt(windows::CtrlC),
    Break(windows::CtrlBreak),
    Close(windows::CtrlClose),
}

impl Signal {
    pub(super) async fn recv(&mut self) -> Option<()> {
        match self {
            Self::Interrupt(signal) => signal.recv().await,
            Self::Break(signal) => signal.recv().await,
            Self::Close(signal) => signal.recv().await,
        }
    }
}

pub(super) fn stop_signals() -> io::Result<Vec<Signal>> {
    Ok(vec![
        Signal::Interrupt(windows::ctrl_c()?),
        Signal::Break(windows::ctrl_break()?),
        Signal::Close(windows::ctrl_close()?),
    ])
}

pub(super) struct Group {
    pub(super) child: Child,
    /// Windows kills the job's processes when this handle closes, also if this program is killed.
    _job: Option<Job>,
}

impl Group {
    pub(super) fn spawn(command: &mut Command) -> io::Result<Self> {
        let child = command.spawn()?;
        // This fails if the child has ended already, or if an outer job forbids it.
        let job = job_of(&child).ok();
        Ok(Self { child, _job: job })
    }

    /// Kills the child. Sending Ctrl-Break to it alone would need `unsafe`, and a process group of
    /// its own, which the console's Ctrl-C doesn't reach.
    pub(super) fn terminate(&mut self) {
        let _ = self.child.kill();
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.terminate();
        let _ = self.child.wait();
    }
}

fn job_of(child: &Child) -> Result<Job, JobError> {
    let job = Job::create_with_limit_info(ExtendedLimitInfo::new().limit_kill_on_job_close())?;
    job.assign_process(child.as_raw_handle() as isize)?;
    Ok(job)
}

/// A folder that is the same for all builds of a service, because Windows Firewall asks about each
/// new path of a program that listens.
pub(super) struct Home {
    folder: PathBuf,
    /// Keeps other replicas, and those of another `doudou run`, out of the folder.
    _lock: File,
}

impl Home {
    /// Takes the folder with the replica's number, or the next one that no other service has.
    pub(super) fn claim(target: &Path, binary: &str, replica: u8) -> io::Result<Self> {
        let mut number = u32::from(replica);
        loop {
            let folder = target.join("doudou-run").join(format!("{binary}-{number}"));
            fs::create_dir_all(&folder)?;
            let lock = File::create(folder.join("lock"))?;
            match lock.try_lock() {
                Err(TryLockError::WouldBlock) => number += 1,
                // Some network drives have no locks.
                Ok(()) | Err(TryLockError::Error(_)) => return Ok(Self { folder, _lock: lock }),
            }
        }
    }

    /// Copies a program into the folder. The previous process must have ended.
    pub(super) fn install(&self, program: &Path) -> io::Result<PathBuf> {
        let path = self.folder.join(program.file_name().unwrap_or_default());
        let began = Instant::now();
        while let Err(error) = fs::copy(program, &path) {
            if began.elapsed() > UNLOCK_TIMEOUT {
                return Err(error);
            }
            sleep(UNLOCK_POLL_INTERVAL);
        }
        Ok(path)
    }
}

/// An address that was free. Each process binds it itself.
pub(super) struct Socket(Option<SocketAddr>);

impl Socket {
    pub(super) fn new(listener: TcpListener) -> Self {
        Self(listener.local_addr().ok())
    }

    pub(super) fn pass_to(&self, _: &mut Command) -> io::Result<Readiness> {
        let mut address = self.0.ok_or(io::ErrorKind::AddrNotAvailable)?;
        match &mut address {
            SocketAddr::V4(v4) if v4.ip().is_unspecified() => v4.set_ip([127, 0, 0, 1].into()),
            SocketAddr::V6(v6) if v6.ip().is_unspecified() => v6.set_ip(Ipv6Addr::LOCALHOST),
            _ => {}
        }
        Ok(Readiness(address))
    }
}

pub(super) struct Readiness(SocketAddr);

impl Readiness {
    pub(super) fn is_ready(&self) -> bool {
        TcpStream::connect_timeout(&self.0, CONNECT_TIMEOUT).is_ok()
    }
}
