//! A snapshot of the metrics from which a node derives its status.
//!
//! They are read from the text format, because the accessors of the `prometheus` crate depend on a
//! feature that a program may turn on.

use std::collections::BTreeMap;

use prometheus::core::Collector as _;
use prometheus::{IntCounterVec, TextEncoder};

use super::{Metrics, shared};

/// The process-wide metrics that a reading includes.
const FAMILIES: [&str; 4] =
    ["gdd_client_requests_total", "db_pool_wait_seconds", "db_pools_full", "db_table_changes"];

/// The value of each series, by its name with its labels.
#[derive(Clone)]
pub(crate) struct Reading(BTreeMap<String, u64>);

impl Reading {
    /// Reads the metrics of the process, and those of a server.
    pub(crate) fn take(server: Option<&Metrics>, failures: &IntCounterVec) -> Self {
        let mut families = shared().gather();
        #[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
        families.extend(doudou_db::gather());
        families.retain(|family| FAMILIES.contains(&family.name()));
        families.extend(failures.collect());
        if let Some(metrics) = server {
            for route in &metrics.routes {
                families.extend(route.requests.collect());
            }
            families.extend(metrics.overloaded.collect());
        }

        // The encoder rejects a family without series.
        families.retain(|family| !family.get_metric().is_empty());
        Self::parse(&TextEncoder::new().encode_to_string(&families).unwrap_or_default())
    }

    /// Parses Prometheus's text format. Lines that don't end in a whole number are skipped.
    pub(crate) fn parse(text: &str) -> Self {
        let mut values = BTreeMap::new();
        for line in text.lines() {
            if let Some((series, value)) = line.rsplit_once(' ')
                && let Ok(value) = value.parse::<u64>()
            {
                values.insert(series.to_owned(), value);
            }
        }
        Self(values)
    }

    /// Returns the growth of the counters.
    pub(crate) fn since(mut self, earlier: &Self) -> Self {
        for (series, value) in &mut self.0 {
            *value = value.saturating_sub(earlier.0.get(series).copied().unwrap_or(0));
        }
        self
    }

    /// Returns the series that begin with a text: the values of their labels in the order of the
    /// labels' names, and their own value.
    pub(crate) fn series(&self, start: &str) -> impl Iterator<Item = (Vec<&str>, u64)> {
        let chosen = self.0.iter().filter(move |(series, _)| series.starts_with(start));
        chosen.map(|(series, value)| (label_values(series), *value))
    }

    pub(crate) fn sum(&self, start: &str) -> u64 {
        self.series(start).map(|(_, value)| value).sum()
    }
}

/// Returns the quoted parts of a series such as `name{method="GET",path="/"}`.
fn label_values(series: &str) -> Vec<&str> {
    series.split('"').skip(1).step_by(2).collect()
}
