//! Handles incoming datagrams and TCP requests.

use std::borrow::Cow;
use std::net::SocketAddr;

use bytes::{Buf, BufMut};
use foca::{Member, Message, State};
use rand::Rng;

use super::diagnose::Diagnosis;
use super::swim::{self, LEFT};
use super::{Clock, Core, Transport};
use crate::protocol::wire::{
    Answer, Hello, Id, Kind, Rejected, Request, decode_header, decode_member, nonce_of,
};

const TARGET: &str = "doudou_rt::registry::core::hear";

/// With this many members down, deaths of unknown members are ignored.
const MAX_UNKNOWN_DEAD: usize = 512;

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Handles an untrusted datagram.
    pub(crate) fn received(&mut self, from: SocketAddr, datagram: &[u8]) {
        if !self.is_listening() {
            return;
        }
        self.counters.datagrams_received += 1;
        self.counters.datagram_bytes_received += datagram.len() as u64;
        if let Err(why) = self.handle_datagram(from, datagram) {
            self.reject(why, from);
        }
        self.refresh();
    }

    fn handle_datagram(&mut self, from: SocketAddr, datagram: &[u8]) -> Result<(), Rejected> {
        if !self.allows(from.ip()) {
            return Err(Rejected::Cidr);
        }
        let packet = self.envelope.open(Kind::Datagram, &[], datagram)?;
        self.handle_packet(&packet, false)
    }

    /// Returns whether a request frame comes from a node of this cluster.
    pub(crate) fn is_authentic(&self, frame: &[u8]) -> bool {
        self.envelope.open(Kind::Request, &[], frame).is_ok()
    }

    /// Handles a request frame. Returns the response, or `None` to close the connection.
    pub(crate) fn requested(&mut self, from: SocketAddr, frame: &[u8]) -> Option<Vec<u8>> {
        if !self.is_listening() {
            return None;
        }
        self.counters.frames_received += 1;
        self.counters.frame_bytes_received += frame.len() as u64;
        let answer = self.answer(from, frame);
        let sealed = match answer {
            Ok(answer) => {
                let bound = nonce_of(frame);
                let content = answer.encode();
                let sealed = self.envelope.seal(Kind::Answer, bound, &content, &mut self.rng);
                self.counters.frames_sent += 1;
                self.counters.frame_bytes_sent += sealed.len() as u64;
                Some(sealed)
            }
            Err(why) => {
                self.reject(why, from);
                // The other reasons don't show that the sender is a node.
                if matches!(why, Rejected::Version | Rejected::Auth | Rejected::Label) {
                    let Diagnosis { cause, advice } = self.diagnose_rejection(why);
                    self.note_rejected_join(from, cause.to_owned(), advice);
                }
                None
            }
        };
        self.refresh();
        sealed
    }

    fn answer(&mut self, from: SocketAddr, frame: &[u8]) -> Result<Answer, Rejected> {
        if !self.allows(from.ip()) {
            return Err(Rejected::Cidr);
        }
        let content = self.envelope.open(Kind::Request, &[], frame)?;
        let request = Request::decode(&content).map_err(|_| Rejected::Decode)?;
        if let Request::Sync { from: sender, .. } = &request {
            self.diagnose_sender(&sender.id, from);
        }
        match request {
            Request::Sync { from, purpose, known, members, digests, records } => {
                if !self.allows(from.id.addr.ip()) {
                    return Err(Rejected::Cidr);
                }
                // A passive node must not sync, or the peer would learn a duplicate name.
                if self.clock.now() < self.names.passive_until {
                    return Ok(Answer::Done);
                }
                Ok(self.answer_sync(&from, purpose, known, members, &digests, records))
            }
            Request::Pull { keys } => Ok(Answer::Records { records: self.bodies(&keys) }),
            Request::Ping { packet } => {
                let header = decode_header(&*packet).map_err(|_| Rejected::Decode)?;
                if header.dst.key == self.id.key {
                    self.inbound.tcp_ping = Some(self.clock.now());
                }
                self.diagnose_sender(&header.src, from);
                self.capture = Some((header.src, None));
                let result = self.handle_packet(&packet, true);
                let captured = self.capture.take().and_then(|(_, packet)| packet);
                result.map(|()| Answer::Pong { packet: captured.unwrap_or_default() })
            }
            // A node holds its name only once it has joined.
            Request::Who if self.joining.was_member => Ok(Answer::Who { from: self.hello() }),
            Request::Who => Ok(Answer::Done),
            Request::Leave { id } => {
                if self.roster.has(&id) {
                    self.apply([Member::new(id, LEFT, State::Down)]);
                }
                Ok(Answer::Done)
            }
            Request::Claim { from } => Ok(self.answer_claim(&from)),
        }
    }

    /// Returns this node's identity for a TCP message.
    pub(super) fn hello(&self) -> Hello {
        Hello { id: self.id.clone(), incarnation: self.incarnation(), origin: self.origin }
    }

    /// Applies updates and queues them for gossip.
    pub(super) fn apply(&mut self, updates: impl IntoIterator<Item = Member<Id>>) {
        let updates = updates.into_iter();
        if let Err(error) = self.swim(|foca, outbox| foca.apply_many(updates, true, outbox)) {
            tracing::debug!(target: TARGET, %error, "couldn't apply member updates");
        }
    }

    /// Filters a packet's updates, passes them to foca, and handles its record broadcasts.
    pub(super) fn handle_packet(&mut self, packet: &[u8], is_stream: bool) -> Result<(), Rejected> {
        if packet.len() > swim::packet_size(&self.settings) {
            return Err(Rejected::Size);
        }
        let mut rest = packet;
        let header = decode_header(&mut rest).map_err(|_| Rejected::Decode)?;
        if header.src.key == self.id.key {
            if header.src != self.id {
                self.on_duplicate_name(&header.src);
            }
            return Ok(());
        }
        let named = match &header.message {
            Message::PingReq { target: id, .. }
            | Message::IndirectAck { target: id, .. }
            | Message::IndirectPing { origin: id, .. }
            | Message::ForwardedAck { origin: id, .. } => Some(id),
            _ => None,
        };
        if [Some(&header.src), named].into_iter().flatten().any(|id| !self.allows(id.addr.ip())) {
            return Err(Rejected::Cidr);
        }
        if header.dst != self.id {
            self.counters.misdirected += 1;
            return Ok(());
        }
        if self.is_full() && self.roster.get(header.src.key).is_none() {
            return Err(Rejected::Full);
        }
        if !self.accepts(&header.src) {
            return Ok(());
        }
        if !is_stream {
            self.inbound.datagram = Some(self.clock.now());
        }
        match header.message {
            // Other messages do not show that the sender can be reached.
            Message::Ack(_) => self.reports.refute(&header.src),
            Message::TurnUndead if self.defers_own_death() => return Ok(()),
            _ => {}
        }

        let head = packet.len() - rest.len();
        let mut kept = Vec::new();
        let mut count = 0_u16;
        let mut is_complete = true;
        if header.message != Message::Broadcast && rest.len() >= 2 {
            for _ in 0..rest.get_u16() {
                let before = rest;
                let member = decode_member(&mut rest).map_err(|_| Rejected::Decode)?;
                let bytes = before.get(..before.len() - rest.len()).unwrap_or_default();
                if self.admits(&member) && !self.defers_death(&member) {
                    kept.put_slice(bytes);
                    count += 1;
                } else {
                    is_complete = false;
                }
            }
        }
        let (updates, items) = packet.split_at(packet.len() - rest.len());
        let items = split(items).ok_or(Rejected::Decode)?;
        let updates = if is_complete {
            Cow::Borrowed(updates)
        } else {
            let mut updates = packet.get(..head).unwrap_or_default().to_vec();
            updates.put_u16(count);
            updates.extend(kept);
            Cow::Owned(updates)
        };

        self.probes.record_ack(&header, is_stream);
        if let Err(error) = self.swim(|foca, outbox| foca.handle_data(&updates, outbox)) {
            tracing::debug!(target: TARGET, %error, from = ?header.src, "couldn't handle a packet");
        }
        // Ignore broadcasts from dead senders, as foca ignores their updates.
        if self.roster.has(&header.src) {
            for item in items {
                self.handle_broadcast(item);
            }
        }
        Ok(())
    }

    /// Whether a membership update is passed on to foca.
    fn admits(&mut self, member: &Member<Id>) -> bool {
        let id = member.id();
        let is_down = member.state() == State::Down;
        if id.key == self.id.key {
            // Without this check, two nodes with the same name would keep declaring each other
            // dead.
            if *id != self.id {
                self.seen = self.seen.max(id.generation);
                if !is_down {
                    self.on_duplicate_name(id);
                }
            }
            return *id == self.id && !(is_down && self.defers_own_death());
        }
        if !self.allows(id.addr.ip()) {
            self.reject(Rejected::Cidr, id.addr);
            return false;
        }
        if is_down && member.incarnation() == LEFT {
            self.roster.has_left(id);
        }
        let is_known = self.roster.get(id.key).is_some();
        // Otherwise nodes that evict dead members would gossip the same deaths back and forth.
        if !is_known && is_down && self.roster.down_len() >= MAX_UNKNOWN_DEAD {
            return false;
        }
        if !is_known && self.is_full() {
            if !is_down {
                self.reject(Rejected::Full, id.addr);
            }
            return false;
        }
        true
    }

    /// Returns the push/pull updates that should change the local state.
    pub(super) fn admitted(&mut self, updates: Vec<Member<Id>>) -> Vec<Member<Id>> {
        let mut taken = Vec::new();
        for update in updates {
            if !self.admits(&update) {
                continue;
            }
            let id = update.id();
            if self.defers_death(&update) {
                // The peer accepts a live member again only with a new generation.
                self.notify_dead(id.clone());
                continue;
            }
            let known = self.roster.get(id.key);
            match known.filter(|known| known.id == *id) {
                Some(known) if !known.state.is_active() => {
                    // The peer lists as alive a member that is dead here. Prompt that member to
                    // rejoin.
                    if update.state() != State::Down {
                        self.notify_dead(update.id().clone());
                    }
                }
                Some(known) => {
                    let is_later = update.incarnation() > known.incarnation;
                    match update.state() {
                        State::Down => taken.push(update),
                        State::Alive if is_later => taken.push(update),
                        State::Suspect if update.incarnation() >= known.incarnation => {
                            taken.push(update);
                        }
                        _ => {}
                    }
                }
                None => taken.push(update),
            }
        }
        taken
    }
}

/// Splits length-prefixed broadcast items. Returns `None` if they are malformed.
fn split(mut items: &[u8]) -> Option<Vec<&[u8]>> {
    let mut split = Vec::new();
    while !items.is_empty() {
        let (len, rest) = items.split_first_chunk::<2>()?;
        let len = usize::from(u16::from_be_bytes(*len));
        let (item, rest) = rest.split_at_checked(len).filter(|_| len != 0)?;
        split.push(item);
        items = rest;
    }
    Some(split)
}
