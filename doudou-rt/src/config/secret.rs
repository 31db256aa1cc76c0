//! Secret settings, and detection of secrets in values that should have none.

use std::fmt;

use doudou_text::secret;

/// A string that `Debug` does not print.
///
/// ```
/// let key = doudou_rt::config::Secret::from("k-1");
/// assert_eq!(key.expose(), "k-1");
/// assert!(!format!("{key:?}").contains("k-1"));
/// ```
///
/// As a field of [`Settings`](trait@crate::Settings), it is read from the variable `NAME`, or from
/// the file that `NAME_FILE` names. The file must be text of at most 1 MiB. Trailing line breaks
/// and a byte-order mark are removed.
///
/// If both variables are set, the source with the higher precedence wins, so `NAME_FILE` in the
/// environment overrides `NAME` in `.env`. Setting both in the same source is an error.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Secret(String);

impl Secret {
    /// Returns the secret value.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl From<String> for Secret {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl From<&str> for Secret {
    fn from(text: &str) -> Self {
        Self(text.to_owned())
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_empty() { "\"\"" } else { "\"…\"" })
    }
}

/// Whether a value looks like a pasted key or like an address with a password.
pub(super) fn may_hold_a_secret(text: &str) -> bool {
    secret::looks_like_a_key(text) || secret::has_password(text)
}

/// Returns a setting's value for an error message, or `…` if it may hold a secret.
pub(crate) fn unless_secret(text: &str) -> &str {
    if may_hold_a_secret(text) { "…" } else { text }
}
