//! Binds the gossip port.
//!
//! A node without a configured port only borrows the default seed port. It moves to a free port
//! when a node on the same machine is configured with that one, so they may start in any order.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use super::{NodeConfig, Sockets};
use crate::Seed;

/// The datagram that asks for the port. It is not encrypted, as the nodes' clusters may differ.
const CLAIM: &[u8] = b"doudou: release this port";

/// Maximum number of claims. A starting node may not read them for a few seconds.
const MAX_CLAIMS: usize = 50;

/// Interval between claims.
const CLAIM_INTERVAL: Duration = Duration::from_millis(100);

/// The UDP and TCP sockets of a node.
pub(super) struct Port<S: Sockets> {
    pub(super) udp: Arc<S::Udp>,
    pub(super) listener: S::Listener,
    pub(super) local: SocketAddr,
}

impl<S: Sockets> Port<S> {
    pub(super) async fn bind(sockets: &S, ip: IpAddr, port: u16) -> io::Result<Self> {
        let (udp, listener) = sockets.bind(ip, port).await?;
        Ok(Self { local: S::local_addr(&udp)?, udp: Arc::new(udp), listener })
    }

    /// Binds the port with which a node starts.
    pub(super) async fn first(sockets: &S, config: &NodeConfig) -> io::Result<Self> {
        if config.prefers_seed_port()
            && let Ok(port) = Self::bind(sockets, config.ip, Seed::PORT).await
        {
            return Ok(port);
        }

        if config.port == Seed::PORT {
            // Another node may have borrowed the port, so claim it until it is free.
            for _ in 0..MAX_CLAIMS {
                match Self::bind(sockets, config.ip, config.port).await {
                    Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
                    result => return result,
                }
                let is_any = config.ip.is_unspecified();
                let addresses = if is_any { sockets.interfaces() } else { vec![config.ip] };
                addresses.into_iter().for_each(claim);
                sleep(CLAIM_INTERVAL).await;
            }
        }
        Self::bind(sockets, config.ip, config.port).await
    }
}

/// Asks the node that has borrowed the default seed port on the local address `ip` to release it.
fn claim(ip: IpAddr) {
    let from: IpAddr =
        if ip.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { Ipv6Addr::LOCALHOST.into() };
    // If this fails, the caller reports that the port is in use.
    let _ = UdpSocket::bind((from, 0)).and_then(|udp| udp.send_to(CLAIM, (ip, Seed::PORT)));
}

/// Returns whether a datagram is a claim from this machine.
pub(super) fn is_claim(from: SocketAddr, datagram: &[u8]) -> bool {
    datagram == CLAIM && from.ip().is_loopback()
}
