//! The thread-local context of the running handler, for logs, statements and outgoing calls.
//!
//! It is swapped in around each poll. A `tracing` span per request would cost more than most
//! requests do.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Instant;

use http::{HeaderMap, HeaderValue};

use crate::bookmark::{self, Caller};
use crate::deadline;
use crate::trace::{TraceContext, TraceId};

/// The id, trace and deadline of a request.
#[derive(Debug, Clone)]
pub struct Current {
    /// The value of `x-request-id`.
    pub id: Option<HeaderValue>,
    /// The trace of the caller, or the span that this process records.
    pub trace: Option<Box<TraceContext>>,
    /// The time at which the caller stops waiting.
    pub deadline: Option<Instant>,
    /// The tenant of the latest database handle that was made for one.
    pub tenant: Option<Arc<str>>,
    /// The state of read-your-writes. A request has none unless read replicas are involved.
    pub caller: Option<Arc<Caller>>,
    /// The headers that calls pass on, if the request has any. They are never stored.
    pub propagated: Option<Arc<HeaderMap>>,
}

thread_local! {
    static CURRENT: RefCell<Current> = const { RefCell::new(Current::NOTHING) };
}

impl Current {
    /// The empty context, outside of handlers.
    pub const NOTHING: Self = Self {
        id: None,
        trace: None,
        deadline: None,
        tenant: None,
        caller: None,
        propagated: None,
    };

    /// Returns the context of the request whose handler runs on this thread.
    #[inline]
    pub fn get() -> Self {
        let current = CURRENT.try_with(|current| Some(current.try_borrow().ok()?.clone()));
        current.ok().flatten().unwrap_or(Self::NOTHING)
    }

    /// Whether the context has an id, a trace or a deadline.
    #[inline]
    pub fn is_known(&self) -> bool {
        self.id.is_some() || self.trace.is_some() || self.deadline.is_some()
    }

    /// Returns the deadline of the current request. Without a current request, parses it from
    /// `headers`.
    #[inline]
    pub fn deadline(headers: &HeaderMap) -> Option<Instant> {
        let of_current = CURRENT.try_with(|current| {
            let current = current.try_borrow().ok()?;
            if current.is_known() { Some(current.deadline) } else { None }
        });
        match of_current {
            // The current request decides, even if it has no deadline.
            Ok(Some(deadline)) => deadline,
            Ok(None) | Err(_) => deadline::of(headers),
        }
    }

    /// Returns the deadline of the current request.
    pub(crate) fn own_deadline() -> Option<Instant> {
        CURRENT.try_with(|current| current.try_borrow().ok()?.deadline).ok().flatten()
    }

    /// Exchanges this context with the thread's. Call it before and after each poll of a handler,
    /// even after a panic.
    #[inline]
    pub fn swap(&mut self) {
        // The thread-local is unavailable while the thread exits.
        let _ = CURRENT.try_with(|current| {
            if let Ok(mut current) = current.try_borrow_mut() {
                std::mem::swap(&mut *current, self);
            }
        });
    }

    /// Runs `work` with this context, and restores the previous one even on panic.
    pub fn during<T>(&mut self, work: impl FnOnce() -> T) -> T {
        crate::swap::during(self, Self::swap, work)
    }

    /// Returns the current context with the deadline from `headers`, if they have one.
    pub fn with_deadline(headers: &HeaderMap) -> Option<Self> {
        let deadline = Some(deadline::of(headers)?);
        Some(Self { deadline, ..Self::get() })
    }

    /// Returns the trace context of the current request.
    #[inline]
    pub fn own_trace() -> Option<Box<TraceContext>> {
        CURRENT.try_with(|current| current.try_borrow().ok()?.trace.clone()).ok().flatten()
    }

    /// Replaces the trace context of the current request.
    pub fn join(trace: TraceContext) {
        let mut current = Self::get();
        current.trace = Some(Box::new(trace));
        current.swap();
    }

    /// Names the tenant of the current request or job, if there is one.
    pub fn set_tenant(tenant: &Arc<str>) {
        let _ = CURRENT.try_with(|current| {
            if let Ok(mut current) = current.try_borrow_mut()
                && current.is_known()
            {
                current.tenant = Some(Arc::clone(tenant));
            }
        });
    }

    /// Returns the field `caller` of the current request or job.
    pub fn caller() -> Option<Arc<Caller>> {
        CURRENT.try_with(|current| current.try_borrow().ok()?.caller.clone()).ok().flatten()
    }

    /// Returns the field `propagated` of the current request.
    #[inline]
    pub fn propagated() -> Option<Arc<HeaderMap>> {
        CURRENT.try_with(|current| current.try_borrow().ok()?.propagated.clone()).ok().flatten()
    }

    /// Notes a commit that the later reads of the current caller must see, also on read replicas.
    pub fn note_write() {
        bookmark::note_write(Self::caller().as_deref());
    }

    /// Returns the request id as a log field.
    #[inline]
    pub fn request_id(&self) -> Option<&str> {
        self.id.as_ref()?.to_str().ok()
    }

    /// The id of the trace, for the log.
    #[inline]
    pub fn trace_id(&self) -> Option<tracing::field::DisplayValue<TraceId>> {
        Some(tracing::field::display(self.trace.as_ref()?.trace_id()))
    }
}
