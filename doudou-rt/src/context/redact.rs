//! Redaction of secrets in logs.
//!
//! Secrets are found by name. Their values are remembered for the rest of the request, because a
//! response or an error may quote them without the name.

use std::borrow::Cow;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::HeaderMap;
use percent_encoding::percent_decode_str;

use super::secrets::{HIDDEN, SecretNames, SecretValues};
use crate::Route;
use crate::path::canonical;
use crate::path::template::{capture, unnamed};

/// Redacts the log lines of one request.
pub(crate) struct Redactor {
    names: Arc<SecretNames>,
    values: SecretValues,
}

impl Redactor {
    pub(crate) fn new(names: Arc<SecretNames>) -> Self {
        Self { names, values: SecretValues::default() }
    }

    /// Creates a redactor for one known `text`. It need not remember secrets that the text lacks.
    pub(crate) fn for_text(names: Arc<SecretNames>, text: &str) -> Self {
        Self { names, values: SecretValues::for_text(text) }
    }

    /// The secret values seen so far.
    pub(crate) fn values(&self) -> &SecretValues {
        &self.values
    }

    /// Hides the values of secret names in text of any format. A declared content type may be
    /// wrong, so it looks for JSON members, `Debug` fields, `name=value`, URL passwords and tokens.
    pub(crate) fn text(&self, text: &str) -> String {
        let text = self.json(text);
        let text = self.debug_fields(&text);
        let text = self.assignments(&text);
        doudou_text::secret::hide(&text)
    }

    /// Hides the values of secret names in a JSON log line, also inside its strings. The line stays
    /// valid JSON.
    pub(crate) fn json_line(&self, line: &str) -> String {
        let line = hide_members(line, |name, _| self.hides_log_field(name));
        let mut out = String::with_capacity(line.len());
        let mut rest = line.as_str();
        while let Some(at) = rest.find('"') {
            let (string, after) = rest[at..].split_at(string_end(&rest[at..]));
            out.push_str(&rest[..at]);
            if may_have_secret(string) {
                let redacted = self.text(&unescaped(string));
                out.push_str(&serde_json::Value::from(redacted).to_string());
            } else {
                out.push_str(string);
            }
            rest = after;
        }
        out + rest
    }

    /// Redacts the value of a field of a log line by name.
    pub(crate) fn log_field<'a>(&self, name: &str, value: &'a str) -> Cow<'a, str> {
        if self.hides_log_field(name) {
            HIDDEN.into()
        } else if may_have_secret(value) {
            self.text(value).into()
        } else {
            value.into()
        }
    }

    /// Whether a log field is secret. Listing a body field `message` must not blank every line.
    fn hides_log_field(&self, name: &str) -> bool {
        !matches!(name, "message" | "fields" | "level" | "target" | "timestamp")
            && self.names.contains(name)
    }

    /// Redacts a query or a urlencoded form.
    pub(crate) fn pairs(&self, text: &str) -> String {
        self.json(text).split('&').map(|pair| self.pair(pair)).collect::<Vec<_>>().join("&")
    }

    /// Hides the value in `name=value` if the name is secret, or if the value contains a secret.
    fn pair(&self, pair: &str) -> String {
        let Some((name, value)) = pair.split_once('=') else { return pair.to_owned() };
        if self.names.contains(&decoded(name)) || self.has_secret(&decoded(value)) {
            self.remember_encoded(value);
            format!("{name}={HIDDEN}")
        } else {
            pair.to_owned()
        }
    }

    /// Redacts the path parameters and the query of a request target.
    pub(crate) fn target(&self, target: &str, root: &str, route: Option<&Route>) -> String {
        let (path, query) = target.split_at(target.find('?').unwrap_or(target.len()));
        let template = format!("{root}{}", route.map_or("", |route| route.path));
        let path = doudou_text::secret::hide(&self.path(path, &template));
        match query.strip_prefix('?') {
            Some(query) => format!("{path}?{}", self.pairs(query)),
            None => path,
        }
    }

    /// Hides each segment of `path` whose pattern in `template` has a secret parameter.
    fn path(&self, path: &str, template: &str) -> String {
        // A rest parameter and the segments after it count as one pattern, because their positions
        // are unknown in a path that only resembles the route.
        let rest_index = template.split('/').position(|pattern| pattern.starts_with("{*"));
        let max_patterns = rest_index.map_or(usize::MAX, |index| index + 1);
        let mut patterns = template.splitn(max_patterns, '/');

        let mut segments = Vec::new();
        let mut secret_pattern = None;
        for segment in path.split('/') {
            // Segments beyond the template belong to its last parameter.
            if let Some(pattern) = patterns.next() {
                let is_secret = self.names.in_template(pattern);
                secret_pattern = if is_secret { Some(unnamed(pattern)) } else { None };
            }
            if let Some(pattern) = &secret_pattern {
                self.remember_segment(segment, pattern);
                segments.push(HIDDEN);
            } else {
                segments.push(segment);
            }
        }
        segments.join("/")
    }

    /// Remembers a path segment and the values of its parameters. `patterns` is an [`unnamed`]
    /// template, which has several segments if it starts with a rest parameter.
    fn remember_segment(&self, segment: &str, patterns: &str) {
        self.remember_encoded(segment);
        for pattern in patterns.split('/') {
            capture(pattern, &canonical(segment), |_, value| self.remember_encoded(value));
        }
    }

    /// Remembers the values of secret headers, and the tokens, cookies and passwords in them.
    pub(crate) fn remember_headers(&self, headers: &HeaderMap) {
        for (name, value) in headers {
            if value.is_sensitive() || self.names.contains(name.as_str()) {
                self.remember_header(name.as_str(), &String::from_utf8_lossy(value.as_bytes()));
            }
        }
    }

    /// Remembers the value of one secret header.
    pub(super) fn remember_header(&self, name: &str, text: &str) {
        let cookies = text.split(';').filter_map(|cookie| Some(cookie.split_once('=')?.1));
        match name {
            "cookie" => cookies.for_each(|value| self.remember_encoded(value)),
            // The pairs after the first are attributes, such as `Path=/`.
            "set-cookie" => cookies.take(1).for_each(|value| self.remember_encoded(value)),
            "authorization" | "proxy-authorization" => self.remember_authorization(text),
            _ => self.values.insert(text),
        }
    }

    /// Remembers the token after the scheme, and its password if it is `user:password` in base64.
    fn remember_authorization(&self, header: &str) {
        let token = header.split_once(' ').map_or(header, |(_, token)| token.trim());
        self.values.insert(token);
        if let Ok(bytes) = BASE64_STANDARD.decode(token)
            && let Ok(credentials) = str::from_utf8(&bytes)
            && let Some((_, password)) = credentials.split_once(':')
        {
            self.values.insert(password);
        }
    }

    /// Formats redacted headers, one per line.
    pub(crate) fn headers(&self, headers: &HeaderMap) -> String {
        self.remember_headers(headers);
        let lines = headers.iter().map(|(name, value)| {
            if value.is_sensitive() || self.names.contains(name.as_str()) {
                format!("{name}: {HIDDEN}")
            } else {
                format!("{name}: {}", self.text(&String::from_utf8_lossy(value.as_bytes())))
            }
        });
        lines.collect::<Vec<_>>().join("\n")
    }

    /// Hides the `detail` members of problem details if they may quote a secret. Looking for known
    /// values is not enough, since a message can shorten or reformat a value.
    pub(crate) fn problem(&self, text: &str) -> String {
        if self.may_quote_secret(text) {
            hide_members(text, |name, _| name == "detail")
        } else {
            text.to_owned()
        }
    }

    /// Redacts an error body of unknown structure. Hides all of it if it may quote a secret.
    pub(crate) fn error(&self, text: &str) -> String {
        if self.may_quote_secret(text) { HIDDEN.to_owned() } else { self.text(text) }
    }

    /// Whether the request body is sensitive, or the error quotes a secret name.
    fn may_quote_secret(&self, error: &str) -> bool {
        self.values.body_is_sensitive()
            || error.split(['`', '"']).any(|word| !word.contains(' ') && self.names.contains(word))
    }

    /// Whether a decoded value has a secret inside, as a URL or a JSON document can.
    fn has_secret(&self, value: &str) -> bool {
        may_have_secret(value) && self.text(value) != value
    }

    /// Redacts the secret members of a JSON document, which may be truncated.
    fn json(&self, text: &str) -> String {
        hide_members(text, |name, rest| {
            if !self.names.contains(name) {
                return false;
            }
            self.remember_json(&rest[..value_end(rest)]);
            true
        })
    }

    /// Redacts the secret fields of derived `Debug` output, as in `Login { password: "x" }`.
    fn debug_fields(&self, text: &str) -> String {
        let mut out = String::with_capacity(text.len());
        let mut rest = text;
        let mut in_struct = false;
        while let Some((before, after)) = rest.split_once(": ") {
            out.extend([before, ": "]);
            rest = after;
            let before_name = before.trim_end_matches(|c: char| c.is_alphanumeric() || c == '_');
            let name = &before[before_name.len()..];

            // Prose such as "invalid token: expired" is kept.
            in_struct |= before_name.contains('{');
            let is_field = in_struct && before_name.trim_end().ends_with(['{', ',']);
            if is_field && self.names.contains(name) {
                let value = after[..value_end(after)].trim_end();
                self.remember_json(value);
                out.push_str(HIDDEN);
                rest = &after[value.len()..];
            }
        }
        out + rest
    }

    /// Redacts `name=value` in running text, such as the URL in a `Location` header.
    fn assignments(&self, text: &str) -> String {
        let mut out = String::with_capacity(text.len());
        let mut rest = text;
        while let Some((before, after)) = rest.split_once('=') {
            out.extend([before, "="]);
            rest = after;
            let is_separator = |c: char| !c.is_alphanumeric() && !"-_.%[]".contains(c);
            let name = before.rsplit(is_separator).next().unwrap_or(before);
            if self.names.contains(&decoded(name)) {
                let end = if after.starts_with('"') {
                    string_end(after)
                } else {
                    after.find(['&', ';', '"', '`', ' ', '\r', '\n']).unwrap_or(after.len())
                };
                self.remember_encoded(&after[..end]);
                out.push_str(HIDDEN);
                rest = &after[end..];
            }
        }
        out + rest
    }

    /// Remembers a value in three forms: unquoted, percent-decoded, and decoded as in a form.
    fn remember_encoded(&self, value: &str) {
        self.values.insert(value.trim_matches('"'));
        self.values.insert(&percent_decode_str(value).decode_utf8_lossy());
        self.values.insert(&decoded(value));
    }

    /// Remembers the strings and numbers in a JSON value, except member names.
    fn remember_json(&self, mut rest: &str) {
        while let Some(at) = rest.find(|c: char| c == '"' || c.is_ascii_digit()) {
            let (scalar, after) = rest[at..].split_at(value_end(&rest[at..]));
            if !after.trim_start().starts_with(':') {
                self.values.insert(&unescaped(scalar.trim_end()));
            }
            rest = after;
        }
    }
}

/// Hides the values of the JSON members for which `hides(name, text after the colon)` is true.
fn hide_members(text: &str, hides: impl Fn(&str, &str) -> bool) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find('"') {
        let end = at + string_end(&rest[at..]);
        let string = &rest[at..end];
        out.push_str(&rest[..end]);
        rest = &rest[end..];

        // A string is the name of a member only if a colon follows.
        let Some(value) = rest.trim_start_matches(WHITESPACE).strip_prefix(':') else { continue };
        let value = value.trim_start_matches(WHITESPACE);
        if hides(&unescaped(string), value) {
            let colon_and_spaces = &rest[..rest.len() - value.len()];
            out.extend([colon_and_spaces, "\"", HIDDEN, "\""]);
            rest = &value[value_end(value)..];
        }
    }
    out + rest
}

/// Returns false for a text without a token, and without a separator between a name and a value.
fn may_have_secret(text: &str) -> bool {
    text.contains(['=', ':']) || text.contains(doudou_text::secret::TOKEN_START)
}

const WHITESPACE: [char; 4] = [' ', '\t', '\r', '\n'];

/// Decodes a name or value of a urlencoded form.
fn decoded(text: &str) -> String {
    percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned()
}

/// Decodes a quoted JSON string. An incomplete one only loses its quotes.
fn unescaped(string: &str) -> Cow<'_, str> {
    match serde_json::from_str(string) {
        Ok(text) => Cow::Owned(text),
        Err(_) => Cow::Borrowed(string.trim_matches('"')),
    }
}

/// Returns the length of the JSON string at the start of `text`, or of `text` if it is truncated.
fn string_end(text: &str) -> usize {
    let mut is_escaped = false;
    for (at, byte) in text.bytes().enumerate().skip(1) {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => return at + 1,
            _ => {}
        }
    }
    text.len()
}

/// Returns the length of the JSON or `Debug` value at the start of `text`, which may be truncated.
fn value_end(text: &str) -> usize {
    let mut depth = 0_usize;
    let mut at = 0;
    while let Some(byte) = text.as_bytes().get(at) {
        match byte {
            b'"' => {
                at += string_end(&text[at..]);
                if depth == 0 {
                    return at;
                }
                continue;
            }
            b'{' | b'[' | b'(' => depth += 1,
            // This byte belongs to the enclosing value.
            b'}' | b']' | b')' | b',' if depth == 0 => return at,
            b'}' | b']' | b')' => {
                depth -= 1;
                if depth == 0 {
                    return at + 1;
                }
            }
            _ => {}
        }
        at += 1;
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redact() -> Redactor {
        let names = ["Password", "token", "authorization"].map(str::to_owned);
        Redactor::new(Arc::new(SecretNames::new(&names, &[])))
    }

    #[test]
    fn secrets_of_a_query_are_hidden_however_their_names_are_spelled() {
        for (target, expected) in [
            ("/a", "/a"),
            ("/a?b=1", "/a?b=1"),
            ("/a?resetToken=x&new_password=y", "/a?resetToken=***&new_password=***"),
            ("/eyJhbGciOiJIUzI1NiJ9.e30.a?b=eyJhbGciOiJIUzI1NiJ9.e30.a", "/***?b=***"),
            ("/a?token=x&b=1&PASSWORD=", "/a?token=***&b=1&PASSWORD=***"),
            ("/a?%74oken=x=y&&token", "/a?%74oken=***&&token"),
        ] {
            assert_eq!(redact().target(target, "", None), expected);
        }
    }

    #[test]
    fn secret_path_parameters_are_hidden_and_remembered() {
        for (template, target, expected) in [
            ("/bot{token}/me", "/api/%62ot12%3Aab/me", "/api/***/me"),
            ("/{id}-{token}.json", "/api/7-12:ab.json", "/api/***"),
            ("/{token}/{*file}", "/api/12:ab/a/b", "/api/***/a/b"),
            ("/a/{*token}", "/api/a/x/12:ab", "/api/a/***/***"),
            ("/{*name}/k{token}/a", "/api/x/y/k12:ab/a", "/api/***/***/***/***"),
        ] {
            let redactor = redact();
            let route = Route::new("", "GET", template);
            assert_eq!(redactor.target(target, "/api", Some(&route)), expected);
            assert_eq!(redactor.values().hide("no bot 12:ab", false), "no bot ***", "{template}");
        }
    }

    #[test]
    fn secret_headers_are_hidden() {
        let mut headers = HeaderMap::new();
        headers.append("authorization", "Bearer x".parse().unwrap());
        headers.append("accept", "*/*".parse().unwrap());
        assert_eq!(redact().headers(&headers), "authorization: ***\naccept: */*");
    }

    #[test]
    fn secret_members_are_hidden_at_any_depth_and_in_the_beginning_of_a_document() {
        for (text, expected) in [
            (r#"{"a":"token","b":1}"#, r#"{"a":"token","b":1}"#),
            (
                r#"{"token":"x","b":[{"Password" : 12.5 ,"c":2}]}"#,
                r#"{"token":"***","b":[{"Password" : "***","c":2}]}"#,
            ),
            (r#"{"token":{"a":["}","\"]"]},"b":1}"#, r#"{"token":"***","b":1}"#),
            (r#"{"token":null}"#, r#"{"token":"***"}"#),
            (r#"{"tok\u0065n":"x"}"#, r#"{"tok\u0065n":"***"}"#),
            (r#"{"a":"\"token\":1","token":"x"#, r#"{"a":"\"token\":1","token":"***""#),
            (r#"{"token":[1,2"#, r#"{"token":"***""#),
            (r#"{"token":"#, r#"{"token":"***""#),
            ("é\"", "é\""),
        ] {
            assert_eq!(redact().json(text), expected);
        }
    }

    #[test]
    fn secret_fields_of_debug_output_are_hidden() {
        for (text, expected) in [
            (r#"A { password: "x, \"}", b: 1 }"#, "A { password: ***, b: 1 }"),
            (r#"A { b: 1, token: Some(T("x)")) }"#, "A { b: 1, token: *** }"),
            ("A {\n token: Some(\n 12,\n ),\n}", "A {\n token: ***,\n}"),
            ("\"eyJhbGciOiJIUzI1NiJ9.e30.a\"", "\"***\""),
            ("A { token: 12 }", "A { token: *** }"),
            ("invalid token: expired, token: old", "invalid token: expired, token: old"),
        ] {
            assert_eq!(redact().text(text), expected);
            assert_eq!(redact().text(expected), expected);
        }
    }
}
