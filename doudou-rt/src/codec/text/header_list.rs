//! Splits the lists in response headers (RFC 9110, section 5.6.1).

/// Headers whose items have unquoted commas, so that each line is one item.
const UNSPLIT: [&str; 3] = ["set-cookie", "www-authenticate", "proxy-authenticate"];

/// Returns the non-empty items of a line. Commas in quotes or angle brackets don't separate items.
pub(in crate::codec) fn items<'l>(
    name: &str,
    line: &'l str,
) -> impl Iterator<Item = &'l str> + use<'l> {
    let is_split = !UNSPLIT.iter().any(|unsplit| unsplit.eq_ignore_ascii_case(name));
    // Within quotes or angle brackets, this is the character that ends them.
    let mut closing = None;
    let mut is_escaped = false;
    let is_separator = move |c: char| {
        match (closing, c) {
            _ if is_escaped => is_escaped = false,
            (Some('"'), '\\') => is_escaped = true,
            (Some(end), _) if c == end => closing = None,
            (None, '"') => closing = Some('"'),
            (None, '<') => closing = Some('>'),
            (None, ',') => return is_split,
            _ => {}
        }
        false
    };
    line.split(is_separator).map(str::trim_ascii).filter(|item| !item.is_empty())
}
