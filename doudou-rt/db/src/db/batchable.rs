//! Decides which reads may join a batch of [`sharing`](super::sharing).
//!
//! A pipeline batches the reads with a bounded cost, or all if `DB_SHARE_READS` is set. A connection
//! that must merge its batch into one statement takes only reads by key.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use doudou_context::overload::Flow;
use sqlx::{AssertSqlSafe, SqlSafeStr as _};

use super::handle::Db;
use super::read::Build;
use super::sharing::Waiting;
use crate::driver::{BatchedRead, Batching, Pool};
use crate::error::Result;
use crate::sql::tree::Select;
use crate::sql::{Effect, Statement};

impl Db {
    /// Queues a query for batching, if the pool is busy and the query only reads. Returns `None` if
    /// the caller must run the query itself.
    ///
    /// `select` costs as much as the query of `build`. It is `None` if that cost is unknown.
    pub(super) fn join_lane(
        &self,
        select: Option<&Select>,
        build: Build<'_>,
    ) -> Result<Option<Waiting>> {
        let shared = &*self.0.shared;
        let Some((batching, flow)) = self.batching() else { return Ok(None) };

        let mut builder = shared.pool.source.builder();
        builder.assume(self.0.view.as_ref(), &shared.tenant_tables);
        let key = if batching.merges {
            let Some(key) = select.and_then(|select| select.merged_key(&builder)) else {
                return Ok(None);
            };
            key
        } else {
            // A handle for one tenant compares this column too, which may complete the key of an index.
            let tenant_column = |select: &Select| self.tenant_id().and(select.rows.shape.tenant());
            let is_bounded = |select: &Select| select.is_bounded(tenant_column(select));
            let may_join = shared.options.share_reads || select.is_some_and(is_bounded);
            if !may_join {
                return Ok(None);
            }
            // Only a merged batch needs a key.
            Vec::new()
        };

        let Statement { text, values, shape, effect, .. } = build(&builder)?;
        builder.can.check_size(text.as_str(), &values)?;
        // Don't batch a query with a raw SQL subquery, which may have to run as the role of
        // `DB_TENANT_ROLE`.
        if effect != Effect::None || builder.has_raw_query.load(Ordering::Relaxed) {
            return Ok(None);
        }
        // Only a session checks the widths of a table's columns.
        if builder.unchecked_table().is_some() {
            return Ok(None);
        }

        let statement = BatchedRead { text, values, shape: Some(shape), key };
        Ok(self.enter_lane(statement, builder, batching, flow))
    }

    /// Like [`Self::join_lane`], for [`Db::query_by_id`]. A pipeline takes no raw SQL.
    pub(super) fn join_lane_by_id(&self, sql: &str, id: &str) -> Option<Waiting> {
        let (batching, flow) = self.batching()?;
        if !batching.merges {
            return None;
        }

        let text = AssertSqlSafe(Arc::<str>::from(sql)).into_sql_str();
        let statement = BatchedRead { text, values: vec![id.into()], shape: None, key: vec!["id"] };
        self.enter_lane(statement, self.0.shared.pool.source.builder(), batching, flow)
    }

    /// Returns the limits of a batch and the caller's flow, if the caller's reads may join one now.
    fn batching(&self) -> Option<(Batching, Flow)> {
        let shared = &*self.0.shared;
        let batching = shared.pool.source.batching()?;
        if !shared.options.batch_reads {
            return None;
        }

        // With credit, batching continues although it has freed a connection.
        let is_busy = shared.lanes.has_credit() || shared.pool.is_exhausted();
        let has_settings = self.0.view.as_ref().is_some_and(|view| !view.settings.is_empty());
        if !is_busy || has_settings || Pool::serves_background() || !self.is_open_pool() {
            return None;
        }

        let flow = Flow::current(self.tenant_id());
        // The pool's queue keeps a request that may write from overtaking an abandoned one.
        let includes_writers = shared.options.share_reads && !batching.merges;
        if flow.writes() && !includes_writers {
            return None;
        }
        Some((batching, flow))
    }
}
