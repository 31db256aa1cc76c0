//! Warnings about input that is accepted, but probably not handled as its sender expects.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use doudou_text::escape::OneLine;

use crate::Route;

/// Maximum number of names that are reported for one place, because callers choose them.
const MOST_NAMES: usize = 16;

thread_local! {
    static KEYED: Cell<Option<&'static Route>> = const { Cell::new(None) };
}

/// Marks the request that this thread decodes as one with an idempotency key, until it is dropped.
/// It must not be held across an `await`.
#[cfg(feature = "jobs")]
#[derive(Debug)]
pub(crate) struct KeyedDecoding(());

#[cfg(feature = "jobs")]
impl KeyedDecoding {
    pub(crate) fn begin(route: &'static Route) -> Self {
        KEYED.set(Some(route));
        Self(())
    }
}

#[cfg(feature = "jobs")]
impl Drop for KeyedDecoding {
    fn drop(&mut self) {
        KEYED.set(None);
    }
}

/// Whether the request that this thread decodes has an idempotency key.
pub(super) fn is_keyed() -> bool {
    KEYED.get().is_some()
}

/// Whether `name` is still to be reported for `place`, which must not contain a caller's text.
fn is_new(place: &str, name: &str) -> bool {
    static REPORTED: Mutex<BTreeMap<String, BTreeSet<String>>> = Mutex::new(BTreeMap::new());
    let mut reported = REPORTED.lock().unwrap_or_else(PoisonError::into_inner);
    let names = reported.entry(place.to_owned()).or_default();
    names.len() < MOST_NAMES && names.insert(name.to_owned())
}

/// Reports an unknown field if its request has an idempotency key. The value is then lost for good,
/// because a repeat gets the recorded response.
#[cold]
pub(super) fn unknown_field(name: &str) {
    let Some(route) = KEYED.get() else { return };
    let name = format!("{name:.64}");
    if is_new(route.name, &name) {
        tracing::warn!(
            "`{}` ignored the unknown field `{}` of a request with an idempotency key; deploy this \
             service before its callers, or refuse such calls with `#[serde(deny_unknown_fields)]`",
            route.name,
            OneLine(&name)
        );
    }
}

/// Reports a name that resembles the absent parameter `meant`. `all` lists the method's parameters.
#[cold]
pub(super) fn misspelled(sent: &str, meant: &str, all: &str) {
    let place = format!("a method with the parameters `{all}`");
    if is_new(&place, meant) {
        tracing::warn!(
            "`{}` was ignored, so {place} got no `{meant}`; correct the caller, or refuse unknown \
             names by taking a struct with `#[serde(deny_unknown_fields)]`",
            OneLine(sent)
        );
    }
}

/// Reports a path parameter whose value is an absolute path, or has a `..` segment.
#[cold]
pub(super) fn unsafe_path(name: &str) {
    let place = format!("path parameter `{name}`");
    if is_new(&place, "") {
        tracing::warn!(
            "{place} accepted a leading slash or a `..` segment, which is unsafe in a file's path; to \
             refuse such values, write `{{*{name}}}` in the route, or use a type that rejects them"
        );
    }
}
