//! Hides secrets in the examples of a report, which people paste into tickets and CI keeps.

use doudou_text::escape::OneLine;
use doudou_text::secret::{self, HIDDEN, is_secret_name};
use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::request::Request;

/// Length from which a credential is searched in other texts. A shorter one would match by chance.
const SHORTEST_SEARCHED: usize = 6;

/// Maximum number of characters of a text in an example.
const MAX_SHOWN: usize = 160;

/// Words that mark a secret anywhere in a name, as in `passwordMd5` or `user[pwd]`.
const SECRET_WORDS: [&str; 8] =
    ["credential", "jwt", "passwd", "password", "pwd", "secret", "session", "token"];

/// Whether the value of a field or a parameter is hidden. The rule is wider than that of the logs:
/// the old service has names of its own, and the report still says that the field differs.
pub(super) fn may_be_secret(name: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    is_secret_name(name) || SECRET_WORDS.iter().any(|word| lower.contains(word))
}

/// The credentials of one request, which an answer may repeat.
pub(super) struct Secrets(Vec<String>);

impl Secrets {
    pub(super) fn of(request: &Request) -> Self {
        let mut values = Vec::new();
        for (name, value) in &request.headers {
            if value.is_sensitive() || may_be_secret(name.as_str()) {
                // The parts of `Bearer abc`, and of `a=1; b=2`.
                let text = String::from_utf8_lossy(value.as_bytes());
                values.extend(text.split([' ', ';', '=']).map(str::to_owned));
            }
        }
        let query = request.target.query().unwrap_or_default().as_bytes();
        for pairs in [query, &request.body] {
            let secret = url::form_urlencoded::parse(pairs).filter(|(name, _)| may_be_secret(name));
            values.extend(secret.map(|(_, value)| value.into_owned()));
        }
        if let Ok(body) = serde_json::from_slice(&request.body) {
            collect_secret_members(&body, false, &mut values);
        }
        values.retain(|value| value.len() >= SHORTEST_SEARCHED && value != "Bearer");
        Self(values)
    }

    /// Returns a text without secrets, shortened, and on one line.
    pub(super) fn shown(&self, text: &str) -> String {
        let mut text = secret::hide(&hide_parameters(text));
        for value in &self.0 {
            text = text.replace(value, HIDDEN);
        }
        if let Some((end, _)) = text.char_indices().nth(MAX_SHOWN) {
            text.replace_range(end.., "…");
        }
        OneLine(text).to_string()
    }
}

/// Adds the values of a JSON body that are in a member with the name of a secret, at any depth.
fn collect_secret_members(value: &Value, is_secret: bool, texts: &mut Vec<String>) {
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                collect_secret_members(member, is_secret || may_be_secret(name), texts);
            }
        }
        Value::Array(items) => {
            items.iter().for_each(|item| collect_secret_members(item, is_secret, texts));
        }
        // The report writes a text with the escapes of JSON.
        scalar if is_secret => texts.push(scalar.to_string().trim_matches('"').to_owned()),
        _ => {}
    }
}

/// Hides the values of the secret parameters of a URL, wherever it is in a text.
fn hide_parameters(text: &str) -> String {
    let mut hidden = String::new();
    for piece in text.split_inclusive(['?', '&', '#', ';']) {
        let pair = piece.trim_end_matches(['?', '&', '#', ';']);
        match pair.split_once('=') {
            Some((name, _)) if may_be_secret(&percent_decode_str(name).decode_utf8_lossy()) => {
                hidden.extend([name, "=", HIDDEN, &piece[pair.len()..]]);
            }
            _ => hidden += piece,
        }
    }
    hidden
}
