//! The input of a request, kept so that its secrets can be removed from errors and panics.
//!
//! Few requests fail, so the input is searched only when a failure is logged. Until then it lies
//! unparsed in buffers that each thread reuses.

use std::cell::{Cell, RefCell};
use std::fmt::Display;
use std::sync::Arc;

use bytes::Bytes;
use doudou_text::escape::OneLine;

use super::blame::Blame;
use super::redact::Redactor;
use super::secrets::SecretNames;
use crate::Route;

/// Maximum number of unused buffer sets per thread.
const MAX_POOLED: usize = 1024;

/// Maximum size in bytes of the pooled head buffers, and of a body kept during a response stream.
const MAX_RETAINED: usize = 16 * 1024;

/// Number of bytes kept of a body without named fields.
const MAX_RAW: usize = 4096;

thread_local! {
    /// The input of the request whose code runs on this thread.
    static ACTIVE: Cell<Option<Box<Buffers>>> = const { Cell::new(None) };
    /// The most recently used buffers. Most requests end before the next one begins.
    static SPARE: Cell<Option<Box<Buffers>>> = const { Cell::new(None) };
    #[allow(clippy::vec_box, reason = "the boxes themselves are reused")]
    static POOL: RefCell<Vec<Box<Buffers>>> = const { RefCell::new(Vec::new()) };
}

/// The input of one request. The default is empty.
#[derive(Default)]
pub(crate) struct Input(Option<Box<Buffers>>);

/// A body or a part that has named values.
pub(crate) enum Fields {
    Json(Bytes),
    Form(Bytes),
    /// A value whose name is secret.
    Secret(String),
    /// A binary body with its format, and the limit in bytes of its JSON form.
    #[cfg(feature = "grpc")]
    Message(Bytes, &'static dyn Format, u64),
}

/// A binary format whose values have names.
#[cfg(feature = "grpc")]
pub(crate) trait Format: Sync {
    fn to_json(&self, message: &[u8], limit: u64) -> Vec<u8>;
}

#[derive(Default)]
struct Buffers {
    names: Arc<SecretNames>,
    /// The matched route, if any route has a secret path parameter.
    route: Option<&'static Route>,
    /// The root path, if `route` is set.
    root: String,
    /// Path and query, as received.
    target: String,
    /// A line `name:value` for each header.
    headers: Vec<u8>,
    raw: Vec<u8>,
    fields: Vec<Fields>,
    /// Log messages and texts of panics and of errors of layers, until the server logs them.
    failures: Vec<(&'static str, String)>,
    blame: Option<Box<Blame>>,
    is_private: bool,
    #[cfg(feature = "quotas")]
    charges: Option<Box<super::charges::Charges>>,
}

impl Input {
    /// Creates the input of a request with this path and query.
    #[inline]
    pub(crate) fn new(names: &Arc<SecretNames>, target: &str) -> Self {
        let mut buffers = SPARE.try_with(Cell::take).ok().flatten().unwrap_or_else(Buffers::pooled);
        // Cloning each time would make all cores write to one reference count.
        if !Arc::ptr_eq(&buffers.names, names) {
            buffers.names = names.clone();
        }
        buffers.route = None;
        buffers.blame = None;
        buffers.is_private = false;
        #[cfg(feature = "quotas")]
        drop(buffers.charges.take());
        buffers.target.push_str(target);
        Self(Some(buffers))
    }

    /// Copies a request header.
    pub(crate) fn add_header(&mut self, name: &str, value: &[u8]) {
        if let Some(buffers) = &mut self.0 {
            buffers.headers.extend_from_slice(name.as_bytes());
            buffers.headers.push(b':');
            buffers.headers.extend_from_slice(value);
            buffers.headers.push(b'\n');
        }
    }

    /// Sets the route, which names the parameters of the path.
    pub(crate) fn set_route(&mut self, root: &str, route: Option<&'static Route>) {
        if let Some(buffers) = &mut self.0 {
            buffers.route = route;
            root.clone_into(&mut buffers.root);
        }
    }

    /// Returns the path and query, as received.
    pub(crate) fn target(&self) -> &str {
        self.0.as_ref().map_or("", |buffers| &buffers.target)
    }

    /// Returns the path, as received.
    pub(crate) fn path(&self) -> &str {
        self.target().split('?').next().unwrap_or_default()
    }

    /// Exchanges this input with the thread's. Call it before and after running the request's
    /// code, even after a panic.
    #[inline]
    pub(crate) fn swap(&mut self) {
        // The thread-local is unavailable while the thread exits.
        let _ = ACTIVE.try_with(|active| self.0 = active.replace(self.0.take()));
    }

    /// Frees a large body, because a response stream may stay open for hours.
    #[inline]
    pub(crate) fn release_large_body(&mut self) {
        if let Some(buffers) = &mut self.0
            && buffers.fields.iter().map(Fields::len).sum::<usize>() > MAX_RETAINED
        {
            buffers.fields = Vec::new();
        }
    }

    /// Whether [`mark_private`] was called for this request.
    #[inline]
    pub(crate) fn is_private(&self) -> bool {
        self.0.as_ref().is_some_and(|buffers| buffers.is_private)
    }

    /// Whether [`keep_failure`] has stored anything.
    #[inline]
    pub(crate) fn has_failures(&self) -> bool {
        self.0.as_ref().is_some_and(|buffers| !buffers.failures.is_empty())
    }

    /// Takes the messages and errors that [`keep_failure`] has stored.
    pub(crate) fn take_failures(&mut self) -> Vec<(&'static str, String)> {
        self.0.as_mut().map_or_default(|buffers| std::mem::take(&mut buffers.failures))
    }

    /// Returns the known reasons for a failure of this request.
    pub(crate) fn blame(&mut self) -> Option<&mut Blame> {
        Some(&mut **self.0.as_mut()?.blame.get_or_insert_default())
    }

    /// Formats an error for the log: on one line, and without the secrets of this input.
    pub(crate) fn loggable(&self, error: &str) -> String {
        let text = match &self.0 {
            Some(buffers) => buffers.hide(error),
            None => doudou_text::secret::hide(error),
        };
        OneLine(text).to_string()
    }
}

impl Drop for Input {
    #[inline]
    fn drop(&mut self) {
        if let Some(buffers) = self.0.take() {
            buffers.recycle();
        }
    }
}

impl Fields {
    fn len(&self) -> usize {
        match self {
            Self::Json(bytes) | Self::Form(bytes) => bytes.len(),
            Self::Secret(value) => value.len(),
            #[cfg(feature = "grpc")]
            Self::Message(bytes, ..) => bytes.len(),
        }
    }
}

impl Buffers {
    /// Returns `error` without the secrets of this input, and without other values of secret names.
    fn hide(&self, error: &str) -> String {
        let redactor = Redactor::for_text(self.names.clone(), error);
        self.remember_secrets(&redactor);
        // The error may name a secret in one place, and quote it without its name in another.
        redactor.text(error);

        // Known values go first: redaction by name would cut a password at its first space.
        let without_known_values = redactor.values().hide(error, false);
        redactor.text(&without_known_values)
    }

    /// Redacts each part of the input, only so that `redactor` remembers the values that it finds.
    fn remember_secrets(&self, redactor: &Redactor) {
        redactor.target(&self.target, &self.root, self.route);
        let headers = String::from_utf8_lossy(&self.headers);
        for (name, value) in headers.lines().filter_map(|line| line.split_once(':')) {
            if self.names.contains(name) {
                redactor.remember_header(name, value);
            }
            redactor.text(value);
        }
        redactor.text(&String::from_utf8_lossy(&self.raw));
        for fields in &self.fields {
            match fields {
                Fields::Json(bytes) => drop(redactor.text(&String::from_utf8_lossy(bytes))),
                Fields::Form(bytes) => drop(redactor.pairs(&String::from_utf8_lossy(bytes))),
                Fields::Secret(value) => redactor.values().insert(value),
                #[cfg(feature = "grpc")]
                Fields::Message(bytes, format, limit) => {
                    redactor.text(&String::from_utf8_lossy(&format.to_json(bytes, *limit)));
                }
            }
        }
    }

    #[inline(never)]
    fn clear_body(&mut self) {
        self.raw.clear();
        self.fields.clear();
        self.fields.shrink_to(MAX_RAW / size_of::<Fields>());
        self.failures.clear();
    }

    /// Empties the buffers and makes them the thread's spare, unless they have grown too large. The
    /// previous spare moves to the pool.
    #[inline]
    fn recycle(mut self: Box<Self>) {
        if self.raw.len() + self.fields.len() + self.failures.len() > 0 {
            self.clear_body();
        }
        let size = self.target.capacity() + self.headers.capacity();
        self.target.clear();
        self.headers.clear();
        if size <= MAX_RETAINED
            && let Ok(Some(older)) = SPARE.try_with(|spare| spare.replace(Some(self)))
        {
            older.add_to_pool();
        }
    }

    #[inline(never)]
    fn pooled() -> Box<Self> {
        POOL.try_with(|pool| pool.borrow_mut().pop()).ok().flatten().unwrap_or_default()
    }

    #[inline(never)]
    fn add_to_pool(self: Box<Self>) {
        let _ = POOL.try_with(|pool| {
            let mut pool = pool.borrow_mut();
            if pool.len() < MAX_POOLED {
                pool.push(self);
            }
        });
    }
}

/// Runs `work` on the current request's input, which is empty outside of a request.
pub(super) fn with_active<T>(work: impl FnOnce(&mut Input) -> T) -> T {
    let mut input = Input::default();
    input.swap();
    let result = work(&mut input);
    input.swap();
    result
}

/// Runs `add` on the current request's buffers. Does nothing outside of a request.
fn keep(add: impl FnOnce(&mut Buffers)) {
    with_active(|input| input.0.as_deref_mut().map(add));
}

/// Returns the path of the current request as received, without the query, for an error body.
///
/// It is known on a [`Server`](crate::Server), in a method and in the conversion to the type of
/// `#[errors(…)]`.
pub fn request_path() -> Option<String> {
    with_active(|input| if input.0.is_some() { Some(input.path().to_owned()) } else { None })
}

/// Runs `work` on the query and the bodies of the current request, if there is one.
#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
pub(super) fn with_fields(work: impl FnOnce(&str, &[Fields])) {
    keep(|buffers| {
        let query = buffers.target.split_once('?').map_or("", |(_, query)| query);
        work(query, &buffers.fields);
    });
}

/// Records that the current request has a cookie or a key that shared caches ignore.
pub(crate) fn mark_private() {
    keep(|buffers| buffers.is_private = true);
}

/// Runs `work` on the current request's charges of quotas.
#[cfg(feature = "quotas")]
pub(super) fn with_charges(work: impl FnOnce(&mut super::charges::Charges)) {
    keep(|buffers| work(buffers.charges.get_or_insert_default()));
}

/// Adds a body of the given format to the current request's input, without copying it.
pub(crate) fn keep_fields(format: fn(Bytes) -> Fields, body: &Bytes) {
    keep(|buffers| buffers.fields.push(format(body.clone())));
}

/// Like [`keep_fields`], for a binary body.
#[cfg(feature = "grpc")]
pub(crate) fn keep_message(body: &Bytes, format: &'static dyn Format, limit: u64) {
    keep(|buffers| buffers.fields.push(Fields::Message(body.clone(), format, limit)));
}

/// Adds the start of a text or binary body to the current request's input.
pub(crate) fn keep_raw(body: &[u8]) {
    keep(|buffers| {
        let free = MAX_RAW - buffers.raw.len();
        buffers.raw.extend_from_slice(&body[..body.len().min(free)]);
    });
}

/// Adds a text part to the current request's input if its name is secret.
pub(crate) fn keep_part(name: &str, value: &str) {
    keep(|buffers| {
        if buffers.names.contains(name) {
            buffers.fields.push(Fields::Secret(value.to_owned()));
        }
    });
}

/// Stores a panic or an error for the server to log with the current request. Logs it at once
/// outside of a request, for example if a layer has moved the call to another task.
#[cold]
pub(crate) fn keep_failure(message: &'static str, error: &str) {
    with_active(|input| match &mut input.0 {
        Some(buffers) => buffers.failures.push((message, error.to_owned())),
        None => tracing::error!(
            error = %input.loggable(error),
            "{message}"
        ),
    });
}

/// Returns `text` without the current request's secrets, or `None` outside of a request.
pub(crate) fn redacted(text: &str) -> Option<String> {
    with_active(|input| Some(input.0.as_ref()?.hide(text)))
}

/// Formats an error for the log: on one line, and without the secrets of the current request.
pub(crate) fn loggable(error: impl Display) -> String {
    let error = error.to_string();
    with_active(|input| input.loggable(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buffers_are_reused_without_the_previous_secrets() {
        let names = Arc::new(SecretNames::new(&["token".to_owned()], &[]));
        let input = |target| Input::new(&names, target);
        assert_eq!(input("/?token=first").loggable("first"), "***");
        let second = input("/");
        assert_eq!(second.loggable("first"), "first");
        assert!(second.0.as_ref().unwrap().target.capacity() >= "/?token=first".len());
    }

    #[test]
    fn overlapping_inputs_are_all_reused_without_their_secrets() {
        const TEXT: &str = "first second third";
        let names = Arc::new(SecretNames::new(&["token".to_owned()], &[]));
        let inputs = |target| [(); 3].map(|()| Input::new(&names, target));
        for mut input in inputs("/?token=first") {
            input.add_header("token", b"second");
            input.swap();
            keep_part("token", "third");
            input.swap();
            assert_eq!(input.loggable(TEXT), "*** *** ***");
        }
        for input in inputs("/") {
            assert_eq!(input.loggable(TEXT), TEXT);
            assert!(input.0.as_ref().unwrap().headers.capacity() > 0);
        }
    }
}
