//! Syntax of host names, root paths and URLs, shared by settings and by records from peers.

/// Returns whether `text` is a host name that can appear in a URL.
#[must_use]
pub fn is_host_name(text: &str) -> bool {
    let is_label = |label: &str| {
        let is_part = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
        (1..=63).contains(&label.len()) && label.chars().all(is_part)
    };
    text.len() <= 253 && text.trim_end_matches('.').split('.').all(is_label)
}

/// Returns whether `text` is empty or a path such as `/api`: without a trailing slash, without
/// characters that need percent-encoding (RFC 3986, section 3.3), and outside `/go-doudou`.
#[must_use]
pub fn is_root_path(text: &str) -> bool {
    let Some(path) = text.strip_prefix('/') else { return text.is_empty() };
    let is_literal =
        |byte: u8| byte.is_ascii_alphanumeric() || b"-._~!$&'()*+,;=:@".contains(&byte);
    let is_segment = |it: &str| !matches!(it, "" | "." | "..") && it.bytes().all(is_literal);
    path.split('/').next() != Some("go-doudou") && path.split('/').all(is_segment)
}

/// Removes the user, password, query and fragment from a URL, for use in errors and logs.
///
/// Works on malformed URLs too, since those are the ones that errors quote.
#[must_use]
pub fn redact_url(text: &str) -> String {
    let is_scheme = |end: &usize| text[..*end].bytes().all(|byte| byte.is_ascii_alphanumeric());
    let (scheme, rest) = text.split_at(text.find("://").filter(is_scheme).map_or(0, |end| end + 3));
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

#[cfg(test)]
mod tests {
    use super::*;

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
}
