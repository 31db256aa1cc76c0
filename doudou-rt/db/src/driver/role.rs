//! Checks again whether the server of a connection is the one that a new login would choose.
//!
//! Only a connection that had a choice has a [`Role`], so a single server pays nothing.

use std::time::{Duration, Instant};

use doudou_connect::topology::{READ_ONLY, Rank};

use super::remote::Remote;

/// The time after which the role is checked before the next use of a connection.
const ROLE_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The time that the server has to answer.
const ROLE_CHECK_TIMEOUT: Duration = Duration::from_secs(1);
/// The time after which a connection to a second choice makes way for a search of the first.
const FALLBACK_LIFETIME: Duration = Duration::from_secs(10);

pub(crate) struct Role {
    /// The rank of the server at the latest check. 0 is the first choice.
    rank: Rank,
    opened: Instant,
    checked: Instant,
}

impl Role {
    /// Returns the role of a new connection, if it was chosen from a list, or if a load balancer
    /// may also lead to a writer.
    pub(crate) fn new(rank: Rank, is_listed: bool) -> Option<Self> {
        if !is_listed && rank != READ_ONLY {
            return None;
        }
        let now = Instant::now();
        Some(Self { rank, opened: now, checked: now })
    }

    pub(crate) fn has_expired(&self) -> bool {
        self.rank > 0 && self.opened.elapsed() >= FALLBACK_LIFETIME
    }

    pub(crate) fn is_due(&self) -> bool {
        self.checked.elapsed() >= ROLE_CHECK_INTERVAL
    }

    /// Returns whether the server is at least as fit as before. `query` reads its current rank.
    pub(crate) async fn confirm(
        &mut self,
        remote: &Remote,
        query: impl Future<Output = Option<Rank>>,
    ) -> bool {
        let Ok(answer) = tokio::time::timeout(ROLE_CHECK_TIMEOUT, query).await else {
            // The other connections would each take as long to fail.
            remote.retire();
            return false;
        };
        let Some(rank) = answer.filter(|rank| *rank <= self.rank) else { return false };
        self.rank = rank;
        self.checked = Instant::now();
        true
    }
}
