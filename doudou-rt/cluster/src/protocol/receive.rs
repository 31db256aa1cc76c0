//! Handles incoming datagrams and TCP requests.

use std::borrow::Cow;
use std::net::SocketAddr;

use bytes::{Buf, BufMut};
use foca::{Header, Member, Message, State};
use rand::Rng;

use super::diagnose::Diagnosis;
use super::exchanges::SyncState;
use super::io::Channel;
use super::probe::TcpPing;
use super::swim::{self, LEFT};
use super::{Clock, Core, Transport};
use crate::TARGET;
use crate::protocol::wire::{
    Answer, Hello, Id, Kind, Rejected, Request, decode_header, decode_member, nonce_of,
};

/// With this many members down, deaths of unknown members are ignored.
const MAX_UNKNOWN_DEAD: usize = 512;

/// A received packet, split after its membership updates.
struct FilteredPacket<'a> {
    /// The header and the admitted updates.
    for_foca: Cow<'a, [u8]>,
    /// The record broadcasts that followed the updates.
    broadcasts: Vec<&'a [u8]>,
}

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
        self.update_gauges();
    }

    /// Checks the sender and the envelope of a datagram, and handles the packet inside.
    fn handle_datagram(&mut self, from: SocketAddr, datagram: &[u8]) -> Result<(), Rejected> {
        if !self.allows(from.ip()) {
            return Err(Rejected::Cidr);
        }
        let packet = self.envelope.open(Kind::Datagram, &[], datagram)?;
        self.handle_packet(&packet, Channel::Udp)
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

        let response = match self.answer(from, frame) {
            Ok(answer) => Some(self.seal_response(&answer, frame)),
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
        self.update_gauges();
        response
    }

    /// Encodes and counts a response frame, which is bound to the nonce of its request.
    fn seal_response(&mut self, answer: &Answer, request_frame: &[u8]) -> Vec<u8> {
        let nonce = nonce_of(request_frame);
        let content = answer.encode();
        let frame = self.envelope.seal(Kind::Answer, nonce, &content, &mut self.rng);

        self.counters.frames_sent += 1;
        self.counters.frame_bytes_sent += frame.len() as u64;
        frame
    }

    /// Checks and decodes a request frame, and carries out the request. `remote` is the address of
    /// the connection, which may differ from the address that the sender advertises.
    fn answer(&mut self, remote: SocketAddr, frame: &[u8]) -> Result<Answer, Rejected> {
        if !self.allows(remote.ip()) {
            return Err(Rejected::Cidr);
        }
        let content = self.envelope.open(Kind::Request, &[], frame)?;
        let request = Request::decode(&content).map_err(|_| Rejected::Decode)?;

        match request {
            Request::Sync { from, purpose, known, members, digests, records } => {
                self.diagnose_sender(&from.id, remote);
                if !self.allows(from.id.addr.ip()) {
                    return Err(Rejected::Cidr);
                }
                // A passive node must not sync, or the peer would learn a duplicate name.
                if self.clock.now() < self.names.passive_until {
                    return Ok(Answer::Done);
                }
                let theirs = SyncState { members, digests, records };
                Ok(self.answer_sync(&from, purpose, known, theirs))
            }
            Request::Pull { keys } => {
                Ok(Answer::Records { records: self.requested_records(&keys) })
            }
            Request::Ping { packet } => self.answer_ping(remote, &packet),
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

    /// Handles a ping that arrived over TCP. The response holds foca's ack, or is empty if foca
    /// sent none.
    fn answer_ping(&mut self, remote: SocketAddr, packet: &[u8]) -> Result<Answer, Rejected> {
        let header = decode_header(packet).map_err(|_| Rejected::Decode)?;
        if header.dst.key == self.id.key {
            self.inbound.tcp_ping = Some(self.clock.now());
        }
        self.diagnose_sender(&header.src, remote);

        // While this is set, foca's ack is stored in it instead of being sent over UDP.
        self.tcp_ping = Some(TcpPing { sender: header.src, ack: None });
        let result = self.handle_packet(packet, Channel::Tcp);
        let ack = self.tcp_ping.take().and_then(|ping| ping.ack);

        result?;
        Ok(Answer::Pong { packet: ack.unwrap_or_default() })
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
    pub(super) fn handle_packet(
        &mut self,
        packet: &[u8],
        channel: Channel,
    ) -> Result<(), Rejected> {
        if packet.len() > swim::packet_size(&self.settings) {
            return Err(Rejected::Size);
        }
        let mut body = packet;
        let header = decode_header(&mut body).map_err(|_| Rejected::Decode)?;

        if header.src.key == self.id.key {
            if header.src != self.id {
                self.on_duplicate_name(&header.src);
            }
            return Ok(());
        }
        if !self.allows_addresses_in(&header) {
            return Err(Rejected::Cidr);
        }
        // The packet is for another node or for another generation of this one.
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

        if channel == Channel::Udp {
            self.inbound.datagram = Some(self.clock.now());
        }
        match header.message {
            // Other messages do not show that the sender can be reached.
            Message::Ack(_) => self.reports.refute(&header.src),
            Message::TurnUndead if self.defers_own_death() => return Ok(()),
            _ => {}
        }

        let FilteredPacket { for_foca, broadcasts } = self.filter_packet(packet, &header, body)?;
        self.probes.record_ack(&header, channel);
        if let Err(error) = self.swim(|foca, outbox| foca.handle_data(&for_foca, outbox)) {
            tracing::debug!(target: TARGET, %error, from = ?header.src, "couldn't handle a packet");
        }

        // Ignore broadcasts from dead senders, as foca ignores their updates.
        if self.roster.has(&header.src) {
            for broadcast in broadcasts {
                self.handle_broadcast(broadcast);
            }
        }
        Ok(())
    }

    /// Returns whether the sender, and the third node of an indirect probe, are in the allowed
    /// networks.
    fn allows_addresses_in(&self, header: &Header<Id>) -> bool {
        if !self.allows(header.src.addr.ip()) {
            return false;
        }
        match &header.message {
            Message::PingReq { target: id, .. }
            | Message::IndirectAck { target: id, .. }
            | Message::IndirectPing { origin: id, .. }
            | Message::ForwardedAck { origin: id, .. } => self.allows(id.addr.ip()),
            _ => true,
        }
    }

    /// Removes the updates that foca must not see from a packet, and splits off its broadcasts.
    ///
    /// `body` is the part of `packet` after the header. It holds the number of updates as a `u16`,
    /// the updates, and then the broadcasts. A `Broadcast` message has only the broadcasts.
    fn filter_packet<'a>(
        &mut self,
        packet: &'a [u8],
        header: &Header<Id>,
        body: &[u8],
    ) -> Result<FilteredPacket<'a>, Rejected> {
        let header_len = packet.len() - body.len();
        let mut rest = body;
        let mut kept_bytes = Vec::new();
        let mut kept_count = 0_u16;
        let mut has_removed_any = false;
        if header.message != Message::Broadcast && rest.len() >= 2 {
            for _ in 0..rest.get_u16() {
                let before = rest;
                let member = decode_member(&mut rest).map_err(|_| Rejected::Decode)?;
                let encoded = before.get(..before.len() - rest.len()).unwrap_or_default();
                if self.admits(&member) && !self.defers_death(&member) {
                    kept_bytes.put_slice(encoded);
                    kept_count += 1;
                } else {
                    has_removed_any = true;
                }
            }
        }

        let (header_and_updates, broadcast_bytes) = packet.split_at(packet.len() - rest.len());
        let broadcasts = split_broadcasts(broadcast_bytes).ok_or(Rejected::Decode)?;
        if !has_removed_any {
            return Ok(FilteredPacket { for_foca: Cow::Borrowed(header_and_updates), broadcasts });
        }

        let mut rebuilt = packet.get(..header_len).unwrap_or_default().to_vec();
        rebuilt.put_u16(kept_count);
        rebuilt.extend(kept_bytes);
        Ok(FilteredPacket { for_foca: Cow::Owned(rebuilt), broadcasts })
    }

    /// Returns whether a membership update may be passed on to foca. It also reacts to what the
    /// update shows: a duplicate of this node's name, or that a dead member had left gracefully.
    fn admits(&mut self, member: &Member<Id>) -> bool {
        let id = member.id();
        let is_down = member.state() == State::Down;
        if id.key == self.id.key {
            return self.admits_own_name(member);
        }
        if !self.allows(id.addr.ip()) {
            self.reject(Rejected::Cidr, id.addr);
            return false;
        }

        if is_down && member.incarnation() == LEFT {
            self.roster.mark_left(id);
        }
        if self.roster.get(id.key).is_some() {
            return true;
        }

        // Otherwise nodes that evict dead members would gossip the same deaths back and forth.
        if is_down && self.roster.down_len() >= MAX_UNKNOWN_DEAD {
            return false;
        }
        if self.is_full() {
            if !is_down {
                self.reject(Rejected::Full, id.addr);
            }
            return false;
        }
        true
    }

    /// Like [`admits`](Self::admits), for an update that has this node's name.
    fn admits_own_name(&mut self, member: &Member<Id>) -> bool {
        let id = member.id();
        let is_down = member.state() == State::Down;
        if *id != self.id {
            self.seen_generation = self.seen_generation.max(id.generation);
            if !is_down {
                self.on_duplicate_name(id);
            }
        }

        // Without this check, two nodes with the same name would keep declaring each other dead.
        // It compares again, because `on_duplicate_name` may have renewed this node's identity.
        if *id != self.id {
            return false;
        }
        !(is_down && self.defers_own_death())
    }

    /// Returns the push/pull updates that should change the local state.
    pub(super) fn admitted_updates(&mut self, updates: Vec<Member<Id>>) -> Vec<Member<Id>> {
        let mut admitted = Vec::new();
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

            let Some(known) = self.roster.get_exact(id) else {
                // This is a new member or another generation. foca decides which generation wins.
                admitted.push(update);
                continue;
            };

            if !known.state.is_active() {
                // The peer lists as alive a member that is dead here. Prompt that member to rejoin.
                if update.state() != State::Down {
                    self.notify_dead(id.clone());
                }
                continue;
            }

            // As in SWIM, a suspicion overrides `Alive` with the same incarnation.
            let overrides_known = match update.state() {
                State::Alive => update.incarnation() > known.incarnation,
                State::Suspect => update.incarnation() >= known.incarnation,
                State::Down => true,
            };
            if overrides_known {
                admitted.push(update);
            }
        }
        admitted
    }
}

/// Splits broadcasts, each of which starts with its length as a big-endian `u16`. Returns `None` if
/// one is empty or truncated.
fn split_broadcasts(mut bytes: &[u8]) -> Option<Vec<&[u8]>> {
    let mut broadcasts = Vec::new();
    while !bytes.is_empty() {
        let (prefix, after_prefix) = bytes.split_first_chunk::<2>()?;
        let len = usize::from(u16::from_be_bytes(*prefix));
        if len == 0 {
            return None;
        }

        let (broadcast, rest) = after_prefix.split_at_checked(len)?;
        broadcasts.push(broadcast);
        bytes = rest;
    }
    Some(broadcasts)
}
