//! Recognizes secrets by their names and their forms, for logs, pages and manifests.

/// The placeholder for a secret.
pub const HIDDEN: &str = "***";

/// The names of headers, parameters and fields that usually hold secrets.
pub const NAMES: [&str; 16] = [
    "authorization",
    "cookie",
    "set-cookie",
    "proxy-authorization",
    "x-api-key",
    "password",
    "token",
    "secret",
    "access_token",
    "refresh_token",
    "id_token",
    "client_secret",
    "api_key",
    "passwd",
    "passphrase",
    "private_key",
];

/// Further endings that make a variable secret. In a request they would match `sort_key`.
const VARIABLES: [&str; 3] = ["database_url", "key", "pass"];

/// Words that may follow a secret's name, as in `password_confirmation`.
const QUALIFIERS: [&str; 6] = ["again", "confirm", "confirmation", "hash", "key", "repeat"];

const URL_ENDS: [char; 3] = [' ', '"', '\n'];

const WORD_SEPARATORS: [char; 2] = ['-', '_'];

/// The start of every JSON Web Token: `{"` and a letter, in base64.
pub const TOKEN_START: &str = "eyJ";

/// Removes an ending from a name, ignoring ASCII case, `-` and `_`.
fn strip_ending<'a>(name: &'a str, ending: &str) -> Option<&'a str> {
    let mut rest = name;
    for letter in ending.chars().rev().filter(|letter| !WORD_SEPARATORS.contains(letter)) {
        rest = rest.trim_end_matches(WORD_SEPARATORS);
        rest = rest.strip_suffix(|last: char| last.eq_ignore_ascii_case(&letter))?;
    }
    Some(rest)
}

/// Returns a name, and the same without a final number and qualifier.
fn stems(name: &str) -> [&str; 2] {
    let letters = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
    [name, QUALIFIERS.iter().find_map(|word| strip_ending(letters, word)).unwrap_or(letters)]
}

/// Returns whether a name ends with one of `listed`, ignoring ASCII case, `-` and `_`.
///
/// A number or a word such as `confirmation` may follow. A listed name of up to four bytes must
/// begin a word, so that `pin` matches `newPin`, but not `spin`.
pub fn is_among(name: &str, listed: &[impl AsRef<str>]) -> bool {
    stems(name).iter().any(|stem| listed.iter().any(|ending| has_ending(stem, ending.as_ref())))
}

/// Returns whether a stem ends with one listed name, by the rules of [`is_among`].
fn has_ending(stem: &str, ending: &str) -> bool {
    let Some(before) = strip_ending(stem, ending) else { return false };
    if ending.len() > 4 {
        return true;
    }

    // A short ending must begin a word, as in `old_pin` or `newPin`.
    let matched = &stem[before.len()..];
    !before.ends_with(char::is_alphanumeric) || matched.starts_with(char::is_uppercase)
}

/// Returns whether a header, parameter or field is secret by default.
pub fn is_secret_name(name: &str) -> bool {
    is_among(name, &NAMES)
}

/// Returns whether the name of a table's field suggests a secret.
pub fn is_stored_secret(name: &str) -> bool {
    const COLUMNS: &str = "access_tokens api_keys auth_tokens backup_codes encryption_key hashed_key \
        key_digest key_hash pass_hash password_digest password_encrypted password_hashed \
        password_hashes password_md5 password_salt passwords private_keys pw_hash pwd recovery_codes \
        refresh_tokens reset_code secret_access_key secrets session_tokens signing_key token_digest \
        token_hashes user_pass activation_digest activation_key auth_key password_history \
        remember_digest reset_digest reset_key security_stamp session_key";
    /// Positions, versions, presets and assets, which give no access.
    const HARMLESS: &str = "base_token cache_key_hash change_token concurrency_token \
        continuation_token cursor_token delta_token fencing_token idempotency_key_hash \
        idempotency_token next_token page_token pagination_token preset_code preset_key \
        public_key_hash quote_token resume_token sync_token version_token";
    let is_in = |list: &str| is_among(name, &list.split(' ').collect::<Vec<_>>());
    (is_secret_name(name) || is_in(COLUMNS)) && !is_in(HARMLESS)
}

fn is_secret_variable(name: &str) -> bool {
    is_secret_name(name)
        || VARIABLES.iter().any(|ending| strip_ending(name, ending).is_some())
        // `PWD` alone is the shell's folder.
        || name.to_ascii_uppercase().ends_with("_PWD")
        || (name.starts_with("OTEL_") && name.ends_with("_HEADERS"))
}

/// Returns whether the name or the value of a variable suggests a secret.
pub fn is_confidential(name: &str, value: &str) -> bool {
    is_secret_variable(name)
        || looks_like_a_key(value)
        || has_password(value)
        || is_dsn_with_key(name, value)
        || assigns_secret(value)
}

/// Returns whether a variable such as `SENTRY_DSN` has a URL with a key in the place of the user.
fn is_dsn_with_key(name: &str, value: &str) -> bool {
    strip_ending(name, "dsn").is_some() && value.starts_with("http") && value.contains('@')
}

/// Returns whether a secret's name precedes a `=` in a value, as in `host=h password = p`.
fn assigns_secret(value: &str) -> bool {
    let before_each_sign = value.rsplit('=').skip(1);
    before_each_sign.map(str::trim_end).any(is_secret_variable)
}

/// Returns whether a value is PEM, PEM encoded in base64, or the base64 body of a PEM section.
pub fn looks_like_a_key(text: &str) -> bool {
    let is_base64 = |letter: char| letter.is_ascii_alphanumeric() || "+/=\\ \r\n".contains(letter);
    // A DER sequence starts with the byte 0x30.
    let is_der = matches!(text.as_bytes(), [b'M', b'A'..=b'I', ..])
        && text.len() >= 64
        && text.chars().all(is_base64);
    is_der || ["-----BEGIN", "-----END", "LS0tLS1CRUdJT"].iter().any(|mark| text.contains(mark))
}

/// Returns whether a value has a token, or an address with a password. It may lack a scheme.
pub fn has_password(value: &str) -> bool {
    value.split("://").any(starts_with_account) || hide(value) != value
}

/// Returns whether an address without its scheme starts with `user:password@`.
fn starts_with_account(address: &str) -> bool {
    let Some((before_host, _)) = address.rsplit_once('@') else { return false };
    let account = before_host.split('/').next().unwrap_or_default();
    account.contains(':')
}

/// Replaces the secrets that need no name: the passwords of URLs, and JSON Web Tokens.
pub fn hide(text: &str) -> String {
    let mut parts = text.split("://");
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_web = ["http", "https", "ws", "wss"].iter().any(|scheme| out.ends_with(scheme));
        let part = &hide_parameters(part);
        match password_range(part, is_web) {
            Some(range) => out.extend(["://", &part[..range.start], HIDDEN, &part[range.end..]]),
            None => out.extend(["://", part]),
        }
    }
    let out = hide_keyword(&out);
    if out.contains(TOKEN_START) { hide_tokens(&out) } else { out }
}

/// Hides the value of `password=` in a connection string of keywords. It may be in single quotes.
fn hide_keyword(text: &str) -> String {
    const KEYWORD: &str = " password=";
    let mut parts = text.split(KEYWORD);
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let length = keyword_value_length(part).unwrap_or(part.len());
        out.extend([KEYWORD, HIDDEN, &part[length..]]);
    }
    out
}

/// Returns the length of the value at the start of a text, with its quotes, or `None` if it reaches
/// the end. As in libpq, a quote or a space after a backslash belongs to the value.
fn keyword_value_length(text: &str) -> Option<usize> {
    let is_unescaped = |position: &usize| !text[..*position].ends_with('\\');
    if text.starts_with('\'') {
        let mut quotes = text.match_indices("' ").map(|(position, _)| position);
        let closing = quotes.find(|position| *position > 0 && is_unescaped(position))?;
        return Some(closing + 1);
    }
    text.match_indices(URL_ENDS).map(|(position, _)| position).find(is_unescaped)
}

/// Hides the secret parameters of the URL at the start of a text.
fn hide_parameters(text: &str) -> String {
    let url_end = text.find(|letter| URL_ENDS.contains(&letter) || letter == '\\');
    let (url, rest) = text.split_at(url_end.unwrap_or(text.len()));
    let Some((address, query)) = url.split_once('?') else { return text.to_owned() };
    let pairs = query.split('&').map(|pair| match pair.split_once('=') {
        Some((name, _)) if is_secret_name(name) => format!("{name}={HIDDEN}"),
        _ => pair.to_owned(),
    });
    format!("{address}?{}{rest}", pairs.collect::<Vec<_>>().join("&"))
}

/// Finds the password in the text after `://`. It may have an unescaped `/`, `?` or `@`.
fn password_range(text: &str, is_web: bool) -> Option<std::ops::Range<usize>> {
    let url = text.split(URL_ENDS).next()?;
    let authority = url.split(['/', '?']).next()?;
    // The colons of an IPv6 address don't start a password.
    if authority.starts_with('[') {
        return None;
    }

    let start = authority.find(':')? + 1;
    let is_port = authority[start..].bytes().all(|byte| byte.is_ascii_digit());
    // The path and the query of a web address often have an `@` of their own.
    let searched = if is_web && (is_port || authority.contains('@')) { authority } else { url };
    let length = searched[start..].rfind('@')?;
    Some(start..start + length)
}

/// Hides each token, also one that is cut off after its first dot.
fn hide_tokens(mut rest: &str) -> String {
    let is_part = |letter: char| letter.is_ascii_alphanumeric() || "-_.=".contains(letter);
    let mut out = String::with_capacity(rest.len());
    while let Some(start) = rest.find(TOKEN_START) {
        let end = rest.len() - rest[start..].trim_start_matches(is_part).len();
        let word = rest[start..end].trim_end_matches('.');
        // The shortest header, `{"alg":"none"}`, has 19 characters.
        let is_token = word.find('.').is_some_and(|header| header >= 19);
        out.extend([&rest[..start], if is_token { HIDDEN } else { word }]);
        rest = &rest[start + word.len()..];
    }
    out + rest
}

/// Removes the user, password, query and fragment from a URL, for use in errors and logs.
///
/// Works on malformed URLs too, since those are the ones that errors quote.
#[must_use]
pub fn redact_url(text: &str) -> String {
    let (scheme, rest) = split_scheme(text);
    let (rest, query) = rest.split_at(rest.find(['?', '#']).unwrap_or(rest.len()));
    if query.contains('@') {
        // Either the password contains `?` or the query contains `@`. Both sides may be secret.
        return format!("{scheme}…");
    }
    let rest = rest.rsplit_once('@').map_or(rest, |(_, rest)| rest);
    let authority = rest.split(['/', ';']).next().unwrap_or_default();
    if let Some((host, port)) = authority.split_once(':')
        && !host.starts_with('[')
        && !port.bytes().all(|byte| byte.is_ascii_digit())
    {
        // Possibly `user:password` without a host.
        return format!("{scheme}{host}:…");
    }
    match query.chars().next() {
        Some(mark) => format!("{scheme}{rest}{mark}…"),
        None => format!("{scheme}{rest}"),
    }
}

/// Splits a URL after its `://`. The first part is empty if the URL doesn't start with a scheme.
fn split_scheme(url: &str) -> (&str, &str) {
    if let Some((scheme, _)) = url.split_once("://")
        && scheme.bytes().all(|byte| byte.is_ascii_alphanumeric())
    {
        return url.split_at(scheme.len() + "://".len());
    }
    ("", url)
}

/// Removes the credentials from URLs and quoted Go DSNs in `text`. A password may contain spaces
/// and `@`, so everything up to the last `@` of the line is removed.
pub fn without_accounts(text: &str) -> String {
    text.split('\n').map(line_without_accounts).collect::<Vec<_>>().join("\n")
}

fn line_without_accounts(line: &str) -> String {
    let line = match line.split_once("password=") {
        Some((before, _)) => format!("{before}password=…"),
        None => line.to_owned(),
    };

    // A Go DSN has no scheme, so its account follows the opening quote.
    let opening = if line.contains("://") { "://" } else { "'" };
    if let Some((before, address)) = line.split_once(opening)
        && let Some((_, host)) = address.rsplit_once('@')
    {
        return format!("{before}{opening}…@{host}");
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_match_by_their_ending() {
        for name in "new_password resetToken X-Auth-Token APIKEY password2 secret_key".split(' ') {
            assert!(is_secret_name(name), "{name}");
        }
        for name in ["", "é", "key", "sort_key", "token_type", "max_tokens"] {
            assert!(!is_secret_name(name), "{name}");
        }
        let found = ["newPin", "old_pin_hash", "spin"].map(|name| is_among(name, &["pin"]));
        assert_eq!(found, [true, true, false]);
    }

    #[test]
    fn keys_and_abbreviations_make_a_variable_confidential() {
        for (name, value, expected) in [
            ("SIGNING_PEM", "LS0tLS1CRUdJTiBQUklWQVRF", true),
            ("DB_PWD", "a", true),
            ("SENTRY_DSN", "https://key@example.com/1", true),
            ("PWD", "/app", false),
        ] {
            assert_eq!(is_confidential(name, value), expected, "{name}");
        }
    }

    #[test]
    fn passwords_and_tokens_are_hidden_in_any_text() {
        for (text, hidden) in [
            ("host=h password=p user=u", "host=h password=*** user=u"),
            ("host=h password='a b' user=u", "host=h password=*** user=u"),
            (r"host=h password='a\' b' user=u", "host=h password=*** user=u"),
            (r"host=h password=a\ b user=u", "host=h password=*** user=u"),
            ("host=h password=' a' user=u", "host=h password=*** user=u"),
            ("at postgres://u:a/b@host/db now", "at postgres://u:***@host/db now"),
            ("mysql://u:12/b?@c@a:1,b:2", "mysql://u:***@a:1,b:2"),
            ("postgres://h/db?password=p&user=u x", "postgres://h/db?password=***&user=u x"),
            ("https://u:p@h/@ada", "https://u:***@h/@ada"),
            ("\"eyJhbGciOiJIUzI1NiJ9.e30.a-_b\".", "\"***\"."),
        ] {
            assert_eq!(hide(text), hidden);
        }
        for text in ["http://h:80/a@b", "http://[::1]/@a", "ssh://git@h:22/a", "keyJar.open"] {
            assert_eq!(hide(text), text);
        }
    }

    #[test]
    fn every_form_of_a_connection_string_is_confidential() {
        for value in [
            "postgres://u:p@a:1,b:2/db",
            "postgres://h/db?password=p",
            "host=h password = p",
            "u:p@tcp(h)/db",
        ] {
            assert!(is_confidential("READ_URL", value), "{value}");
        }
        assert!(is_confidential("OTEL_EXPORTER_OTLP_HEADERS", "x-team=1"));
        assert!(!is_confidential("READ_URL", "postgres://u@h/db?sslmode=require"));
    }

    #[test]
    fn redaction_keeps_only_scheme_host_port_and_path() {
        for (text, redacted) in [
            ("http://a:1/x", "http://a:1/x"),
            ("http://[::1]:1", "http://[::1]:1"),
            ("a", "a"),
            ("http://user:hunter2@a/x", "http://a/x"),
            ("http://user:hunter2@b@a", "http://a"),
            ("http://user:hun/ter2@a", "http://a"),
            ("http://user:hun#ter2@a", "http://…"),
            ("http://user:hunter2", "http://user:…"),
            ("user:hunter2@http://a", "http://a"),
            ("hunter2@a", "a"),
            ("http://a/x?key=hunter2", "http://a/x?…"),
            ("http://a?key=x@hunter2", "http://…"),
            ("http://a#hunter2", "http://a#…"),
        ] {
            assert_eq!(redact_url(text), redacted);
        }
    }

    #[test]
    fn url_credentials_are_redacted() {
        assert_eq!(
            without_accounts("unknown 'mysql://jo:p@ s/s@h/s'\nhttp://h/@"),
            "unknown 'mysql://…@h/s'\nhttp://…@"
        );
        assert_eq!(without_accounts("jo@h: mysql://h/s"), "jo@h: mysql://h/s");
    }
}
