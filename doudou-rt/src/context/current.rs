//! The thread-local context of the running handler, for logs and outgoing calls.

use std::cell::RefCell;
use std::time::Instant;

use http::{HeaderMap, HeaderValue};

use super::{TraceContext, deadline};

/// The id, trace and deadline of a request.
#[derive(Clone)]
pub(crate) struct Current {
    pub(crate) id: Option<HeaderValue>,
    pub(crate) trace: Option<Box<TraceContext>>,
    /// The time at which the caller stops waiting.
    pub(crate) deadline: Option<Instant>,
}

thread_local! {
    static CURRENT: RefCell<Current> = const { RefCell::new(Current::NOTHING) };
}

impl Current {
    /// The empty context, outside of handlers.
    pub(crate) const NOTHING: Self = Self { id: None, trace: None, deadline: None };

    /// Returns the context of the request whose handler runs on this thread.
    pub(crate) fn get() -> Self {
        let current = CURRENT.try_with(|current| Some(current.try_borrow().ok()?.clone()));
        current.ok().flatten().unwrap_or(Self::NOTHING)
    }

    /// Whether the context has an id, a trace or a deadline.
    #[inline]
    pub(crate) fn is_known(&self) -> bool {
        self.id.is_some() || self.trace.is_some() || self.deadline.is_some()
    }

    /// Returns the deadline of the current request. Without a current request, parses it from
    /// `headers`.
    pub(crate) fn deadline(headers: &HeaderMap) -> Option<Instant> {
        let of_current = CURRENT.try_with(|current| {
            let current = current.try_borrow().ok()?;
            current.is_known().then_some(current.deadline)
        });
        of_current.ok().flatten().unwrap_or_else(|| deadline::of(headers))
    }

    /// Exchanges this context with the thread's. Call it before and after each poll of a handler,
    /// even after a panic.
    #[inline]
    pub(crate) fn swap(&mut self) {
        // The thread-local is unavailable while the thread exits.
        let _ = CURRENT.try_with(|current| {
            if let Ok(mut current) = current.try_borrow_mut() {
                std::mem::swap(&mut *current, self);
            }
        });
    }

    /// Runs `work` with this context, and restores the previous one even on panic.
    #[cfg(any(feature = "client", feature = "otel"))]
    pub(crate) fn during<T>(&mut self, work: impl FnOnce() -> T) -> T {
        struct Swapped<'a>(&'a mut Current);
        impl Drop for Swapped<'_> {
            fn drop(&mut self) {
                self.0.swap();
            }
        }
        self.swap();
        let _swapped = Swapped(self);
        work()
    }

    /// Returns the current context with the deadline from `headers`, if they have one.
    #[cfg(feature = "client")]
    pub(crate) fn with_deadline(headers: &HeaderMap) -> Option<Self> {
        let deadline = Some(deadline::of(headers)?);
        Some(Self { deadline, ..Self::get() })
    }

    /// Replaces the trace context of the current request.
    #[cfg(feature = "otel")]
    pub(crate) fn join(trace: TraceContext) {
        let mut current = Self::get();
        current.trace = Some(Box::new(trace));
        current.swap();
    }

    /// Returns the request id as a log field.
    pub(crate) fn request_id(&self) -> Option<&str> {
        self.id.as_ref()?.to_str().ok()
    }

    /// The id of the trace, for the log.
    pub(crate) fn trace_id(&self) -> Option<tracing::field::DisplayValue<super::TraceId>> {
        Some(tracing::field::display(self.trace.as_ref()?.trace_id()))
    }
}
