//! Opens the connections of a pool, and cancels or terminates the server sessions of abandoned
//! connections.
//!
//! Each statement here is a single `Query` message without arguments, so a pooler can't split it
//! over two sessions.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use doudou_connect::Zone;
use doudou_connect::postgres::{self, Opened, Retryability};
use sqlx::postgres::PgRow;
use sqlx::{AssertSqlSafe, Executor as _, PgConnection, Row as _};

use super::physical::PostgresPhysical;
use super::rows::RawRows;
use super::{settings, stored};
#[cfg(feature = "pipeline")]
use crate::driver::Batching;
use crate::driver::remote::{self, Activity, Kill, Refusal, Remote, SessionId, Sighting, Tenure};
use crate::driver::role::Role;
use crate::driver::{Search, StoredCode};

/// Switches back to the login role for the rest of a multi-statement query. Under another role, the
/// query could not see the login role's sessions.
const AS_LOGIN_ROLE: &str = "SET LOCAL ROLE NONE";

/// Selects the server's process id and the transaction's start time, which [`Identity::read`]
/// decodes.
pub(super) const IDENTIFY: &str = "SELECT pg_backend_pid(), now()";

pub(super) struct Server {
    pub(super) remote: Remote,
    pub(super) target: postgres::Options,
    /// The declared time zone, unless it is UTC.
    pub(super) zone: Option<Zone>,
    /// The longest time that an operation waits for a connection.
    pub(super) wait: Duration,
    /// A counter that is incremented to make all connections discard their prepared statements
    /// after a schema change.
    ///
    /// The server keeps a prepared statement's parameter types. After a column has become `citext`,
    /// for example, an old statement would silently go on comparing case-sensitively.
    pub(super) epoch: AtomicU64,
    /// Whether the most recent login detected a connection pooler.
    expects_pooler: AtomicBool,
    /// Whether the most recent login found that each transaction must set the search path. Even a
    /// read then needs a transaction.
    has_prelude: AtomicBool,
}

/// Identifies a server session by its process id, and the start time of the session or transaction
/// in microseconds.
///
/// The process id alone isn't enough: another server or a later client may have the same one.
#[derive(Clone)]
pub(super) struct Identity {
    process: i32,
    start: i64,
    /// The start time of the server, which identifies it behind a load balancer. It is
    /// `None` behind a pooler.
    server: Option<i64>,
}

impl Identity {
    /// Returns a query for the server's process id and the transaction's start time, which
    /// [`Self::of_row`] decodes.
    pub(super) fn query() -> String {
        format!("SELECT pg_backend_pid(), {}", microseconds("now()"))
    }

    pub(super) fn of_row(row: &PgRow) -> Option<Self> {
        Some(Self {
            process: row.try_get(0).ok()?,
            start: row.try_get(1).ok()?,
            server: if row.len() > 2 { row.try_get(2).ok() } else { None },
        })
    }

    pub(super) fn read(rows: &RawRows) -> std::io::Result<Self> {
        /// The microseconds from the Unix epoch to 2000-01-01, the epoch of PostgreSQL's binary
        /// timestamps.
        const EPOCH: i64 = 946_684_800_000_000;
        let start = i64::from_be_bytes(rows.fixed(0, 1)?).saturating_add(EPOCH);
        Ok(Self { process: i32::from_be_bytes(rows.fixed(0, 0)?), start, server: None })
    }
}

fn microseconds(time: &str) -> String {
    format!("(extract(epoch FROM {time}) * 1000000)::int8")
}

async fn identify(physical: &mut PgConnection, sql: String) -> sqlx::Result<Option<Identity>> {
    let row = physical.fetch_all(AssertSqlSafe(sql)).await?.pop();
    Ok(row.as_ref().and_then(Identity::of_row))
}

pub(super) async fn is_read_only(physical: &mut PgConnection) -> sqlx::Result<bool> {
    physical.fetch_one("SELECT current_setting('transaction_read_only')::bool").await?.try_get(0)
}

/// Implements `PhysicalConnection::activity`.
pub(super) async fn activity(physical: &mut PgConnection) -> sqlx::Result<Vec<Activity>> {
    let sql = format!(
        "{AS_LOGIN_ROLE}; SELECT pid::int8, (wait_event_type = 'Lock') IS TRUE FROM pg_stat_activity \
         WHERE usename = session_user AND datname = current_database() AND pid <> pg_backend_pid() \
         AND state IN ('active', 'disabled') AND wait_event IS DISTINCT FROM 'ClientRead'"
    );
    let read = |row: &PgRow| {
        Ok(Activity { id: row.try_get(0).map(i64::cast_unsigned)?, is_blocked: row.try_get(1)? })
    };
    physical.fetch_all(AssertSqlSafe(sql)).await?.iter().map(read).collect()
}

impl Server {
    pub(super) fn new(
        remote: Remote,
        target: postgres::Options,
        zone: Option<Zone>,
        is_pooled: bool,
        wait: Duration,
    ) -> Self {
        Self {
            remote,
            target,
            zone,
            wait,
            epoch: 0.into(),
            expects_pooler: is_pooled.into(),
            has_prelude: false.into(),
        }
    }

    /// Returns the options for a new connection. Once the pool has seen a server that accepts
    /// writes, they prefer the primary to a standby.
    pub(super) fn present_target(&self) -> postgres::Options {
        let mut target = self.target.clone();
        // With the argument `true`, `note_role` changes nothing. It only returns whether the server
        // has ever accepted writes.
        target.prefers_primary = self.remote.note_role(true);
        target
    }

    /// Opens a connection. Behind a pooler, sqlx's statement cache must be off, so that it uses
    /// only unnamed statements. If a pooler is detected unexpectedly, this reconnects with the
    /// cache off.
    async fn open(&self) -> Result<Opened, Refusal> {
        loop {
            let mut target = self.present_target();
            let is_expected = self.expects_pooler.load(Ordering::Relaxed);
            if is_expected {
                target.statement_cache_capacity = 0;
            }
            let opened =
                postgres::attempt(&target).await.map_err(|(message, retryability)| Refusal {
                    message,
                    is_full: retryability == Retryability::Full,
                    may_pass: retryability != Retryability::Lasting,
                })?;
            self.expects_pooler.store(opened.is_pooled, Ordering::Relaxed);
            if is_expected || !opened.is_pooled {
                return Ok(opened);
            }
        }
    }
}

impl remote::Server for Server {
    type PhysicalConnection = PostgresPhysical;
    type Identity = Identity;

    #[cfg(feature = "pipeline")]
    fn batching(&self) -> Option<Batching> {
        let can_batch =
            self.target.wants_shared_socket && !self.has_prelude.load(Ordering::Relaxed);
        can_batch.then_some(Batching { max_reads: 64, merges: false })
    }

    fn remote(&self) -> &Remote {
        &self.remote
    }

    fn forget_statements(&self) {
        self.epoch.fetch_add(1, Ordering::Relaxed);
    }

    async fn log_in(self: &Arc<Self>, mut tenure: Tenure) -> Result<PostgresPhysical, Refusal> {
        let opened = self.open().await?;
        #[cfg(feature = "pipeline")]
        let request = if opened.is_pooled { postgres::CancelRequest::of(&opened) } else { None };
        let Opened { mut connection, shared_socket, is_pooled, is_read_only, rank, .. } = opened;
        self.remote.note_role(is_read_only);
        tenure.is_read_only = is_read_only;

        let failed = |error: sqlx::Error| Refusal {
            message: postgres::describe(&error),
            is_full: false,
            may_pass: true,
        };
        let prelude =
            settings::apply(&mut connection, &self.target, is_pooled).await.map_err(failed)?;

        let mut identity = None;
        if !is_pooled {
            let [start, server] = ["backend_start", "pg_postmaster_start_time()"].map(microseconds);
            let sql = format!(
                "{AS_LOGIN_ROLE}; SELECT pid, {start}, {server} \
                 FROM pg_stat_get_activity(pg_backend_pid())"
            );
            identity = identify(&mut connection, sql).await.unwrap_or(None);
        }
        tenure.session = identity.as_ref().map(|identity| {
            SessionId::new(identity.server, identity.process.cast_unsigned().into())
        });

        self.has_prelude.store(prelude.is_some(), Ordering::Relaxed);
        let mut physical = PostgresPhysical::new(
            connection,
            shared_socket,
            Arc::clone(self),
            tenure,
            is_pooled,
            identity,
            prelude,
        );
        physical.role = Role::new(rank, self.target.follows_roles() || self.remote.is_replica);
        #[cfg(feature = "pipeline")]
        if is_pooled {
            physical.cancel_request = request.map(Box::new);
            physical.probe_pooler().await.map_err(failed)?;
        }
        Ok(physical)
    }

    fn search(code: StoredCode<'_>) -> Option<Search> {
        stored::search(code)
    }

    async fn kill(
        physical: &mut PostgresPhysical,
        session: &Identity,
        extent: Kill,
    ) -> sqlx::Result<Sighting> {
        let Identity { process, start, server } = session;
        if server.is_some() && physical.identity.as_ref().is_some_and(|own| own.server != *server) {
            return Ok(Sighting::Elsewhere);
        }
        let action = if extent == Kill::Statement { "cancel" } else { "terminate" };
        let [login, begin] = ["backend_start", "xact_start"].map(microseconds);
        let sql = format!(
            "{AS_LOGIN_ROLE}; SELECT pg_{action}_backend(pid) FROM pg_stat_get_activity({process}) \
             WHERE {start} IN ({login}, {begin})"
        );
        let rows = physical.inner.fetch_all(AssertSqlSafe(sql)).await?;
        Ok(if rows.is_empty() { Sighting::Absent } else { Sighting::Present })
    }
}
