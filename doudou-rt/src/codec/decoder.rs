//! The decoding settings of a method.
//!
//! While a request is decoded, a thread-local variable holds the settings of its method, so that
//! the checks and warnings that depend on them can read them.

use std::cell::Cell;
use std::future::poll_fn;

use super::Shape;

thread_local! {
    static CURRENT: Cell<Option<&'static Decoder>> = const { Cell::new(None) };
}

/// The settings with which the requests of one method are decoded.
#[derive(Debug)]
pub struct Decoder {
    pub(super) method: &'static str,
    pub(super) is_lenient: bool,
    pub(super) kept: &'static [&'static str],
    pub(super) files: &'static [&'static str],
    pub(super) unread: &'static [&'static str],
    pub(super) body: Option<&'static Shape>,
}

/// Ends [`Decoder::enter`] when it is dropped.
#[derive(Debug)]
#[non_exhaustive]
#[must_use]
pub struct Entered;

impl Drop for Entered {
    #[inline]
    fn drop(&mut self) {
        CURRENT.set(None);
    }
}

impl Decoder {
    /// Creates the settings of the method with this name.
    pub const fn new(method: &'static str) -> Self {
        Self { method, is_lenient: false, kept: &[], files: &[], unread: &[], body: None }
    }

    /// Lets a form that is converted to JSON separate the numbers of a list by commas.
    #[must_use]
    pub const fn lenient(self) -> Self {
        Self { is_lenient: true, ..self }
    }

    /// Exempts the names in the method's comments `// doudou: keep`.
    #[must_use]
    pub const fn keeping(self, kept: &'static [&'static str]) -> Self {
        Self { kept, ..self }
    }

    /// Sets the path parameters that name a file.
    #[must_use]
    pub const fn with_files(self, files: &'static [&'static str]) -> Self {
        Self { files, ..self }
    }

    /// Sets the keys that the request's types write, but don't read.
    #[must_use]
    pub const fn with_unread(self, unread: &'static [&'static str]) -> Self {
        Self { unread, ..self }
    }

    /// Sets the shape of a JSON body that is decoded without one.
    #[must_use]
    pub const fn with_body(self, body: &'static Shape) -> Self {
        Self { body: Some(body), ..self }
    }

    /// Applies the settings to this thread. The result must not be held across an `await`.
    #[inline]
    pub fn enter(&'static self) -> Entered {
        CURRENT.set(Some(self));
        Entered
    }

    /// Applies the settings whenever `work` is polled. `work` is boxed, so that it doesn't enlarge
    /// the coroutine that methods share.
    pub fn during<F: Future>(&'static self, work: F) -> impl Future<Output = F::Output> {
        let mut work = Box::pin(work);
        poll_fn(move |context| {
            let _entered = self.enter();
            work.as_mut().poll(context)
        })
    }

    pub(super) fn current() -> Option<&'static Self> {
        CURRENT.get()
    }
}
