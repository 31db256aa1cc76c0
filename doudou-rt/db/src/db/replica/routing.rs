//! Opens the read replicas of a pool, runs reads on them, and notes the writes that reads must see.

use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use doudou_context::Current;
use doudou_context::bookmark::{self, Bookmark, ReadHistory, Writes};
use futures_util::future::BoxFuture;

use crate::backend;
use crate::db::checkout::Checkout;
use crate::db::handle::{Db, record_wait};
use crate::db::operation::Operation;
use crate::db::read::Reading;
use crate::db::session::Session;
use crate::driver::Outcome;
use crate::driver::errors::warn_once;
use crate::driver::replicas::{Choice, Open, Replicas};
use crate::error::{Error, Result};
use crate::metrics::METRICS;
use crate::options::Options;
use crate::sql::{Use, View};

/// The longest wait of a read for a replica that has nearly caught up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(25);
/// The same for a job that has not written. It needs all commits before its start, so it would
/// rarely find a replica otherwise.
const JOB_CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);

impl Db {
    /// Starts to use the servers of `DB_REPLICAS`. The box keeps it from being compiled with every
    /// program.
    pub(in crate::db) fn open_replicas(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(self.start_replicas())
    }

    async fn start_replicas(&self) -> Result<()> {
        let shared = &*self.0.shared;
        if self.is_distributed() {
            return Err(Error::Config(
                "the log position of a Citus coordinator doesn't cover its workers; remove \
                 DB_REPLICAS"
                    .into(),
            ));
        }

        let mut nodes = Vec::new();
        for url in shared.options.replicas.targets() {
            for (name, mut target) in backend::admin(url)?.as_replicas()? {
                target.adopt_zone(&shared.options.target);
                nodes.push((name, Options { target, is_replica: true, ..shared.options.clone() }));
            }
        }

        let open: Open = |options| {
            Box::pin(async {
                backend::open(options).await.inspect(|pool| METRICS.watch(Arc::downgrade(pool)))
            })
        };
        let replicas = Replicas::start(&shared.pool, nodes, open).await?;
        METRICS.replicas.watch(&shared.replicas.get_or_init(|| replicas).nodes);
        bookmark::renew();
        Ok(())
    }

    /// Returns a handle whose reads go to the replicas, if the pool has any.
    pub(super) fn preferring_replicas(&self) -> Option<Self> {
        self.0.shared.replicas.get()?;
        let view = self.0.view.as_deref().cloned().unwrap_or_default();
        Some(self.with_view(View { usage: Use::Replicas(Arc::default()), ..view }))
    }

    /// Returns the replicas that may serve a read of this handle, and the handle's earlier reads.
    #[inline]
    pub(in crate::db) fn replica_route(&self) -> Option<(&Replicas, &ReadHistory)> {
        let Use::Replicas(history) = &self.0.view.as_ref()?.usage else { return None };
        let replicas = self.0.shared.replicas.get()?;
        if !self.is_open_pool() {
            return None;
        }
        Some((replicas, history))
    }

    /// Makes the caller's next reads see all that a read on the primary could have seen so far.
    pub(super) fn follow_primary(&self) {
        let Some((_, handle_history)) = self.replica_route() else { return };
        let caller = Current::caller();
        let history = caller.as_deref().map_or(handle_history, |caller| &caller.history);
        history.add(self.identity());
    }

    /// Runs a read on a replica that is recent enough for the caller, or else on the primary.
    pub(in crate::db) async fn read_anywhere(
        &self,
        (replicas, history): (&Replicas, &ReadHistory),
        operation: Operation,
        reading: Reading<'_>,
    ) -> Result<Outcome> {
        let caller = Current::caller();
        let caller = caller.as_deref();
        let history = caller.map_or(history, |caller| &caller.history);
        let can_wait =
            caller.is_some_and(|caller| caller.is_job && caller.writes() == Writes::None);
        let max_wait = if can_wait { JOB_CATCH_UP_TIMEOUT } else { CATCH_UP_TIMEOUT };

        let mut failure = None;
        if let Some(choice) = replicas.choose(Bookmark::of_caller(caller), history, max_wait).await
        {
            match self.read_on_replica(&choice, operation, reading).await {
                Ok(Some(outcome)) => {
                    history.add(choice.node.id());
                    METRICS.replicas.count_read(&choice.node.name);
                    return Ok(outcome);
                }
                Ok(None) => {}
                // A query that was stopped would overload the primary too, and one that tries to
                // write must not succeed there.
                Err(error @ (Error::Timeout | Error::ReadOnly)) => return Err(error),
                Err(error) => failure = Some((&choice.node.name, error)),
            }
        }

        let mut session = self.session(operation).await?;
        let outcome = reading.run(&mut session).await?;
        history.add(self.identity());
        METRICS.replicas.count_read("primary");
        if let Some((name, error @ (Error::Schema(_) | Error::Other(_)))) = failure {
            warn_once(format!(
                "a read failed on the replica {name}, so it ran on the primary: {error}"
            ));
        }
        Ok(outcome)
    }

    /// Returns `None` if the read needs the primary after all.
    async fn read_on_replica(
        &self,
        choice: &Choice<'_>,
        operation: Operation,
        reading: Reading<'_>,
    ) -> Result<Option<Outcome>> {
        let start = Instant::now();
        doudou_context::recording::begin_wait(start);
        let connection = choice.connect(start, self.tenant_id()).await;
        record_wait(start, connection.is_some());
        let Some(mut connection) = connection else { return Ok(None) };

        let session_id = connection.physical()?.tenure().and_then(|tenure| tenure.session);
        let session = self.0.shared.session(Checkout::Pooled(connection), operation, 0).await?;
        choice.watch(session_id, pin!(self.read_confirmed(choice, session, reading))).await
    }

    /// Returns `None` if the session lacks the needed commits.
    async fn read_confirmed(
        &self,
        choice: &Choice<'_>,
        mut session: Session<'_>,
        reading: Reading<'_>,
    ) -> Result<Option<Outcome>> {
        session.assume(self.0.view.as_ref());
        session.checkout.connection()?.is_read_only = true;
        if !choice.confirm(session.checkout.connection()?).await? {
            return Ok(None);
        }

        let outcome = reading.run(&mut session).await?;
        if !choice.confirm_again(session.checkout.connection()?).await? {
            return Ok(None);
        }
        Ok(Some(outcome))
    }
}

impl Session<'_> {
    /// Tells the connection whether the reads of replicas must see the writes of this session.
    #[inline]
    pub(in crate::db) fn track_writes(&mut self) -> Result<()> {
        if self.shared.replicas.get().is_some() {
            self.checkout.connection()?.tracks_writes =
                self.builder.view.as_ref().is_none_or(|view| matches!(view.usage, Use::Program));
        }
        Ok(())
    }
}
