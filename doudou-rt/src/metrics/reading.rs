//! The values of the metrics by which a node judges itself.
//!
//! They are read from the text format, because the accessors of the `prometheus` crate depend on a
//! feature that a program may turn on.

use std::collections::BTreeMap;

use prometheus::core::Collector as _;
use prometheus::{IntCounterVec, TextEncoder};

use super::{Metrics, shared};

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
        let routes = server.iter().flat_map(|metrics| &metrics.routes);
        families.extend(routes.flat_map(|(requests, _)| requests.collect()));
        families.extend(server.iter().flat_map(|metrics| metrics.overloaded.collect()));
        families.retain(|family| !family.get_metric().is_empty());
        Self::parse(&TextEncoder::new().encode_to_string(&families).unwrap_or_default())
    }

    pub(crate) fn parse(text: &str) -> Self {
        let pairs = text.lines().filter_map(|line| line.rsplit_once(' '));
        Self(
            pairs
                .filter_map(|(series, value)| Some((series.into(), value.parse().ok()?)))
                .collect(),
        )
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
        chosen.map(|(series, value)| (series.split('"').skip(1).step_by(2).collect(), *value))
    }

    pub(crate) fn sum(&self, start: &str) -> u64 {
        self.series(start).map(|(_, value)| value).sum()
    }
}
