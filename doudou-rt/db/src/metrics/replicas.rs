//! The metrics of read replicas.
//!
//! `docs/reference/metrics.md` shows this table.
//!
//! | Metric | Type | Labels | Meaning |
//! |---|---|---|---|
//! | `db_replica_lag_seconds` | gauge | `server` | Replication lag: the time since the primary was first seen with a commit that this read replica lacks. It also grows while the replica is unreachable. |
//! | `db_replica_usable` | gauge | `server` | 1 if the read replica is reachable and within `DB_REPLICA_MAX_LAG`, otherwise 0. |
//! | `db_replica_reads_total` | counter | `server` | The reads of `db.replica()` that each replica has served. The server `primary` counts those that fell back. |

use std::sync::{Arc, Mutex, PoisonError, Weak};

use prometheus::{GaugeVec, IntCounterVec, IntGaugeVec, Opts, Registry};

use crate::driver::replicas::Node;

pub(crate) struct ReplicaMetrics {
    lag: GaugeVec,
    usable: IntGaugeVec,
    reads: IntCounterVec,
    nodes: Mutex<Vec<Weak<Node>>>,
}

impl ReplicaMetrics {
    pub(super) fn new(registry: &Registry) -> prometheus::Result<Self> {
        let labels = &["server"];
        let lag = GaugeVec::new(Opts::new("db_replica_lag_seconds", "Replication lag."), labels)?;
        let usable =
            IntGaugeVec::new(Opts::new("db_replica_usable", "Whether it serves reads."), labels)?;
        let reads =
            IntCounterVec::new(Opts::new("db_replica_reads_total", "Reads served."), labels)?;
        registry.register(Box::new(lag.clone()))?;
        registry.register(Box::new(usable.clone()))?;
        registry.register(Box::new(reads.clone()))?;
        Ok(Self { lag, usable, reads, nodes: Mutex::default() })
    }

    pub(crate) fn watch(&self, added: &[Arc<Node>]) {
        let mut nodes = self.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        nodes.retain(|node| node.strong_count() > 0);
        nodes.extend(added.iter().map(Arc::downgrade));
    }

    pub(crate) fn count_read(&self, server: &str) {
        self.reads.with_label_values(&[server]).inc();
    }

    /// Sets the gauges to the present state.
    pub(super) fn update(&self) {
        let nodes = self.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        self.lag.reset();
        self.usable.reset();
        for node in nodes.iter().filter_map(Weak::upgrade) {
            self.lag.with_label_values(&[&node.name]).set(node.lag().as_secs_f64());
            self.usable.with_label_values(&[&node.name]).set(node.is_usable().into());
        }
    }
}
