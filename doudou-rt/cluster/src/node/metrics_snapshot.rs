//! Shares a node's counters with the metrics collector.

use std::sync::{Arc, Mutex, PoisonError};

use prometheus::{Histogram, HistogramOpts};

use super::acceptor::{Acceptor, Rejections};
use crate::protocol::Counters;

/// The counters that a node last published.
#[derive(Debug)]
pub(crate) struct MetricsSnapshot {
    acceptor: Arc<Acceptor>,
    /// Protocol counters and the number of unsent datagrams.
    counts: Mutex<(Counters, u64)>,
    /// Durations of successful TCP exchanges, in seconds.
    pub(super) times: Histogram,
}

impl MetricsSnapshot {
    pub(super) fn new(acceptor: Arc<Acceptor>) -> prometheus::Result<Self> {
        let times =
            HistogramOpts::new("gdd_mem_exchange_seconds", "Duration of successful TCP exchanges.");
        Ok(Self { acceptor, counts: Mutex::default(), times: Histogram::with_opts(times)? })
    }

    pub(super) fn set(&self, counters: &Counters, unsent: u64) {
        *self.counts.lock().unwrap_or_else(PoisonError::into_inner) = (counters.clone(), unsent);
    }

    pub(super) fn counts(&self) -> (Counters, u64) {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn rejections(&self) -> &Rejections {
        &self.acceptor.rejections
    }
}
