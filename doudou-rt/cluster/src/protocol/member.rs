//! The members of a cluster, as a node sees them.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::SystemTime;

use super::record::Record;

/// A node in the cluster.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Member {
    /// Node name (`GDD_MEM_NAME`), unique among live nodes.
    pub name: Arc<str>,
    /// Gossip address, for UDP and TCP.
    pub address: SocketAddr,
    /// Increases with every restart. Usually the start time in Unix milliseconds, but only its
    /// order is reliable.
    pub generation: u64,
    /// State of the member as seen by this node.
    pub state: MemberState,
    /// Time at which this node saw the member enter that state.
    pub since: SystemTime,
    /// Metadata published by the member, or `None` until it arrives.
    pub record: Option<Arc<Record>>,
}

impl Member {
    /// Creates a live member whose generation is the start time in its record.
    #[must_use]
    pub fn new(name: &str, address: SocketAddr, since: SystemTime, record: Record) -> Self {
        Self {
            name: name.into(),
            address,
            generation: record.registered_at,
            state: MemberState::Alive,
            since,
            record: Some(Arc::new(record)),
        }
    }
}

/// The state of a member as seen by the local node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum MemberState {
    /// The member responds to probes.
    Alive,
    /// The member missed a probe and has time to refute the suspicion.
    Suspect,
    /// The member announced its departure.
    Left,
    /// The member did not refute a suspicion in time.
    Dead,
}

impl MemberState {
    /// Returns `alive`, `suspect`, `left` or `dead`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Alive => "alive",
            Self::Suspect => "suspect",
            Self::Left => "left",
            Self::Dead => "dead",
        }
    }

    /// Returns whether the state is alive or suspect.
    #[must_use]
    pub const fn is_active(self) -> bool {
        matches!(self, Self::Alive | Self::Suspect)
    }
}

impl fmt::Display for MemberState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// An immutable snapshot of the member list.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Members {
    /// Members sorted by name, including this node. Departed and dead members stay listed for
    /// `GDD_MEM_DEAD_TIMEOUT`.
    pub all: Vec<Member>,
    /// Name of this node. Empty until the node starts.
    pub this: Arc<str>,
}

impl Members {
    /// Finds a member by name.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Member> {
        let index = self.all.binary_search_by(|member| (*member.name).cmp(name)).ok()?;
        self.all.get(index)
    }

    /// Returns the members that are alive or suspect.
    pub fn active(&self) -> impl Iterator<Item = &Member> {
        self.all.iter().filter(|member| member.state.is_active())
    }
}

/// A membership change observed by this node.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Event {
    /// Time at which this node observed the change.
    pub at: SystemTime,
    /// The name of the member.
    pub member: Arc<str>,
    /// The kind of change.
    pub kind: EventKind,
}

impl Event {
    /// Creates an event about the named member.
    #[must_use]
    pub fn new(at: SystemTime, member: &str, kind: EventKind) -> Self {
        Self { at, member: member.into(), kind }
    }
}

/// A kind of membership change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum EventKind {
    /// The member joined or rejoined.
    Joined,
    /// The member missed a probe.
    Suspected,
    /// The member refuted a suspicion.
    Restored,
    /// The member announced its departure.
    Left,
    /// The member was declared dead.
    Died,
    /// The member's record, address or generation changed.
    Updated,
    /// Another live node claimed the member's name and was rejected.
    Conflicted,
}

impl EventKind {
    /// Returns `joined`, `suspected`, `restored`, `left`, `died`, `updated` or `conflicted`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Joined => "joined",
            Self::Suspected => "suspected",
            Self::Restored => "restored",
            Self::Left => "left",
            Self::Died => "died",
            Self::Updated => "updated",
            Self::Conflicted => "conflicted",
        }
    }
}

impl fmt::Display for EventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
