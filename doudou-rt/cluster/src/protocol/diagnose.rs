//! Explains why nodes do not reach each other.

use std::io::{Error, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use rand::Rng;

use super::wire::{Id, Rejected};
use super::{Clock, Core, ExchangeError, Transport};
use crate::{MemberState, Seed, TARGET};

/// Number of probe intervals for which incoming traffic shows that this node is reachable.
const RECENT_PROBE_INTERVALS: u32 = 8;

/// Times of the last traffic that arrived at the advertised address.
#[derive(Debug, Default)]
pub(super) struct Inbound {
    pub(super) datagram: Option<Duration>,
    pub(super) tcp_ping: Option<Duration>,
}

/// The reason why a message or a node is rejected, and the next step for the operator.
#[derive(Clone, Copy)]
pub(super) struct Diagnosis {
    pub(super) cause: &'static str,
    pub(super) advice: &'static str,
}

pub(super) const NAME_TAKEN: Diagnosis =
    Diagnosis { cause: "the node name is taken", advice: "give each node its own GDD_MEM_NAME" };

pub(super) const CLUSTER_FULL: Diagnosis =
    Diagnosis { cause: "there are too many members", advice: "raise GDD_MEM_MAX_MEMBERS" };

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    pub(super) fn diagnose_rejection(&self, why: Rejected) -> Diagnosis {
        let (cause, advice) = match why {
            Rejected::Protocol => (
                "not doudou's gossip protocol",
                "check GDD_MEM_SEED and GDD_MEM_PORT of the sender",
            ),
            Rejected::Version => ("unknown protocol version", "update the older node"),
            Rejected::Auth if self.envelope.has_key() => {
                ("authentication failed", "compare GDD_MEM_SECRET_KEY and GDD_MEM_CLUSTER")
            }
            Rejected::Auth => ("the sender uses encryption", "set GDD_MEM_SECRET_KEY"),
            Rejected::Label => ("wrong cluster label", "compare GDD_MEM_CLUSTER and GDD_MEM_SEED"),
            Rejected::Decode => ("malformed content", "compare the versions of both nodes"),
            Rejected::Size => ("invalid size", "GDD_MEM_UDP_BUFFER must be the same on all nodes"),
            Rejected::Cidr => ("an address isn't allowed", "see GDD_MEM_CIDRS_ALLOWED"),
            Rejected::Full => return CLUSTER_FULL,
        };
        Diagnosis { cause, advice }
    }

    /// Warns if probes succeed only over TCP. Either UDP is blocked, or the acks are sent to a
    /// wrong address.
    pub(super) fn diagnose_probes(&mut self) {
        let now = self.clock.now();
        if let Some(problem) = self.probe_problem()
            && let Some(times) = self.throttle.allow("udp", now)
        {
            tracing::warn!(target: TARGET, advertised = %self.id.addr, times, "{problem}");
        }
    }

    /// Returns the warning for a node whose probes succeed only over TCP, if the incoming traffic
    /// shows the cause.
    pub(super) fn probe_problem(&self) -> Option<&'static str> {
        if !self.probes.is_udp_blocked() {
            return None;
        }

        let max_age = self.settings.timing.probe_interval * RECENT_PROBE_INTERVALS;
        let is_recent = |at: Option<Duration>| at.is_some_and(|at| self.clock.now() < at + max_age);
        if is_recent(self.inbound.tcp_ping) {
            return Some("probes succeed only over TCP; allow UDP traffic to GDD_MEM_PORT");
        }
        if is_recent(self.inbound.datagram) {
            return None;
        }
        Some(
            "this node reaches its peers, but nothing arrives at its advertised address; set \
             GDD_MEM_HOST to an address that they reach, or open GDD_MEM_PORT to them, and \
             check any GDD_PUBLISHED_PORTS",
        )
    }

    /// Warns if an unresponsive member connects from an address other than the advertised one.
    pub(super) fn diagnose_sender(&mut self, id: &Id, from: SocketAddr) {
        let Some(peer) = self.roster.get(id.key) else { return };
        if peer.id.addr != id.addr {
            return;
        }

        let is_unresponsive = match peer.state {
            // It may refute each suspicion over its own connections and never be declared dead.
            MemberState::Suspect => peer.incarnation >= 2,
            MemberState::Dead => true,
            MemberState::Alive | MemberState::Left => false,
        };
        if is_unresponsive
            && from.ip() != id.addr.ip()
            && let Some(times) = self.throttle.allow("advertised", self.clock.now())
        {
            tracing::warn!(
                target: TARGET, member = &*id.name, times,
                "a node did not respond at its advertised address {}, but connects from {}; check \
                 GDD_MEM_HOST on that node",
                id.addr,
                from.ip()
            );
        }
    }
}

/// Returns the cause of a failed join at `port`, and the matching advice.
pub(super) fn join_problem(error: ExchangeError, port: u16) -> (String, &'static str) {
    match error {
        ExchangeError::Refused if port == Seed::PORT => (
            format!("connection refused on port {port}, the default for a seed without a port"),
            "start that node, or add its GDD_MEM_PORT to GDD_MEM_SEED",
        ),
        ExchangeError::Refused => (
            "connection refused".to_owned(),
            "start that node, or compare its GDD_MEM_PORT with GDD_MEM_SEED",
        ),
        ExchangeError::TimedOut => (
            "timed out".to_owned(),
            "check that the host is up and that firewalls allow TCP to its GDD_MEM_PORT",
        ),
        ExchangeError::Broken => (
            "the peer accepted the connection but did not respond as a node of this cluster".into(),
            "compare GDD_MEM_SECRET_KEY and GDD_MEM_CLUSTER, and check the peer's GDD_MEM_PORT and \
             GDD_MEM_CIDRS_ALLOWED",
        ),
        ExchangeError::Connect(kind, code) => {
            let advice = match kind {
                ErrorKind::HostUnreachable => "check GDD_MEM_SEED and that the host is up",
                ErrorKind::NetworkUnreachable | ErrorKind::NetworkDown => {
                    "check GDD_MEM_SEED and the routes of this machine"
                }
                ErrorKind::PermissionDenied => "check the firewall of this machine",
                ErrorKind::InvalidInput | ErrorKind::AddrNotAvailable => {
                    "check that the address in GDD_HOST or GDD_MEM_HOST can reach the peer"
                }
                _ => "check the network and resource limits of this machine",
            };
            let cause = match code {
                Some(code) => Error::from_raw_os_error(code),
                None => Error::from(kind),
            };
            (cause.to_string(), advice)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_fits_the_cause() {
        let connect = |kind| ExchangeError::Connect(kind, None);
        for (error, port, cause, advice) in [
            (ExchangeError::Refused, 56_199, "a seed without a port", "GDD_MEM_PORT"),
            (ExchangeError::Refused, 1, "refused", "GDD_MEM_PORT"),
            (ExchangeError::TimedOut, 1, "timed out", "firewalls"),
            (ExchangeError::Broken, 1, "accepted", "GDD_MEM_SECRET_KEY and GDD_MEM_CLUSTER"),
            (connect(ErrorKind::HostUnreachable), 1, "host unreachable", "host is up"),
            (connect(ErrorKind::NetworkUnreachable), 1, "network unreachable", "routes"),
            (connect(ErrorKind::PermissionDenied), 1, "permission denied", "firewall"),
            (connect(ErrorKind::AddrNotAvailable), 1, "not available", "GDD_HOST"),
        ] {
            let found = join_problem(error, port);
            assert!(found.0.contains(cause) && found.1.contains(advice), "{found:?}");
        }
    }
}
