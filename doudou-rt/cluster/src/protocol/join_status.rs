//! Tracks whether this node has joined its cluster, why not, and which nodes it keeps out.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, SystemTime};

use rand::Rng;

use super::roster::Peer;
use super::{Clock, Core, Transport};

/// Time for which a failed join is reported. A node that keeps failing retries sooner.
const FAILURE_LIFETIME: Duration = Duration::from_secs(30);

/// Maximum number of rejected nodes that are reported.
const MAX_REJECTED: usize = 16;

/// The results of joining, in both directions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct JoinStatus {
    /// The state of this node.
    pub state: JoinState,
    /// Whether the state has ever been [`JoinState::Joined`].
    pub has_joined: bool,
    /// Whether an attempt to join has found that every seed is this node itself.
    pub is_own_only_seed: bool,
    /// The nodes that this node has rejected in the last 30 s, unless they have joined since.
    pub rejected: Vec<RejectedJoin>,
}

/// Whether a node has joined its cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum JoinState {
    /// No other member is known, but no seed has failed: the node has just started, or is the first.
    #[default]
    Alone,
    /// No other member is known, because joining fails.
    Failed(JoinFailure),
    /// Another member is alive or suspect.
    Joined,
}

/// The reason why a node can't join.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct JoinFailure {
    /// The seed or the name, and what is wrong with it.
    pub cause: String,
    /// The next step for the operator.
    pub advice: &'static str,
    /// Whether a running peer has turned the node away, so that waiting won't help.
    pub is_rejection: bool,
}

/// A node that tries to join, and is rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RejectedJoin {
    /// Its address. Its name may be unreadable, as with a wrong key.
    pub from: IpAddr,
    /// The reason for the rejection.
    pub cause: String,
    /// The next step for the operator.
    pub advice: &'static str,
    /// The time of its first rejection for this cause.
    pub since: SystemTime,
}

impl fmt::Display for JoinFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.cause, self.advice)
    }
}

impl fmt::Display for RejectedJoin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a node at {} can't join: {}; {}", self.from, self.cause, self.advice)
    }
}

/// The recent failures from which a [`JoinStatus`] is made.
#[derive(Debug, Default)]
pub(super) struct JoinLog {
    has_joined: bool,
    is_own_only_seed: bool,
    failure: Option<Recent<JoinFailure>>,
    rejections: Vec<Rejection>,
}

/// A value that is reported for [`FAILURE_LIFETIME`] after its latest occurrence.
#[derive(Debug)]
struct Recent<T> {
    value: T,
    /// The time of its latest occurrence.
    at: Duration,
}

impl<T> Recent<T> {
    fn has_expired(&self, now: Duration) -> bool {
        now >= self.at + FAILURE_LIFETIME
    }
}

/// The rejected joins from one IP address that have the same cause.
#[derive(Debug)]
struct Rejection {
    latest_sender: SocketAddr,
    report: Recent<RejectedJoin>,
}

impl Rejection {
    /// Returns whether the active `peer` appears to be the rejected node, which has joined since.
    fn is_resolved_by(&self, peer: &Peer) -> bool {
        if peer.id.addr == self.latest_sender {
            return true;
        }
        // An unreadable sender's port is unknown. If the new member is another node of its machine,
        // the next rejection comes soon.
        peer.id.addr.ip() == self.latest_sender.ip() && peer.since_now >= self.report.at
    }
}

impl<T: Transport, C: Clock, R: Rng> Core<T, C, R> {
    /// Returns the current status, and forgets the failures that no longer apply.
    pub(crate) fn join_status(&mut self) -> JoinStatus {
        let now = self.clock.now();
        let is_joined = self.roster.active_len() > 0;
        let is_own_only_seed = self.is_own_only_seed();
        let log = &mut self.join_log;
        log.has_joined |= is_joined;
        // Each attempt resolves the seeds again, and the status must not flap meanwhile.
        log.is_own_only_seed |= is_own_only_seed;

        log.failure.take_if(|failure| is_joined || failure.has_expired(now));
        log.rejections.retain(|rejection| {
            let has_joined = self.roster.active().any(|peer| rejection.is_resolved_by(peer));
            // A seed also contacts itself.
            let is_own = rejection.latest_sender == self.id.addr;
            !has_joined && !is_own && !rejection.report.has_expired(now)
        });

        let state = match &log.failure {
            Some(failure) => JoinState::Failed(failure.value.clone()),
            None if is_joined => JoinState::Joined,
            None => JoinState::Alone,
        };
        let rejected =
            log.rejections.iter().map(|rejection| rejection.report.value.clone()).collect();
        JoinStatus {
            state,
            has_joined: log.has_joined,
            is_own_only_seed: log.is_own_only_seed,
            rejected,
        }
    }

    /// Records why this node couldn't join.
    pub(super) fn note_join_failure(&mut self, failure: JoinFailure) {
        let now = self.clock.now();
        let was_rejected = self
            .join_log
            .failure
            .as_ref()
            .is_some_and(|previous| previous.value.is_rejection && !previous.has_expired(now));

        // One seed that is down must not hide that another one rejects this node.
        if was_rejected && !failure.is_rejection {
            return;
        }
        self.join_log.failure = Some(Recent { value: failure, at: now });
    }

    /// Records that this node has rejected another. `sender` is its gossip address if its request
    /// was readable, and otherwise the address of its connection.
    pub(super) fn note_rejected_join(
        &mut self,
        sender: SocketAddr,
        cause: String,
        advice: &'static str,
    ) {
        let from = sender.ip();
        let now = self.clock.now();
        let since = self.wall_time();

        let rejections = &mut self.join_log.rejections;
        let repeated = rejections.iter_mut().find(|rejection| {
            rejection.report.value.from == from && rejection.report.value.cause == cause
        });
        if let Some(rejection) = repeated {
            rejection.latest_sender = sender;
            rejection.report.at = now;
        } else if rejections.len() < MAX_REJECTED {
            let value = RejectedJoin { from, cause, advice, since };
            rejections.push(Rejection { latest_sender: sender, report: Recent { value, at: now } });
        }
    }
}
