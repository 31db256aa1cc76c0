//! Records what requests and jobs do, within a fixed amount of memory.
//!
//! A [`Recorder`] begins a [`Root`] for each request. While the request's code is polled, its
//! [`Scope`] is the thread's, and the functions of this module add spans to it. Without a scope
//! they only read a thread-local.
//!
//! Texts are stored as they arrive. Readers redact them, because few entries are ever read.

mod activity;
mod entry;
mod export;
mod recorder;
mod scope;

pub use activity::{History, INTERVAL, INTERVALS, Tally};
pub use entry::{Entry, Kind, Origin, Outcome, SLOW, Span, Text, Traced};
pub use export::Exporter;
pub use recorder::{Recorder, Root, STUCK, job};
pub use scope::{
    OpenSpan, Recording, Scope, add, add_statement, begin, begin_statement, begin_wait, end_wait,
    is_active, set_tenant,
};

use http::HeaderName;

/// The header that names the span and the service of a recorded call: `SPAN SERVICE`.
pub const X_REQUEST_CALLER: HeaderName = HeaderName::from_static("x-request-caller");
