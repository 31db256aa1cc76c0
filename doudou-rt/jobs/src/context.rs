//! The stored facts of a job that have no column: its origin, its options and its counters.

use std::time::Instant;

use doudou_context::bookmark::Caller;
use doudou_context::{Current, TRACEPARENT, TraceContext};
use http::HeaderMap;
use serde::{Deserialize, Serialize};

use crate::cron::{Missed, Rule};

/// The rank of a job among the due jobs of its method.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Priority {
    /// Starts before all others.
    High,
    /// The default.
    #[default]
    Normal,
    /// Starts only while no other job of the method is due.
    Low,
}

/// A schedule that was created at run time.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Recurrence {
    pub(crate) name: String,
    pub(crate) rule: Rule,
    pub(crate) missed: Missed,
    /// The time up to which the ticks are stored.
    pub(crate) stored_until: i64,
    /// The id of the latest tick's job.
    pub(crate) latest: Option<String>,
}

/// Counts some of a job's attempts. A failure for good resets it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Tally {
    /// The attempts that lost their worker.
    pub(crate) lost: u32,
    /// Those of `lost` since the last attempt that ended.
    pub(crate) lost_in_a_row: u32,
    /// The failures that have a limit of their own.
    pub(crate) limited: u32,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Writes JSON in ASCII, which a database of any encoding can store.
pub(crate) fn ascii_json(value: &impl Serialize) -> String {
    doudou_model::own_tables::ascii_json(&serde_json::to_string(value).unwrap_or_default())
}

/// The column `context`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Context {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) request_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    traceparent: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tracestate: Option<String>,
    /// In milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tick: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) key: Option<String>,
    /// The unique key. A failure clears its column, and a retry by hand needs it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) unique: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tenant: Option<String>,
    /// Whether its unique key or name is meant for all tenants, so that no tenant takes it over.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) is_shared: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) priority: Priority,
    /// The name of the schedule that stored the job, if that was created at run time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tick_of: Option<String>,
    /// The last error of the job whose hook this is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) failure: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) schedule: Option<Box<Recurrence>>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) tally: Tally,
    /// The number of failed attempts. Nothing resets it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) failures: usize,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) has_snoozed: bool,
}

impl Context {
    pub(crate) fn of_current_request() -> Self {
        let current = Current::get();
        Self {
            request_id: current.request_id().map(str::to_owned),
            traceparent: current.trace.as_ref().map(ToString::to_string),
            tracestate: current.trace.as_ref().and_then(|trace| trace.state()).map(str::to_owned),
            ..Self::default()
        }
    }

    /// Keeps the facts that a job takes over from an event.
    #[cfg(feature = "topics")]
    pub(crate) fn inherited(self) -> Self {
        let Self { request_id, traceparent, tracestate, key, tenant, .. } = self;
        Self { request_id, traceparent, tracestate, key, tenant, ..Self::default() }
    }

    pub(crate) fn of_tick(tick: i64) -> Self {
        Self { tick: Some(tick), ..Self::default() }
    }

    /// Reads the column. A job can do without its context, so invalid text counts as empty.
    pub(crate) fn read(text: &str) -> Self {
        serde_json::from_str(text).unwrap_or_default()
    }

    pub(crate) fn write(&self) -> String {
        ascii_json(self)
    }

    /// Returns the current request for an attempt. Without a request, the job's id stands for one.
    pub(crate) fn current(&self, id: &str, deadline: Option<Instant>) -> Current {
        Current {
            id: self.request_id.as_deref().unwrap_or(id).parse().ok(),
            trace: self.trace().map(Box::new),
            deadline,
            tenant: self.tenant.as_deref().map(Into::into),
            caller: Some(Caller::of_job()),
            propagated: None,
        }
    }

    /// Parses the stored trace headers. An invalid `tracestate` is left out.
    fn trace(&self) -> Option<TraceContext> {
        let parent = self.traceparent.as_ref()?;
        let mut headers = HeaderMap::new();
        headers.insert(TRACEPARENT, parent.parse().ok()?);
        if let Some(state) = self.tracestate.as_ref().and_then(|state| state.parse().ok()) {
            headers.insert("tracestate", state);
        }
        TraceContext::from_headers(&headers)
    }
}
