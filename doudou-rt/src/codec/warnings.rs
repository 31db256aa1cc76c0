//! Warns of input that is probably not handled as its sender expects, and refuses it if that is
//! unsafe.

use std::cell::Cell;
use std::fmt::Arguments;

use doudou_text::escape::OneLine;
use doudou_text::keep::KEEP;
use doudou_text::{is_alike, is_first};

use super::place::invalid;
use super::{Decoder, Place, Rejection};

/// Maximum number of names that are reported for one place, because callers choose them.
const MOST_NAMES: usize = 16;

thread_local! {
    static KEYED: Cell<bool> = const { Cell::new(false) };
}

/// Marks the request that this thread decodes as one with an idempotency key, until it is dropped.
/// It must not be held across an `await`.
#[cfg(feature = "jobs")]
#[derive(Debug)]
pub(crate) struct KeyedDecoding(());

#[cfg(feature = "jobs")]
impl KeyedDecoding {
    pub(crate) fn begin() -> Self {
        KEYED.set(true);
        Self(())
    }
}

#[cfg(feature = "jobs")]
impl Drop for KeyedDecoding {
    fn drop(&mut self) {
        KEYED.set(false);
    }
}

/// Whether the request that this thread decodes has an idempotency key.
pub(super) fn is_keyed() -> bool {
    KEYED.get()
}

/// Logs a warning about a name in a request for the current method, unless a `// doudou: keep`
/// comment exempts that name. [`MOST_NAMES`] applies to each method and `kind` of warning.
fn report(kind: &str, name: &str, problem: Arguments<'_>) {
    let Some(decoder) = Decoder::current() else { return };
    if decoder.kept.contains(&name) {
        return;
    }

    let name = format!("{name:.64}");
    if is_first(&format!("{kind} {}", decoder.method), &name, MOST_NAMES) {
        tracing::warn!(
            "`{}` {}. If it is right as it is, write `{KEEP} {}` above the method",
            decoder.method,
            OneLine(problem.to_string()),
            OneLine(&name)
        );
    }
}

/// Reports an ignored name if it resembles the absent value `meant`, or if its request has an
/// idempotency key. Its value is then lost for good, because a repeat gets the recorded response.
#[cold]
pub(super) fn ignored(name: &str, meant: Option<&str>) {
    if Decoder::current().is_some_and(|decoder| decoder.unread.contains(&name)) {
        return;
    }
    match meant {
        Some(meant) => report(
            "misspelled",
            name,
            format_args!("ignored `{name:.64}`, and got no `{meant}`; correct the caller"),
        ),
        None if is_keyed() => report(
            "unknown",
            name,
            format_args!(
                "ignored the unknown field `{name:.64}` of a request with an idempotency key; \
                 deploy this service before its callers"
            ),
        ),
        None => {}
    }
}

/// Whether a sent name is another spelling of a declared one, or one typing error away from it.
pub(super) fn is_typo(sent: &str, declared: &str) -> bool {
    let has_same_initial = match (sent.bytes().next(), declared.bytes().next()) {
        (Some(one), Some(other)) => one.eq_ignore_ascii_case(&other),
        _ => false,
    };
    if !has_same_initial || sent.len() > 2 * declared.len() {
        return false;
    }
    if is_alike(sent, declared) {
        return true;
    }

    let sent_letters = folded(sent);
    let declared_letters = folded(declared);
    // Similar short names are usually different words, such as `site` and `size`. So each kind of
    // error needs a name of a minimum length.
    let min_length = if sent_letters.len() != declared_letters.len() {
        // A letter was added or left out.
        5
    } else if strsim::levenshtein(&sent_letters, &declared_letters) == 2 {
        // Two letters have changed places.
        4
    } else {
        // A letter was replaced.
        8
    };
    declared_letters.len() >= min_length
        && strsim::osa_distance(&sent_letters, &declared_letters) == 1
        && digits(sent) == digits(declared)
}

/// Returns a name in lower case, without underscores and hyphens.
fn folded(name: &str) -> String {
    name.replace(['_', '-'], "").to_lowercase()
}

fn digits(name: &str) -> String {
    name.chars().filter(char::is_ascii_digit).collect()
}

/// Refuses an absolute path, or one with a `..` segment, in a path parameter that names a file,
/// unless a comment `// doudou: keep` exempts its name.
#[cold]
pub(super) fn unsafe_path(name: &str) -> Result<(), Rejection> {
    let is_file =
        |decoder: &Decoder| decoder.files.contains(&name) && !decoder.kept.contains(&name);
    if Decoder::current().is_some_and(is_file) {
        let reason = "it names a file, so it can't start with a slash or have a `..` segment";
        return Err(invalid(Place::Path, name, reason));
    }
    Ok(())
}

/// Refuses a single value that was sent several times with different texts, unless a comment
/// `// doudou: keep` exempts its name.
#[cold]
pub(super) fn repeated(place: Place, name: &str) -> Result<(), Rejection> {
    if Decoder::current().is_some_and(|decoder| !decoder.kept.contains(&name)) {
        return Err(invalid(place, name, "it takes one value, but different ones were sent"));
    }
    Ok(())
}

/// Like [`repeated`], but only warns of the lines of a list header, because proxies add them.
#[cold]
pub(super) fn repeated_header(name: &str) -> Result<(), Rejection> {
    const LISTS: &str = "accept accept-encoding accept-language baggage cache-control cookie \
        forwarded if-match if-none-match prefer tracestate via x-forwarded-for x-forwarded-host \
        x-forwarded-proto";
    if !LISTS.split(' ').any(|list| list.eq_ignore_ascii_case(name)) {
        return repeated(Place::Header, name);
    }
    let problem = format_args!(
        "got several lines of the list header `{name}`, and used only the first; take a \
         `Vec<String>`"
    );
    report("repeated", name, problem);
    Ok(())
}
