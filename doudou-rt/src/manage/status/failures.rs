//! Counts the failed and rejected requests of each route, and keeps their reasons. This works without
//! recording, and costs a successful request nothing.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use http::StatusCode;
use prometheus::{IntCounterVec, Opts};

use super::FAILURE_RETENTION;
use crate::context::blame::{Blame, Dependency};
use crate::metrics::Metrics;
use crate::recording::cut;

/// The reasons for the server errors of a route.
#[derive(Clone, Default)]
struct Reasons {
    last_error: Option<String>,
    /// The last time at which each dependency failed the route.
    blamed: BTreeMap<Dependency, Instant>,
}

pub(crate) struct Failures {
    pub(super) counter: IntCounterVec,
    reasons: Mutex<HashMap<String, Reasons>>,
}

impl Failures {
    pub(crate) fn new(metrics: Option<&Metrics>) -> prometheus::Result<Arc<Self>> {
        let counter = Opts::new("http_requests_failed_total", "Requests that got a 429 or a 5xx.");
        let counter = IntCounterVec::new(counter, &["method", "path", "status"])?;
        if let Some(metrics) = metrics {
            metrics.show(counter.clone())?;
        }
        Ok(Arc::new(Self { counter, reasons: Mutex::default() }))
    }

    /// Counts a request. Its error must be redacted.
    pub(crate) fn add(&self, method: &str, path: &str, status: StatusCode, blame: Blame) {
        self.counter.with_label_values(&[method, path, status.as_str()]).inc();
        if status.is_server_error() {
            let now = Instant::now();
            let mut reasons = self.reasons.lock().unwrap_or_else(PoisonError::into_inner);
            let Reasons { last_error, blamed } =
                reasons.entry(format!("{method} {path}")).or_default();
            *last_error = blame.error.map(|error| cut(&error, 2000));
            blamed.retain(|_, time| now - *time < FAILURE_RETENTION);
            blamed.extend(blame.dependencies.into_iter().map(|dependency| (dependency, now)));
        }
    }

    /// Returns the reasons for the last failures of `METHOD /pattern`.
    pub(super) fn of(&self, route: &str) -> Blame {
        let reasons = self.reasons.lock().unwrap_or_else(PoisonError::into_inner);
        let Reasons { last_error, blamed } = reasons.get(route).cloned().unwrap_or_default();
        Blame { error: last_error, dependencies: blamed.into_keys().collect() }
    }
}
