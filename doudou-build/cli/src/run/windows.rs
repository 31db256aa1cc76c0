//! Process control on Windows, where the runtime inherits no socket. See `unix.rs` for the API.

use std::io;
use std::net::{Ipv6Addr, SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command};

use tokio::signal::windows::{CtrlC, ctrl_c};

pub(super) const SHARES_SOCKET: bool = false;

pub(super) fn stop_signals() -> io::Result<Vec<CtrlC>> {
    Ok(vec![ctrl_c()?])
}

pub(super) struct Group {
    pub(super) child: Child,
}

impl Group {
    pub(super) fn spawn(command: &mut Command) -> io::Result<Self> {
        Ok(Self { child: command.spawn()? })
    }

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
        TcpStream::connect(self.0).is_ok()
    }
}
