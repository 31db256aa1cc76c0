//! Catching and logging panics.

use std::any::Any;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::cell::Cell;
use std::future::poll_fn;
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind, set_hook, take_hook};
use std::pin::Pin;
use std::sync::{Arc, Once};
use std::task::Poll;

use doudou_text::escape::OneLine;

use crate::context::input;
use crate::context::redact::Redactor;
use crate::context::secrets::SecretNames;

thread_local! {
    /// Whether [`catch_panic_now`] is on the stack. Its caller then logs the panic.
    static CATCHING: Cell<bool> = const { Cell::new(false) };
}

/// Installs a hook that logs the panics that the server does not catch, such as those of spawned
/// tasks. The program's own hook still runs. With `is_json`, the log replaces the default hook.
pub(super) fn install_hook(names: Arc<SecretNames>, is_json: bool) {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        let previous = take_hook();
        // A second `take_hook` returns the default hook. If the comparison misses, the only effect
        // is that the default hook prints the message unchanged.
        let is_default = std::ptr::eq(&*previous, &*take_hook());
        set_hook(Box::new(move |panic| {
            let message = panic.payload_as_str().unwrap_or("no message");
            // Outside of a request, secrets can be found only by name.
            let error = input::redacted(message)
                .unwrap_or_else(|| Redactor::new(names.clone()).text(message));
            let error = OneLine(error).to_string();
            let location = panic.location().map_or_default(ToString::to_string);
            if !CATCHING.get() {
                tracing::error!(location, %error, "a task or thread panicked");
            }

            if is_json && is_default && tracing::enabled!(tracing::Level::ERROR) {
                log_source(&location);
            } else if is_default && error != message {
                // The default hook would print the message without the redaction and the escapes.
                print_panic(&location, &error);
            } else {
                previous(panic);
            }
        }));
    });
}

/// Logs the backtrace of a panic, if backtraces are on. Otherwise logs only the location of a
/// caught panic; that of any other has been logged with its message.
fn log_source(location: &str) {
    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        tracing::error!(location, %backtrace, "source of the panic");
    } else if CATCHING.get() {
        tracing::error!(location, "source of the panic");
    }
}

/// Prints a panic in place of the default hook. `error` must be redacted, because standard error
/// usually ends up in the same log as standard output.
fn print_panic(location: &str, error: &str) {
    let _ = writeln!(io::stderr(), "panicked at {location}: {error}");
    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        let _ = writeln!(io::stderr(), "{backtrace}");
    }
}

/// Runs a future and returns its panic as an error.
pub(super) async fn catch_panic<F: Future + ?Sized>(
    mut future: Pin<&mut F>,
) -> Result<F::Output, Panic> {
    poll_fn(|context| match catch_panic_now(|| future.as_mut().poll(context)) {
        Ok(poll) => poll.map(Ok),
        Err(panic) => Poll::Ready(Err(panic)),
    })
    .await
}

/// Runs a function and returns its panic as an error.
#[inline(always)]
pub(super) fn catch_panic_now<T>(function: impl FnOnce() -> T) -> Result<T, Panic> {
    let outer = CATCHING.replace(true);
    // The state that panicked is never used again, and lock poisoning guards shared state.
    let result = catch_unwind(AssertUnwindSafe(function)).map_err(Panic);
    CATCHING.set(outer);
    result
}

/// A panic payload.
pub(super) struct Panic(pub(super) Box<dyn Any + Send>);

impl Panic {
    /// The text of the panic, if it has one.
    pub(super) fn message(&self) -> &str {
        if let Some(text) = self.0.downcast_ref::<&str>() {
            text
        } else if let Some(text) = self.0.downcast_ref::<String>() {
            text
        } else {
            "no message"
        }
    }
}
