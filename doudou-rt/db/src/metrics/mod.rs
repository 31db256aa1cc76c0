//! The Prometheus metrics of all pools of the process.
//!
//! `docs/reference/metrics.md` shows this table.
//!
//! | Metric | Type | Labels | Meaning |
//! |---|---|---|---|
//! | `db_statement_seconds` | histogram | `table`, `operation` | Duration of statements. |
//! | `db_statement_errors_total` | counter | `table`, `operation` | Failed statements. |
//! | `db_pool_wait_seconds` | histogram | | Time spent waiting for a connection from the pool. On SQLite, it also covers the wait for other writers to finish. |
//! | `db_batch_reads` | histogram | | The number of reads that one round trip serves while reads are batched. |
//! | `db_batch_inserts` | histogram | | The number of inserts that one statement stores while inserts are batched. |
//! | `db_pool_connections` | gauge | `state` | Open connections: `idle` or `busy`. |
//! | `db_pools_full` | gauge | | Exhausted pools: all their connections are in use, or operations are waiting for one. |
//! | `db_table_changes` | gauge | `service`, `state` | The number of unfinished schema migrations. `state` is `postponed`, `left` (you must apply them yourself) or `failed` (1 if the last sync failed). |

#[cfg(any(feature = "mysql", feature = "postgres"))]
mod replicas;

use std::cell::RefCell;
use std::ptr;
use std::sync::{LazyLock, Mutex, PoisonError, Weak};

use prometheus::core::Collector;
use prometheus::proto::MetricFamily;
use prometheus::{
    Histogram, HistogramOpts, HistogramVec, IntCounterVec, IntGauge, IntGaugeVec, Opts, Registry,
};

use crate::driver::Pool;

pub(crate) struct Metrics {
    registry: Registry,
    statements: HistogramVec,
    pub(crate) errors: IntCounterVec,
    pub(crate) waits: Histogram,
    #[cfg_attr(
        not(any(feature = "mysql", feature = "pipeline")),
        expect(dead_code, reason = "nothing is batched")
    )]
    pub(crate) batches: Histogram,
    #[cfg_attr(not(feature = "mysql"), expect(dead_code, reason = "no insert is batched"))]
    pub(crate) insert_batches: Histogram,
    pub(crate) table_changes: IntGaugeVec,
    connections: IntGaugeVec,
    full: IntGauge,
    #[cfg(any(feature = "mysql", feature = "postgres"))]
    pub(crate) replicas: replicas::ReplicaMetrics,
    pools: Mutex<Vec<Weak<Pool>>>,
}

pub(crate) static METRICS: LazyLock<Metrics> =
    LazyLock::new(|| Metrics::new().expect("the names are valid and distinct"));

/// The table and the operation of a statement.
pub(crate) type Labels = [&'static str; 2];

/// The number of histograms that a thread keeps at hand.
const RECENT_SLOTS: usize = 61;

thread_local! {
    /// Histograms by the addresses of their labels. Finding one by its texts takes a shared lock.
    static RECENT: RefCell<[Option<(Labels, Histogram)>; RECENT_SLOTS]> =
        const { RefCell::new([const { None }; RECENT_SLOTS]) };
}

/// Records the duration of a statement.
pub(crate) fn observe_statement(labels: Labels, seconds: f64) {
    let [table, operation] = labels;
    let index = (table.as_ptr().addr() ^ operation.as_ptr().addr()) % RECENT_SLOTS;
    // The thread-local is unavailable while the thread exits.
    let _ = RECENT.try_with(|recent| match &mut recent.borrow_mut()[index] {
        Some(([cached_table, cached_operation], histogram))
            if ptr::eq(*cached_table, table) && ptr::eq(*cached_operation, operation) =>
        {
            histogram.observe(seconds);
        }
        slot => {
            let histogram = METRICS.statements.with_label_values(&labels);
            histogram.observe(seconds);
            *slot = Some((labels, histogram));
        }
    });
}

impl Metrics {
    fn new() -> prometheus::Result<Self> {
        let buckets = vec![0.0002, 0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10.0];
        let times = |name, help| HistogramOpts::new(name, help).buckets(buckets.clone());
        let labels = ["table", "operation"];
        let statements =
            HistogramVec::new(times("db_statement_seconds", "Duration of statements."), &labels)?;
        let errors = IntCounterVec::new(
            Opts::new("db_statement_errors_total", "Failed statements."),
            &labels,
        )?;
        let waits =
            Histogram::with_opts(times("db_pool_wait_seconds", "Time to get a connection."))?;
        let sizes = |name, help| {
            let buckets = vec![1.0, 2.0, 4.0, 8.0, 16.0, 32.0];
            Histogram::with_opts(HistogramOpts::new(name, help).buckets(buckets))
        };
        let batches = sizes("db_batch_reads", "Reads of a busy pool in one round trip.")?;
        let insert_batches = sizes("db_batch_inserts", "Inserts of a busy pool in one statement.")?;
        let connections =
            IntGaugeVec::new(Opts::new("db_pool_connections", "Open connections."), &["state"])?;
        let table_changes = IntGaugeVec::new(
            Opts::new("db_table_changes", "Unfinished changes of tables."),
            &["service", "state"],
        )?;
        let full = IntGauge::new("db_pools_full", "Pools whose connections are all in use.")?;
        let registry = Registry::new();
        let all: [Box<dyn Collector>; 8] = [
            Box::new(full.clone()),
            Box::new(table_changes.clone()),
            Box::new(statements.clone()),
            Box::new(errors.clone()),
            Box::new(waits.clone()),
            Box::new(batches.clone()),
            Box::new(insert_batches.clone()),
            Box::new(connections.clone()),
        ];
        all.into_iter().try_for_each(|metric| registry.register(metric))?;
        Ok(Self {
            #[cfg(any(feature = "mysql", feature = "postgres"))]
            replicas: replicas::ReplicaMetrics::new(&registry)?,
            registry,
            statements,
            errors,
            waits,
            batches,
            insert_batches,
            table_changes,
            connections,
            full,
            pools: Mutex::default(),
        })
    }

    pub(crate) fn watch(&self, pool: Weak<Pool>) {
        let mut pools = self.pools.lock().unwrap_or_else(PoisonError::into_inner);
        pools.retain(|pool| pool.strong_count() > 0);
        pools.push(pool);
    }
}

/// Returns the current metrics, or none if no database was opened.
pub fn gather() -> Vec<MetricFamily> {
    let Some(metrics) = LazyLock::get(&METRICS) else { return Vec::new() };
    let pools = metrics.pools.lock().unwrap_or_else(PoisonError::into_inner);

    let mut open = 0_usize;
    let mut idle = 0_usize;
    for pool in pools.iter().filter_map(Weak::upgrade) {
        let (open_in_pool, idle_in_pool) = pool.size();
        open += open_in_pool;
        idle += idle_in_pool;
    }
    metrics.connections.with_label_values(&["idle"]).set(idle as i64);
    metrics.connections.with_label_values(&["busy"]).set(open.saturating_sub(idle) as i64);

    let full = pools.iter().filter_map(Weak::upgrade).filter(|pool| pool.is_exhausted());
    metrics.full.set(full.count() as i64);
    #[cfg(any(feature = "mysql", feature = "postgres"))]
    metrics.replicas.update();
    metrics.registry.gather()
}
