//! The interface of an exporter of spans, and the ids that it gives to an entry.

use std::fmt::Debug;

use super::entry::Entry;
use crate::trace::{SpanId, TraceContext};

/// Sends entries elsewhere. It runs on the thread of the request, so it must not wait.
pub trait Exporter: Debug + Send + Sync {
    /// Returns the ids and the sampling decision for a request or a job.
    fn begin(&self, parent: Option<&TraceContext>) -> Option<TraceContext>;

    /// Takes a sampled entry that has ended.
    fn end(&self, entry: &Entry, traced: &Traced);
}

/// The place of an entry in a trace.
#[derive(Debug, Clone)]
pub struct Traced {
    /// The span of the request or the job.
    pub own: TraceContext,
    /// The span of the caller.
    pub parent: Option<SpanId>,
}

impl Traced {
    /// Returns the context of the entry's span with this index.
    pub fn span(&self, index: usize) -> TraceContext {
        self.own.shifted(index as u64 + 1)
    }
}
