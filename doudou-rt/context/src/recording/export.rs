//! The interface of an exporter of spans.

use std::fmt::Debug;

use super::entry::{Entry, Traced};
use crate::trace::TraceContext;

/// Sends entries elsewhere. It runs on the thread of the request, so it must not wait.
pub trait Exporter: Debug + Send + Sync {
    /// Returns the ids and the sampling decision for a request or a job.
    fn begin(&self, parent: Option<&TraceContext>) -> Option<TraceContext>;

    /// Takes a sampled entry that has ended.
    fn end(&self, entry: &Entry, traced: &Traced);
}
