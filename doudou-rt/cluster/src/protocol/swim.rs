//! Configuration and adapters for foca.
//!
//! foca does not report every state change. It does encode every applied update and every packet
//! header, so the codec observes them.

use std::collections::VecDeque;
use std::num::{NonZeroU8, NonZeroUsize};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::{Buf, BufMut};
use foca::{
    BroadcastHandler, Codec, Config, Foca, Header, Invalidates, Member, Message, Notification,
    PeriodicParams, Runtime, Timer,
};
use rand::rngs::StdRng;

use crate::protocol::settings::{Settings, Timing};
use crate::protocol::wire::{self, Broadcast, Id, Malformed, OVERHEAD};

pub(super) type Swim = Foca<Id, Tap, StdRng, BroadcastKeys>;

/// Incarnation that marks a Down update as a graceful leave. foca ignores the value there, and a
/// single update cannot be partly delivered.
pub(super) const LEFT: u16 = u16::MAX;

/// Minimum time to remember dead members, so that stale gossip cannot revive them.
const MIN_DEAD_RETENTION: Duration = Duration::from_secs(60 * 60);

/// Creates a foca instance without peers.
pub(super) fn swim(id: Id, settings: &Settings, rng: StdRng, tapped: &Tapped) -> Swim {
    Foca::with_custom_broadcast(id, config(settings, 1), rng, Tap(tapped.clone()), BroadcastKeys)
}

/// Returns foca's configuration for a cluster of `members` nodes.
pub(super) fn config(settings: &Settings, members: usize) -> Config {
    let timing = &settings.timing;
    let count = |count: usize| NonZeroUsize::new(count).unwrap_or(NonZeroUsize::MIN);
    let periodic_gossip = if timing.gossip_interval.is_zero() {
        None
    } else {
        Some(PeriodicParams {
            frequency: timing.gossip_interval,
            num_members: count(timing.gossip_nodes),
        })
    };
    Config {
        probe_period: timing.probe_interval,
        probe_rtt: timing.probe_timeout,
        num_indirect_probes: count(timing.indirect_checks),
        max_transmissions: transmissions(timing, members),
        suspect_to_down_after: suspicion_timeout(timing, members),
        remove_down_after: Some(dead_retention(timing)),
        max_packet_size: count(packet_size(settings)),
        notify_down_members: true,
        // Push/pull over TCP replaces these, and also works while the node is isolated.
        periodic_announce: None,
        periodic_announce_to_down_members: None,
        periodic_gossip,
    }
}

/// Returns the size of the largest foca packet that fits in a datagram, in bytes.
pub(super) fn packet_size(settings: &Settings) -> usize {
    settings.datagram.clamp(576, 65_507) - OVERHEAD
}

/// Returns the time for which dead members are remembered.
pub(super) fn dead_retention(timing: &Timing) -> Duration {
    timing.dead_timeout.max(MIN_DEAD_RETENTION)
}

/// Returns the number of times that a node sends each update, from 1 to 255.
fn transmissions(timing: &Timing, members: usize) -> NonZeroU8 {
    // If each peer sends an update k times, a node misses it with a probability of about e^-k. The
    // usual ⌈log10(n + 1)⌉ rounds miss too many deaths at fifty nodes.
    let others = members.saturating_sub(1) as f64;
    let rounds = (5.0 * others).log10().ceil().max(1.0) as u32;
    let times = timing.retransmit_mult.saturating_mul(rounds);
    NonZeroU8::new(u8::try_from(times).unwrap_or(u8::MAX)).unwrap_or(NonZeroU8::MIN)
}

/// Returns the suspicion timeout, less the interval that the failed probe already took.
pub(super) fn suspicion_timeout(timing: &Timing, members: usize) -> Duration {
    let scale = (members as f64).log10().max(1.0);
    let whole = timing.probe_interval.mul_f64(scale) * timing.suspicion_mult;
    whole.saturating_sub(timing.probe_interval).max(Duration::from_millis(1))
}

/// Data observed by the codec.
#[derive(Debug, Default)]
pub(super) struct Observations {
    /// Applied updates, in order.
    pub(super) applied: Vec<Member<Id>>,
    /// Message of the last encoded packet.
    pub(super) message: Option<Message<Id>>,
    /// The incarnation of this node.
    pub(super) incarnation: u16,
}

/// Shares the codec's observations with `Core`, since foca does not expose its codec.
#[derive(Debug, Clone, Default)]
pub(super) struct Tapped(Arc<Mutex<Observations>>);

impl Tapped {
    pub(super) fn lock(&self) -> MutexGuard<'_, Observations> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The codec of foca's packets. It also records what it encodes, as [`Observations`].
#[derive(Debug)]
pub(super) struct Tap(Tapped);

impl Codec<Id> for Tap {
    type Error = Malformed;

    fn encode_header(&mut self, header: &Header<Id>, buf: impl BufMut) -> Result<(), Malformed> {
        let mut observations = self.0.lock();
        observations.incarnation = header.src_incarnation;
        observations.message = Some(header.message.clone());
        wire::encode_header(header, buf)
    }

    fn decode_header(&mut self, buf: impl Buf) -> Result<Header<Id>, Malformed> {
        wire::decode_header(buf)
    }

    fn encode_member(&mut self, member: &Member<Id>, buf: impl BufMut) -> Result<(), Malformed> {
        self.0.lock().applied.push(member.clone());
        wire::encode_member(member, buf)
    }

    fn decode_member(&mut self, buf: impl Buf) -> Result<Member<Id>, Malformed> {
        wire::decode_member(buf)
    }
}

/// Assigns keys to custom broadcasts. Stale ones are filtered before they reach foca.
#[derive(Debug)]
pub(super) struct BroadcastKeys;

/// Key of the member that a broadcast describes.
#[derive(Debug)]
pub(super) struct Subject(u64);

impl Invalidates for Subject {
    fn invalidates(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl BroadcastHandler<Id> for BroadcastKeys {
    type Key = Subject;
    type Error = Malformed;

    fn receive_item(&mut self, data: &[u8], _: Option<&Id>) -> Result<Option<Subject>, Malformed> {
        match Broadcast::decode(data)? {
            Broadcast::Digest(digest) | Broadcast::Record(digest, _) => {
                Ok(Some(Subject(digest.key)))
            }
        }
    }
}

/// An action requested by foca.
#[derive(Debug)]
pub(super) enum Action {
    /// Sends an encoded packet. `message` is the message in its header.
    Send { to: Id, packet: Vec<u8>, message: Option<Message<Id>> },
    /// Runs a timer after a delay.
    Schedule(Timer<Id>, Duration),
    /// The last active peer is gone.
    Isolated,
    /// The first peer became active.
    Connected,
    /// This node was declared dead.
    DeclaredDead,
}

/// Collects the actions of one call to foca, which `Core` runs after the call.
#[derive(Debug)]
pub(super) struct Outbox {
    pub(super) actions: VecDeque<Action>,
    pub(super) tapped: Tapped,
}

impl Runtime<Id> for Outbox {
    fn notify(&mut self, notification: Notification<'_, Id>) {
        let action = match notification {
            Notification::Idle => Action::Isolated,
            Notification::Active => Action::Connected,
            Notification::Defunct => Action::DeclaredDead,
            // The codec observes member changes, and automatic rejoin is disabled.
            _ => return,
        };
        self.actions.push_back(action);
    }

    fn send_to(&mut self, to: Id, data: &[u8]) {
        let message = self.tapped.lock().message.take();
        self.actions.push_back(Action::Send { to, packet: data.to_vec(), message });
    }

    fn submit_after(&mut self, event: Timer<Id>, after: Duration) {
        self.actions.push_back(Action::Schedule(event, after));
    }
}
