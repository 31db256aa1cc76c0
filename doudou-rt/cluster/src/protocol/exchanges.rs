//! Outgoing TCP exchanges. Each is one request and its response on a new connection.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use rand::Rng;

use super::io::Channel;
use super::{Clock, Core, ExchangeError, ExchangeId, Transport};
use crate::protocol::wire::{Answer, Body, Digest, Id, Kind, Rejected, Request, Update, nonce_of};

/// Maximum concurrent exchanges.
const MAX_PENDING: usize = 64;

/// Pending exchanges by id.
#[derive(Debug, Default)]
pub(super) struct Exchanges {
    pending: BTreeMap<ExchangeId, Exchange>,
    last_id: u64,
}

/// An exchange awaiting its response.
#[derive(Debug)]
pub(super) struct Exchange {
    pub(super) kind: RequestKind,
    pub(super) to: SocketAddr,
    /// The request's nonce, to which the response is bound.
    nonce: Vec<u8>,
    started_at: Duration,
}

impl Exchange {
    fn age(&self, now: Duration) -> Duration {
        now.saturating_sub(self.started_at)
    }
}

/// The purpose of an exchange.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum RequestKind {
    /// Join the cluster, or reconnect to a lost member.
    Join,
    /// Start a periodic sync by comparing state hashes.
    Compare,
    /// Deliver the state that a comparison showed the peer to lack.
    Push,
    /// Fetch the records of these members.
    Pull(Vec<u64>),
    /// Retry a probe that got no ack over UDP.
    Ping(Id),
    /// Identify a probed member that responded without an ack.
    Identify(Id),
    /// Check whether the holder of a contested name is alive.
    Holder(Id),
    /// Claim this node's name from a rival.
    Claim(Rival),
    /// Check a member that a peer reports as dead.
    VerifyDeath(Id),
    /// Announce this node's departure.
    Leave,
}

/// Another node that uses this node's name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rival {
    pub(super) id: Id,
    /// Whether peers accept the rival as the holder of the name.
    pub(super) is_accepted: bool,
}

/// The part of a node's state that a push/pull request or response carries.
#[derive(Default)]
pub(super) struct SyncState {
    pub(super) members: Vec<Update>,
    /// The versions of records that the sender can provide.
    pub(super) digests: Vec<Digest>,
    pub(super) records: Vec<Body>,
}

impl Exchanges {
    /// Counts the pending exchanges that are younger than `max_age` and whose kind matches.
    pub(super) fn count_recent(
        &self,
        now: Duration,
        max_age: Duration,
        matches: impl Fn(&RequestKind) -> bool,
    ) -> usize {
        self.pending
            .values()
            .filter(|exchange| exchange.age(now) < max_age && matches(&exchange.kind))
            .count()
    }

    /// Returns whether a join request to `addr` is pending and younger than `max_age`.
    pub(super) fn has_recent_join(
        &self,
        now: Duration,
        max_age: Duration,
        addr: SocketAddr,
    ) -> bool {
        self.pending.values().any(|exchange| {
            exchange.to == addr && exchange.kind == RequestKind::Join && exchange.age(now) < max_age
        })
    }

    /// Abandons all pending exchanges.
    pub(super) fn clear(&mut self) {
        self.pending.clear();
    }

    /// Allocates an id for an exchange or lookup.
    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }
}

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Starts an exchange. Returns `false` if too many are pending.
    pub(super) fn start_exchange(
        &mut self,
        to: SocketAddr,
        request: &Request,
        kind: RequestKind,
    ) -> bool {
        if self.exchanges.pending.len() >= MAX_PENDING {
            return false;
        }

        let frame = self.envelope.seal(Kind::Request, &[], &request.encode(), &mut self.rng);
        let id = ExchangeId(self.exchanges.next_id());
        let nonce = nonce_of(&frame).to_vec();
        let exchange = Exchange { kind, to, nonce, started_at: self.clock.now() };
        self.exchanges.pending.insert(id, exchange);

        self.counters.frames_sent += 1;
        self.counters.frame_bytes_sent += frame.len() as u64;
        self.transport.exchange(id, to, frame);
        true
    }

    /// Handles the result of an exchange: the response frame, or the reason why there is none. An
    /// exchange that has expired or was abandoned is ignored.
    pub(crate) fn answered(&mut self, id: ExchangeId, result: Result<&[u8], ExchangeError>) {
        let Some(exchange) = self.exchanges.pending.remove(&id) else { return };
        if !self.is_listening() {
            return;
        }

        match result {
            Ok(frame) => self.on_response_frame(exchange, frame),
            Err(error) => self.on_exchange_failed(exchange, error),
        }
        self.update_gauges();
    }

    /// Counts and decodes a response frame. An invalid frame fails the exchange.
    fn on_response_frame(&mut self, exchange: Exchange, frame: &[u8]) {
        self.counters.frames_received += 1;
        self.counters.frame_bytes_received += frame.len() as u64;

        match self.decode_response(&exchange, frame) {
            Ok(answer) => self.on_response(exchange, answer),
            Err(why) => {
                self.reject(why, exchange.to);
                self.on_exchange_failed(exchange, ExchangeError::Broken);
            }
        }
    }

    /// Opens the envelope of a response, which is bound to its request, and decodes the content.
    fn decode_response(&self, exchange: &Exchange, frame: &[u8]) -> Result<Answer, Rejected> {
        let content = self.envelope.open(Kind::Answer, &exchange.nonce, frame)?;
        Answer::decode(&content).map_err(|_| Rejected::Decode)
    }

    /// Passes a response to the part of the protocol that sent the request. A response of the wrong
    /// kind fails the exchange.
    fn on_response(&mut self, exchange: Exchange, answer: Answer) {
        match (&exchange.kind, answer) {
            (
                RequestKind::Join | RequestKind::Compare | RequestKind::Push,
                Answer::Sync { from, verdict, seen, members, digests, records },
            ) => {
                if !self.allows(from.id.addr.ip()) {
                    self.reject(Rejected::Cidr, exchange.to);
                    self.on_exchange_failed(exchange, ExchangeError::Broken);
                    return;
                }
                let theirs = SyncState { members, digests, records };
                self.on_sync_response(&exchange, &from, verdict, seen, theirs);
            }
            (RequestKind::Pull(keys), Answer::Records { records }) => self.pulled(keys, records),
            // A live member withholds the ack if it has a new generation or lists this node as dead.
            (RequestKind::Ping(id), Answer::Pong { packet }) if packet.is_empty() => {
                self.start_exchange(id.addr, &Request::Who, RequestKind::Identify(id.clone()));
            }
            (RequestKind::Ping(_), Answer::Pong { packet }) => {
                if let Err(why) = self.handle_packet(&packet, Channel::Tcp) {
                    self.reject(why, exchange.to);
                }
            }
            (RequestKind::Holder(holder), Answer::Who { from }) => {
                self.holder_answered(holder, from.id);
            }
            // The node at that address has not joined, so it holds no name.
            (RequestKind::Holder(holder), Answer::Done) => self.holder_silent(holder),
            (RequestKind::Claim(rival), answer) => self.claim_answered(rival, &answer),
            (RequestKind::VerifyDeath(id) | RequestKind::Identify(id), Answer::Who { from }) => {
                self.identified(id, from);
            }
            (RequestKind::Leave, _) => {}
            _ => self.on_exchange_failed(exchange, ExchangeError::Broken),
        }
    }

    /// Passes a failure to the part of the protocol that sent the request.
    fn on_exchange_failed(&mut self, exchange: Exchange, error: ExchangeError) {
        match exchange.kind {
            RequestKind::Join => self.on_join_failed(exchange.to, error),
            RequestKind::Compare | RequestKind::Push => self.counters.syncs_failed += 1,
            RequestKind::Pull(keys) => self.pull_failed(&keys),
            RequestKind::Holder(holder) => self.holder_silent(&holder),
            RequestKind::Claim(rival) => self.claim_failed(&rival),
            // These only back up messages over UDP, whose timers decide what happens next.
            RequestKind::VerifyDeath(_)
            | RequestKind::Identify(_)
            | RequestKind::Ping(_)
            | RequestKind::Leave => {}
        }
    }

    /// Times out exchanges that the transport never completed. The limit is well above the
    /// transport's own timeout, which normally ends an exchange first.
    pub(super) fn expire_exchanges(&mut self) {
        let now = self.clock.now();
        let timeout = self.settings.timing.tcp_timeout * 2 + super::EXPIRY_INTERVAL;
        let expired: Vec<ExchangeId> = self
            .exchanges
            .pending
            .iter()
            .filter(|(_, exchange)| exchange.age(now) >= timeout)
            .map(|(id, _)| *id)
            .collect();

        for id in expired {
            if let Some(exchange) = self.exchanges.pending.remove(&id) {
                self.on_exchange_failed(exchange, ExchangeError::TimedOut);
            }
        }
    }

    /// Retries an unanswered probe over TCP, in case UDP is blocked or lossy.
    pub(super) fn ping_over_tcp(&mut self, id: &Id) {
        if let Some(packet) = self.probes.unanswered(id) {
            let request = Request::Ping { packet: packet.to_vec() };
            self.start_exchange(id.addr, &request, RequestKind::Ping(id.clone()));
        }
    }
}
