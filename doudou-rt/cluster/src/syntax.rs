//! Syntax of host names, root paths and URLs, shared by settings and by records from peers.

pub use doudou_text::secret::redact_url;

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
    let is_segment =
        |segment: &str| !matches!(segment, "" | "." | "..") && segment.bytes().all(is_literal);
    path.split('/').next() != Some("go-doudou") && path.split('/').all(is_segment)
}
