//! Opens the connections of a pool.

use std::sync::Arc;

use doudou_connect::mysql::zone::Clock;
use doudou_connect::topology;
use sqlx::Executor as _;
use tokio::time::timeout;

use super::clock::Stamps;
use super::fence::Fence;
use super::hosts::{self, Address, Host};
use super::identity::Identity;
use super::physical::MySqlPhysical;
use super::{batch, session};
use crate::driver::remote::{self, Kill, Refusal, Remote, Sighting, Tenure};
use crate::driver::role::Role;
use crate::driver::{Batching, Search, StoredCode};

pub(super) struct Server {
    pub(super) remote: Remote,
    /// There is at least one.
    pub(super) addresses: Vec<Arc<Address>>,
    pub(super) allows_unsafe_topology: bool,
    /// The declared time zone, unless all is in UTC.
    pub(super) clock: Option<Arc<Clock>>,
    /// `None` unless the clock is wrong.
    pub(super) stamps: Option<Stamps>,
    pub(super) is_vitess: bool,
}

impl Server {
    /// Whether the writer is chosen from a host list.
    pub(super) fn is_listed(&self) -> bool {
        self.addresses.len() > 1
    }
}

impl remote::Server for Server {
    type PhysicalConnection = MySqlPhysical;
    type Identity = Identity;

    fn batching(&self) -> Option<Batching> {
        // Vitess sends a read by key to one shard, but might send a merged one to all.
        if self.is_vitess {
            return None;
        }
        Some(Batching { max_reads: batch::MAX_READS, merges: true })
    }

    fn remote(&self) -> &Remote {
        &self.remote
    }

    fn forget_statements(&self) {
        self.stamps.iter().for_each(Stamps::mark_stale);
    }

    async fn log_in(self: &Arc<Self>, mut tenure: Tenure) -> Result<MySqlPhysical, Refusal> {
        // With the argument `true`, `note_role` changes nothing.
        let was_writable = self.remote.note_role(true);
        let prefers_writer =
            was_writable && !self.allows_unsafe_topology && !self.remote.is_replica;
        let host = |address: &Arc<Address>| Host { address: Arc::clone(address), prefers_writer };
        let hosts: Vec<_> = self.addresses.iter().map(host).collect();
        let ((mut inner, variables), rank) =
            Box::pin(topology::choose(&hosts)).await.map_err(hosts::join)?;

        let node = &variables.node;
        if let Err(error) = node.admit(self.allows_unsafe_topology) {
            remote::close(inner).await;
            return Err(Refusal { message: error.to_string(), is_full: false, may_pass: false });
        }
        self.remote.note_role(node.is_read_only);
        tenure.is_read_only = node.is_read_only;

        let complete = async {
            let identity = Identity::of(&mut inner, &variables).await;
            if self.remote.is_replica {
                // The server's `read_only` may be off, and doesn't restrict an administrator.
                inner.execute("SET SESSION TRANSACTION READ ONLY").await?;
            }
            let fence = match &node.galera {
                Some(galera) if !self.allows_unsafe_topology && !self.remote.is_replica => {
                    Fence::open(&mut inner, &galera.id).await?
                }
                _ => None,
            };
            session::read_current(&mut inner, node).await.map(|()| (identity, fence))
        };
        let completed = timeout(self.addresses[0].options.connect_timeout, complete).await;
        let (identity, fence) =
            completed.map_err(|_| hosts::timed_out())?.map_err(|error| hosts::refusal(&error))?;

        let mut physical = MySqlPhysical::new(inner, Arc::clone(self), variables, identity, tenure);
        physical.role = Role::new(rank, self.is_listed());
        physical.fence = fence;
        Ok(physical)
    }

    /// The server doesn't enforce `READS SQL DATA`, and its triggers can't skip a row.
    fn search(code: StoredCode<'_>) -> Option<Search> {
        super::stored::search(code)
    }

    async fn kill(
        physical: &mut MySqlPhysical,
        session: &Identity,
        extent: Kill,
    ) -> sqlx::Result<Sighting> {
        session.kill(physical, extent).await
    }
}
