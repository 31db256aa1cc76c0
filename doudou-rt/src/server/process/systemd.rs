//! systemd notifications and socket activation.
//!
//! See `sd_notify(3)` and `sd_listen_fds(3)` of systemd. Without its variables nothing happens.

use std::ffi::OsStr;
use std::net::TcpListener;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::{Mutex, PoisonError};
use std::{env, io};

use listenfd::ListenFd;

use crate::Config;
use crate::server::ServeError;
use crate::server::handle::{Handle, Stage};
use crate::server::listen::Inherited;

/// The values of `FileDescriptorName=` that select the management port.
const MANAGE_NAMES: [&str; 2] = ["manage", "management"];

/// Notifies systemd of readiness and shutdown. Never returns.
pub(crate) async fn report(handle: &Handle) -> Result<(), ServeError> {
    handle.reached(Stage::Serving).await;
    if handle.is_ready() {
        let address = handle.local_addr().map_or_default(|address| address.to_string());
        notify(&format!("READY=1\nSTATUS=serving on {address}\n"));
    }
    handle.reached(Stage::Leaving).await;
    notify("STOPPING=1\nSTATUS=finishing open requests\n");
    std::future::pending().await
}

fn notify(message: &str) {
    let Some(name) = env::var_os("NOTIFY_SOCKET").filter(|name| !name.is_empty()) else { return };
    let send = |address| UnixDatagram::unbound()?.send_to_addr(message.as_bytes(), &address);
    if let Err(error) = notify_address(&name).and_then(send) {
        tracing::warn!("couldn't notify systemd through NOTIFY_SOCKET: {error}");
    }
}

/// Parses a path, or the name of an abstract socket after `@`.
fn notify_address(name: &OsStr) -> io::Result<SocketAddr> {
    #[cfg(target_os = "linux")]
    if let Some(name) = name.as_encoded_bytes().strip_prefix(b"@") {
        use std::os::linux::net::SocketAddrExt;
        return SocketAddr::from_abstract_name(name);
    }
    SocketAddr::from_pathname(name)
}

/// Takes the service and management sockets passed by systemd. Only the first server of a process
/// gets them.
pub(crate) fn sockets(config: &Config) -> Result<Inherited, ServeError> {
    /// Serializes access, because `ListenFd` modifies the environment.
    static TAKING: Mutex<()> = Mutex::new(());
    let _taking = TAKING.lock().unwrap_or_else(PoisonError::into_inner);

    let mut descriptors = ListenFd::from_env();
    let name_list = env::var("LISTEN_FDNAMES").unwrap_or_default();
    let mut names = name_list.split(':');
    let mut passed = Vec::new();
    for index in 0..descriptors.len() {
        let name = names.next().unwrap_or_default();
        let listener = descriptors.take_tcp_listener(index).map_err(ServeError::Inherited)?;
        let Some(listener) = listener else { continue };
        let port = listener.local_addr().map_err(ServeError::Inherited)?.port();
        passed.push(PassedSocket { listener, name, port });
    }
    Ok(split_by_purpose(passed, config))
}

/// A listener that systemd has passed.
struct PassedSocket<'a> {
    listener: TcpListener,
    /// Its `FileDescriptorName=`, or empty if systemd gives no name.
    name: &'a str,
    port: u16,
}

impl PassedSocket<'_> {
    fn has_manage_name(&self) -> bool {
        MANAGE_NAMES.iter().any(|name| name.eq_ignore_ascii_case(self.name))
    }
}

/// Separates the management's sockets from the service's. Names decide if any socket has one of
/// [`MANAGE_NAMES`], and otherwise ports do.
fn split_by_purpose(sockets: Vec<PassedSocket<'_>>, config: &Config) -> Inherited {
    let is_by_name = sockets.iter().any(PassedSocket::has_manage_name);
    let manage_port = manage_port(&sockets, config);

    let mut inherited = Inherited::default();
    for socket in sockets {
        let is_manage =
            if is_by_name { socket.has_manage_name() } else { Some(socket.port) == manage_port };
        if is_manage {
            inherited.manage.push(socket.listener);
        } else {
            inherited.service.push(socket.listener);
        }
    }
    inherited
}

/// Returns the port of the sockets that are for the management, if it has a separate port. That is
/// `GDD_MANAGE_PORT`, or the port of a unit's second socket if no socket has that one.
fn manage_port(sockets: &[PassedSocket<'_>], config: &Config) -> Option<u16> {
    if !config.manage_enable {
        return None;
    }
    let configured = config.manage_port?;
    if sockets.iter().any(|socket| socket.port == configured) {
        return Some(configured);
    }
    // Sockets with one name come from one unit, so their order is defined.
    if let [first, second, ..] = sockets
        && first.name == second.name
        && first.port != second.port
    {
        return Some(second.port);
    }
    Some(configured)
}
