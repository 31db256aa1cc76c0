//! The origin of a job: the request that stored it, or the tick of a schedule.

use std::time::Instant;

use doudou_context::{Current, TRACEPARENT, TraceContext};
use http::HeaderMap;
use serde::{Deserialize, Serialize};

/// The column `context`.
#[derive(Debug, Default, Serialize, Deserialize)]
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
}

impl Context {
    pub(crate) fn of_current_request() -> Self {
        let current = Current::get();
        Self {
            request_id: current.request_id().map(str::to_owned),
            traceparent: current.trace.as_ref().map(ToString::to_string),
            tracestate: current.trace.as_ref().and_then(|it| it.state()).map(str::to_owned),
            tick: None,
        }
    }

    pub(crate) fn of_tick(tick: i64) -> Self {
        Self { tick: Some(tick), ..Self::default() }
    }

    /// Reads the column. A job can do without its context, so invalid text counts as empty.
    pub(crate) fn read(text: &str) -> Self {
        serde_json::from_str(text).unwrap_or_default()
    }

    pub(crate) fn write(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Returns the current request for an attempt. Without a request, the job's id stands for one.
    pub(crate) fn current(&self, id: &str, deadline: Option<Instant>) -> Current {
        let trace = self.traceparent.as_ref().and_then(|parent| {
            let mut headers = HeaderMap::new();
            headers.insert(TRACEPARENT, parent.parse().ok()?);
            if let Some(state) = self.tracestate.as_ref().and_then(|it| it.parse().ok()) {
                headers.insert("tracestate", state);
            }
            TraceContext::from_headers(&headers).map(Box::new)
        });
        Current { id: self.request_id.as_deref().unwrap_or(id).parse().ok(), trace, deadline }
    }
}
