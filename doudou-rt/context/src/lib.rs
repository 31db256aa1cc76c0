//! The current request of a service: its id, trace, deadline, bookmark, recording and place in queues.
//!
//! The server sets it around each poll of a handler. Logs, the client and the ORM read it.
//!
//! This crate is an implementation detail of doudou-rt and doudou-db. Use their interfaces: this
//! one changes without notice.

pub mod bookmark;
mod current;
pub mod deadline;
pub mod overload;
pub mod recording;
mod swap;
mod task;
mod trace;

use http::HeaderName;

pub use current::Current;
pub use doudou_text::random::number as random;
pub use task::boxed;
pub use trace::{SpanId, TRACEPARENT, TraceContext, TraceId};

/// The request id header.
pub const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
