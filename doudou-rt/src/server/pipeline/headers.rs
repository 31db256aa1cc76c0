//! The server's single pass over the headers of a request.

use http::HeaderMap;

use crate::context::bookmark;
use crate::context::input::Input;

/// The headers that are not copied for redaction, unless `GDD_LOG_REDACT` lists one of them.
pub(crate) const PUBLIC: [&str; 2] = ["host", "content-length"];

/// Which of the headers that the server reads are present. One pass is cheaper than a lookup for
/// each.
#[derive(Default, Clone, Copy)]
pub(crate) struct Present {
    pub(crate) hosts: u16,
    pub(crate) transfer_encoding: bool,
    pub(crate) expect: bool,
    pub(crate) request_id: bool,
    pub(crate) traceparent: bool,
    pub(crate) request_timeout: bool,
    /// Whether the request comes through the public address.
    pub(crate) public: bool,
    /// Whether the request names its callee. The dispatcher clears this if that is this node.
    pub(crate) callee: bool,
    /// Whether a header or a cookie has the bookmark of an earlier write.
    pub(crate) bookmark: bool,
}

impl Present {
    /// Scans the headers and copies them to `input`, the [`PUBLIC`] ones only with `copies_all`.
    #[inline]
    pub(crate) fn scan(headers: &HeaderMap, input: &mut Input, copies_all: bool) -> Self {
        let mut present = Self::default();
        for (name, value) in headers {
            let name = name.as_str();
            match name {
                "host" => present.hosts = present.hosts.saturating_add(1),
                "transfer-encoding" => present.transfer_encoding = true,
                "expect" => present.expect = true,
                "x-request-id" => present.request_id = true,
                "traceparent" => present.traceparent = true,
                "x-request-timeout" => present.request_timeout = true,
                "x-doudou-public" => present.public = true,
                "x-doudou-callee" => present.callee = true,
                "x-doudou-bookmark" => present.bookmark = true,
                "content-language" => {
                    present.bookmark |= bookmark::is_language_tag(value.as_bytes());
                }
                "cookie" => present.bookmark |= bookmark::is_in_cookies(value),
                _ => {}
            }
            if copies_all || !PUBLIC.contains(&name) {
                input.add_header(name, value.as_bytes());
            }
        }
        present
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::context::secrets::SecretNames;

    #[test]
    fn public_headers_are_copied_only_on_request() {
        let names = SecretNames::new(&["host".to_owned(), "key".to_owned()], &[]).into();
        let request = http::Request::get("/").header("host", "first").header("key", "second");
        for (copies_all, expected) in [(false, "first ***"), (true, "*** ***")] {
            let mut input = Input::new(&names, "/");
            Present::scan(request.headers_ref().unwrap(), &mut input, copies_all);
            assert_eq!(input.loggable("first second"), expected);
        }
    }
}
