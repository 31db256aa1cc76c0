//! TCP messages: one request and one response per connection. Variant order is part of the wire
//! format. Trailing bytes are ignored, so later versions can extend a message.

use foca::{Member, State};
use serde::{Deserialize, Serialize};

use super::packet::Malformed;
use super::{Digest, Id};

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Request {
    /// Push/pull state exchange.
    Sync {
        from: Hello,
        purpose: Purpose,
        /// Hash of the sender's state.
        known: u64,
        members: Vec<Update>,
        digests: Vec<Digest>,
        /// Records pushed by the sender, which may include its own.
        records: Vec<Body>,
    },
    /// Fetches the records of these members.
    Pull { keys: Vec<u64> },
    /// Retries over TCP a foca ping that got no UDP ack.
    Ping { packet: Vec<u8> },
    /// Requests the receiver's identity.
    Who,
    /// Announces a departure.
    Leave { id: Id },
    /// Claims the receiver's name.
    Claim { from: Hello },
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Answer {
    Sync {
        from: Hello,
        verdict: Verdict,
        /// The highest generation that was seen under the name of the sender.
        seen: u64,
        members: Vec<Update>,
        digests: Vec<Digest>,
        /// Records that the requester lacks, up to the size limit.
        records: Vec<Body>,
    },
    Records {
        records: Vec<Body>,
    },
    /// The ack packet, or empty if there is none.
    Pong {
        packet: Vec<u8>,
    },
    Who {
        from: Hello,
    },
    Done,
    /// Response to a claim. `yields` is whether the responder gave up the name.
    Claimed {
        from: Hello,
        yields: bool,
    },
}

/// The identity of a sender.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Hello {
    pub(crate) id: Id,
    pub(crate) incarnation: u16,
    /// First generation of the process. In a name conflict, the older process wins.
    pub(crate) origin: u64,
}

/// The purpose of a push/pull.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Purpose {
    /// Join or rejoin. Carries the sender's full state.
    Join,
    /// Check for differences. Carries only the state hash.
    Compare,
    /// Deliver state that the receiver lacks.
    Push,
}

/// The result of a push/pull.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Verdict {
    /// Accepted. The response carries the receiver's state.
    Welcome,
    /// The sender and the receiver already have the same state.
    Same,
    /// The node contacted itself.
    Yourself,
    /// The name is known with this or a higher generation. Retry with a higher one.
    Outdated,
    /// The current holder of the name is being probed. Retry shortly.
    Wait,
    /// Another live node holds the name.
    Taken,
    /// The member limit is reached.
    Full,
}

/// A membership update.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Update {
    pub(crate) id: Id,
    pub(crate) incarnation: u16,
    pub(crate) state: UpdateState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum UpdateState {
    Alive,
    Suspect,
    Down,
}

impl Update {
    pub(crate) fn new(id: Id, incarnation: u16, state: State) -> Self {
        let state = match state {
            State::Alive => UpdateState::Alive,
            State::Suspect => UpdateState::Suspect,
            State::Down => UpdateState::Down,
        };
        Self { id, incarnation, state }
    }

    pub(crate) fn into_member(self) -> Member<Id> {
        let state = match self.state {
            UpdateState::Alive => State::Alive,
            UpdateState::Suspect => State::Suspect,
            UpdateState::Down => State::Down,
        };
        Member::new(self.id, self.incarnation, state)
    }
}

/// A record, as its member encoded it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Body {
    pub(crate) digest: Digest,
    pub(crate) bytes: Vec<u8>,
}

impl Request {
    pub(crate) fn encode(&self) -> Vec<u8> {
        // Serializing this type cannot fail.
        postcard::to_vec(self).unwrap_or_default()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, Malformed> {
        postcard::take_from_bytes(bytes).map(|(request, _)| request).map_err(|_| Malformed)
    }
}

impl Answer {
    pub(crate) fn encode(&self) -> Vec<u8> {
        // Serializing this type cannot fail.
        postcard::to_vec(self).unwrap_or_default()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, Malformed> {
        postcard::take_from_bytes(bytes).map(|(answer, _)| answer).map_err(|_| Malformed)
    }
}
