//! systemd notifications and socket activation.
//!
//! See `sd_notify(3)` and `sd_listen_fds(3)` of systemd. Without its variables nothing happens.

use std::ffi::OsStr;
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
        let address = handle.local_addr().map(|address| address.to_string()).unwrap_or_default();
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
        tracing::warn!(target: "doudou_rt::server::systemd", "couldn't notify systemd through NOTIFY_SOCKET: {error}");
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
    let mut given = ListenFd::from_env();
    let names = env::var("LISTEN_FDNAMES").unwrap_or_default();
    let mut listeners = Vec::new();
    let mut labels = Vec::new();
    for (index, name) in (0..given.len()).zip(names.split(':').chain(std::iter::repeat(""))) {
        if let Some(listener) = given.take_tcp_listener(index).map_err(ServeError::Inherited)? {
            labels.push((name, listener.local_addr().map_err(ServeError::Inherited)?.port()));
            listeners.push(listener);
        }
    }
    let mut inherited = Inherited::default();
    for (listener, is_manage) in listeners.into_iter().zip(select_manage(&labels, config)) {
        let list = if is_manage { &mut inherited.manage } else { &mut inherited.service };
        list.push(listener);
    }
    Ok(inherited)
}

/// Returns for each socket, given by name and port, whether it is for the management pages.
fn select_manage(sockets: &[(&str, u16)], config: &Config) -> Vec<bool> {
    let is_named = |(name, _): &(&str, u16)| {
        MANAGE_NAMES.iter().any(|manage_name| manage_name.eq_ignore_ascii_case(name))
    };
    if sockets.iter().any(is_named) {
        return sockets.iter().map(is_named).collect();
    }
    let port = config.manage_port.filter(|_| config.manage_enable).map(|port| match sockets {
        _ if sockets.iter().any(|socket| socket.1 == port) => port,
        // Sockets with one name come from one unit, so their order is defined.
        [first, second, ..] if first.0 == second.0 && first.1 != second.1 => second.1,
        _ => port,
    });
    sockets.iter().map(|socket| Some(socket.1) == port).collect()
}
