//! Several sockets from a service manager, and its abstract notification socket.

use std::net::TcpListener;
use std::os::fd::OwnedFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::process::Command;

use doudou_test_support::program::uninterrupted;

use crate::faults::process::{MODES, PROGRAM, Target, WAIT_TIMEOUT, curl};

/// Kills the process when dropped.
struct Activated(std::process::Child);

impl Drop for Activated {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn all_passed_sockets_are_served_and_the_management_is_found_by_name_or_port() {
    // The names, `GDD_MANAGE_PORT`, and the index of the management socket.
    let cases = [
        ("a:a:a", "", None),
        ("manage:a:b", "", Some(0)),
        ("a:b:management", "1", Some(2)),
        ("a:b:c", "first", Some(0)),
        ("", "1", Some(1)),
    ];
    for ((names, port, manage), mode) in cases.into_iter().zip(MODES.into_iter().cycle()) {
        let listeners = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let addresses = listeners.each_ref().map(|listener| listener.local_addr().unwrap());
        let port = port.replace("first", &addresses[0].port().to_string());
        let [first, second, third] = listeners.map(OwnedFd::from);
        let script = "exec 3<&0 4<&1 5<&2 </dev/null >/dev/null 2>&1; LISTEN_PID=$$ exec \"$0\"";
        let mut command = Command::new("/bin/sh");
        command.args(["-c", script, PROGRAM]).stdin(first).stdout(second).stderr(third).env_clear();
        command.envs([("LISTEN_FDS", "3"), ("LISTEN_FDNAMES", names), ("MODE", mode)]);
        command.envs([("GDD_HOST", "127.0.0.1"), ("GDD_MANAGE_ENABLE", "on")]);
        command.envs((!port.is_empty()).then_some(("GDD_MANAGE_PORT", &port)));
        let _server = Activated(command.spawn().unwrap());
        drop(command);
        for (index, address) in addresses.iter().enumerate() {
            let statuses = ["ping", "go-doudou/routes"]
                .map(|path| curl(&[], &format!("http://{address}/{path}")));
            let expected = match manage {
                None => ["200", "200"],
                Some(manage) if manage == index => ["404", "200"],
                Some(_) => ["200", "404"],
            };
            assert_eq!(statuses, expected, "socket {index} of `{names}`");
        }
    }
}

#[test]
fn readiness_is_reported_to_an_abstract_socket() {
    let name = format!("doudou-test-{}", std::process::id());
    let manager = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name).unwrap()).unwrap();
    manager.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    let _target = Target::start(&[("NOTIFY_SOCKET", &format!("@{name}"))]);
    let mut message = [0; 8];
    uninterrupted(|| manager.recv(&mut message)).unwrap();
    assert_eq!(&message, b"READY=1\n");
}
