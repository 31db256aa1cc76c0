//! The names and the values that are kept out of logs.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, PoisonError};

pub(super) use doudou_text::secret::HIDDEN;
use doudou_text::secret::is_among;

use crate::{Route, Scheme};

/// Maximum number of spellings remembered per request, which bounds the search. A request with
/// more has its texts hidden entirely.
const MAX_VALUES: usize = 256;

/// Maximum length in bytes of a text that is searched for any number of values.
const MAX_SEARCHED: usize = 4096;

/// Values shorter than this many bytes are hidden only where they form a whole word.
const SHORT: usize = 4;

/// The names in `GDD_LOG_REDACT`, and those of the credentials that routes declare.
#[derive(Default)]
pub(crate) struct SecretNames(Vec<String>);

impl SecretNames {
    pub(crate) fn new(configured: &[String], routes: &[&Route]) -> Self {
        let mut names = configured.to_vec();
        for scheme in routes.iter().flat_map(|route| route.security) {
            let name = match *scheme {
                Scheme::ApiKey { name, .. } => name,
                _ => "authorization",
            };
            names.push(name.to_owned());
        }

        for name in &mut names {
            *name = name.replace(['-', '_'], "");
        }
        names.retain(|name| !name.is_empty());
        names.sort_unstable();
        names.dedup();
        Self(names)
    }

    /// Whether a route template, or a part of one, has a secret parameter.
    pub(crate) fn in_template(&self, template: &str) -> bool {
        // The parts alternate between fixed text and the name of a parameter.
        let mut parameters = template.split(['{', '}']).skip(1).step_by(2);
        parameters.any(|name| self.contains(name))
    }

    /// Whether `name`, or a part of a nested name like `user[password]`, is secret.
    pub(crate) fn contains(&self, name: &str) -> bool {
        const NESTING: [char; 7] = ['[', ']', '.', '/', '{', '}', '*'];
        let is_listed = |name: &str| is_among(name, &self.0);
        if is_listed(name) {
            return true;
        }
        if !name.contains(NESTING) {
            return false;
        }
        // A listed name may also span several parts, as `api_key` does in `api[key]`.
        name.split(NESTING).any(is_listed) || is_listed(&name.replace(['[', ']'], ""))
    }
}

/// The secret values of one request and its response.
#[derive(Default)]
pub(crate) struct SecretValues {
    spellings: Mutex<Vec<String>>,
    sensitive_body: AtomicBool,
    /// If set, values that this text does not quote are ignored.
    only_in: Option<String>,
}

impl SecretValues {
    /// Creates a set for hiding values in one known text, so that an error stays readable even if
    /// its request has thousands of secrets.
    pub(super) fn for_text(text: &str) -> Self {
        Self { only_in: (text.len() <= MAX_SEARCHED).then(|| text.to_owned()), ..Self::default() }
    }

    /// Remembers a value as it is, and as JSON and `Debug` quote it.
    pub(super) fn insert(&self, value: &str) {
        self.insert_spelling(value);
        let may_be_escaped = |c: char| !c.is_ascii_graphic() || matches!(c, '"' | '\\');
        if !value.contains(may_be_escaped) {
            return;
        }

        let debug = without_quotes(&format!("{value:?}"));
        // A JSON document may contain `Debug` output, which escapes the value twice.
        for spelling in [json_escaped(value), json_escaped(&debug), debug] {
            self.insert_spelling(&spelling);
        }
    }

    fn insert_spelling(&self, value: &str) {
        let mut spellings = self.spellings.lock().unwrap_or_else(PoisonError::into_inner);
        // The list may exceed `MAX_VALUES` by one, which tells `hide` that it is incomplete.
        if !value.is_empty()
            && spellings.len() <= MAX_VALUES
            && self.only_in.as_ref().is_none_or(|text| text.contains(value))
            && !spellings.iter().any(|spelling| spelling == value)
        {
            spellings.push(value.to_owned());
        }
    }

    /// Records that the request body has a secret, or a part that was not searched.
    pub(crate) fn mark_body_sensitive(&self) {
        self.sensitive_body.store(true, Relaxed);
    }

    pub(crate) fn body_is_sensitive(&self) -> bool {
        self.sensitive_body.load(Relaxed)
    }

    /// Replaces every remembered value in `text`. A truncated text may also end inside a value.
    pub(crate) fn hide(&self, text: &str, is_truncated: bool) -> String {
        let spellings = self.spellings.lock().unwrap_or_else(PoisonError::into_inner);
        if spellings.len() > MAX_VALUES {
            return HIDDEN.to_owned();
        }

        // Values may overlap, so all are marked before any is replaced.
        let mut hidden = vec![false; text.len()];
        for value in spellings.iter() {
            mark_occurrences(text, value, &mut hidden);
            if is_truncated && let Some(start) = truncated_occurrence(text, value) {
                hidden[start..].fill(true);
            }
        }
        replace_marked(text, &hidden)
    }
}

/// Returns `text` as it appears between the quotes of a JSON string.
fn json_escaped(text: &str) -> String {
    without_quotes(&serde_json::Value::from(text).to_string())
}

fn without_quotes(quoted: &str) -> String {
    quoted[1..quoted.len() - 1].to_owned()
}

/// Marks the occurrences of `value` in `hidden`, which has a flag for each byte of `text`.
fn mark_occurrences(text: &str, value: &str, hidden: &mut [bool]) {
    for (start, _) in text.match_indices(value) {
        let end = start + value.len();
        let is_in_word = text[..start].ends_with(char::is_alphanumeric)
            || text[end..].starts_with(char::is_alphanumeric);
        if value.len() >= SHORT || !is_in_word {
            hidden[start..end].fill(true);
        }
    }
}

/// Returns the offset of the longest suffix of `text` that is a prefix of `value`.
fn truncated_occurrence(text: &str, value: &str) -> Option<usize> {
    let earliest = text.len().saturating_sub(value.len());
    (earliest..text.len()).find(|&start| value.as_bytes().starts_with(&text.as_bytes()[start..]))
}

/// Replaces each run of marked bytes with one [`HIDDEN`].
fn replace_marked(text: &str, hidden: &[bool]) -> String {
    let mut out = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        if !hidden[at] {
            out.push(c);
        } else if at == 0 || !hidden[at - 1] {
            out.push_str(HIDDEN);
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_hidden_when_quoted_overlapping_or_truncated() {
        let values = SecretValues::default();
        for value in ["abcd", "cdef", "42", "q\"é"] {
            values.insert(value);
        }
        assert_eq!(values.hide(r#"xabcdefx 42 420 q\"é abc"#, false), "x***x *** 420 *** abc");
        assert_eq!(values.hide("is abc", true), "is ***");
        (0..MAX_VALUES).for_each(|number| values.insert(&number.to_string()));
        assert_eq!(values.hide("anything", false), "***");
    }
}
