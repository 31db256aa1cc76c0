//! Outgoing TCP exchanges.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use rand::Rng;

use super::{Clock, Core, ExchangeError, ExchangeId, Transport};
use crate::protocol::wire::{Answer, Id, Kind, Rejected, Request, nonce_of};

/// Maximum concurrent exchanges.
const MAX_PENDING: usize = 64;

/// Pending exchanges by id.
#[derive(Debug, Default)]
pub(super) struct Exchanges {
    running: BTreeMap<ExchangeId, Exchange>,
    next: u64,
}

/// An exchange awaiting its response.
#[derive(Debug)]
pub(super) struct Exchange {
    pub(super) asked: RequestKind,
    pub(super) to: SocketAddr,
    /// The request's nonce, to which the response is bound.
    nonce: Vec<u8>,
    began: Duration,
}

/// The purpose of an exchange.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum RequestKind {
    Join,
    Compare,
    Push,
    /// Fetch the records of these members.
    Pull(Vec<u64>),
    Ping(Id),
    /// Identify a probed member that responded without an ack.
    Identify(Id),
    /// Check whether the holder of a contested name is alive.
    Holder(Id),
    /// Claim this node's name from a rival. `is_accepted` is whether peers accept the rival.
    Claim {
        rival: Id,
        is_accepted: bool,
    },
    /// Check a member that a peer reports as dead.
    VerifyDeath(Id),
    Leave,
}

impl Exchanges {
    /// Counts the matching exchanges that started within `span`.
    pub(super) fn count(
        &self,
        now: Duration,
        span: Duration,
        is: impl Fn(&RequestKind) -> bool,
    ) -> usize {
        let recent = |exchange: &&Exchange| now.saturating_sub(exchange.began) < span;
        self.running.values().filter(recent).filter(|exchange| is(&exchange.asked)).count()
    }

    /// Returns whether a join to `addr` is pending and started within `span`.
    pub(super) fn is_joining(&self, now: Duration, span: Duration, addr: SocketAddr) -> bool {
        let mut running = self.running.values();
        running.any(|exchange| {
            exchange.to == addr
                && exchange.asked == RequestKind::Join
                && now.saturating_sub(exchange.began) < span
        })
    }

    /// Abandons all pending exchanges.
    pub(super) fn clear(&mut self) {
        self.running.clear();
    }

    /// Allocates an id for an exchange or lookup.
    pub(super) fn next(&mut self) -> u64 {
        self.next += 1;
        self.next
    }
}

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Starts an exchange. Returns `false` if too many are pending.
    pub(super) fn start_exchange(
        &mut self,
        to: SocketAddr,
        request: &Request,
        asked: RequestKind,
    ) -> bool {
        if self.exchanges.running.len() >= MAX_PENDING {
            return false;
        }
        let frame = self.envelope.seal(Kind::Request, &[], &request.encode(), &mut self.rng);
        let id = ExchangeId(self.exchanges.next());
        let nonce = nonce_of(&frame).to_vec();
        let exchange = Exchange { asked, to, nonce, began: self.clock.now() };
        self.exchanges.running.insert(id, exchange);
        self.counters.frames_sent += 1;
        self.counters.frame_bytes_sent += frame.len() as u64;
        self.transport.exchange(id, to, frame);
        true
    }

    /// Handles the result of an exchange.
    pub(crate) fn answered(&mut self, id: ExchangeId, answer: Result<&[u8], ExchangeError>) {
        let Some(exchange) = self.exchanges.running.remove(&id) else { return };
        if !self.is_listening() {
            return;
        }
        match answer {
            Ok(frame) => {
                self.counters.frames_received += 1;
                self.counters.frame_bytes_received += frame.len() as u64;
                let opened = self.envelope.open(Kind::Answer, &exchange.nonce, frame);
                let answer = opened
                    .and_then(|content| Answer::decode(&content).map_err(|_| Rejected::Decode));
                match answer {
                    Ok(answer) => self.on_response(exchange, answer),
                    Err(why) => {
                        self.reject(why, exchange.to);
                        self.on_exchange_failed(exchange, ExchangeError::Broken);
                    }
                }
            }
            Err(error) => self.on_exchange_failed(exchange, error),
        }
        self.refresh();
    }

    fn on_response(&mut self, exchange: Exchange, answer: Answer) {
        match (&exchange.asked, answer) {
            (
                RequestKind::Join | RequestKind::Compare | RequestKind::Push,
                Answer::Sync { from, verdict, seen, members, digests, records },
            ) => {
                if !self.allows(from.id.addr.ip()) {
                    self.reject(Rejected::Cidr, exchange.to);
                    self.on_exchange_failed(exchange, ExchangeError::Broken);
                    return;
                }
                self.synced(&exchange, &from, verdict, seen, members, &digests, records);
            }
            (RequestKind::Pull(keys), Answer::Records { records }) => self.pulled(keys, records),
            // A live member withholds the ack if it has a new generation or lists this node as dead.
            (RequestKind::Ping(id), Answer::Pong { packet }) if packet.is_empty() => {
                self.start_exchange(id.addr, &Request::Who, RequestKind::Identify(id.clone()));
            }
            (RequestKind::Ping(_), Answer::Pong { packet }) => {
                if let Err(why) = self.handle_packet(&packet, true) {
                    self.reject(why, exchange.to);
                }
            }
            (RequestKind::Holder(holder), Answer::Who { from }) => {
                self.holder_answered(holder, from.id);
            }
            (RequestKind::Holder(holder), Answer::Done) => self.holder_silent(holder),
            (RequestKind::Claim { rival, is_accepted }, answer) => {
                self.claim_answered(rival, *is_accepted, &answer);
            }
            (RequestKind::VerifyDeath(id) | RequestKind::Identify(id), Answer::Who { from }) => {
                self.identified(id, from);
            }
            (RequestKind::Leave, _) => {}
            _ => self.on_exchange_failed(exchange, ExchangeError::Broken),
        }
    }

    fn on_exchange_failed(&mut self, exchange: Exchange, error: ExchangeError) {
        match exchange.asked {
            RequestKind::Join => self.join_failed(exchange.to, error),
            RequestKind::Compare | RequestKind::Push => self.counters.syncs_failed += 1,
            RequestKind::Pull(keys) => self.pull_failed(&keys),
            RequestKind::Holder(holder) => self.holder_silent(&holder),
            RequestKind::Claim { rival, is_accepted } => self.claim_failed(&rival, is_accepted),
            RequestKind::VerifyDeath(_)
            | RequestKind::Identify(_)
            | RequestKind::Ping(_)
            | RequestKind::Leave => {}
        }
    }

    /// Times out exchanges that the transport never completed.
    pub(super) fn expire_exchanges(&mut self) {
        let now = self.clock.now();
        let timeout = self.settings.timing.tcp_timeout * 2 + super::TICK;
        let is_over = |exchange: &Exchange| now.saturating_sub(exchange.began) >= timeout;
        let running = self.exchanges.running.iter();
        let over = running.filter(|(_, exchange)| is_over(exchange)).map(|(id, _)| *id);
        for id in over.collect::<Vec<_>>() {
            if let Some(exchange) = self.exchanges.running.remove(&id) {
                self.on_exchange_failed(exchange, ExchangeError::TimedOut);
            }
        }
    }

    /// Retries an unanswered probe over TCP, in case UDP is blocked or lossy.
    pub(super) fn ping_by_stream(&mut self, id: &Id) {
        if let Some(packet) = self.probes.unanswered(id) {
            let request = Request::Ping { packet: packet.to_vec() };
            self.start_exchange(id.addr, &request, RequestKind::Ping(id.clone()));
        }
    }
}
