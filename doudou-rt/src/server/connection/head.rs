//! The limits of a request head, and the problems for heads that are too large or malformed.

use http::uri::PathAndQuery;
use http::{HeaderValue, Method, Request, Version};

use crate::{Config, Problem};

/// hyper's maximum length of a path and query, in bytes.
const MAX_TARGET: usize = 65_534;

/// Number of headers that hyper parses without an allocation.
const INLINE_HEADERS: usize = 100;

/// Maximum size in bytes of each value in a substitute head, which must fit the lowest limit.
const MAX_COPIED: usize = 512;

/// The headers that the logs and CORS need from a refused head.
const COPIED: [&str; 7] =
    ["host", "origin", "user-agent", "x-request-id", "traceparent", "forwarded", "x-forwarded-for"];

/// The value of `GDD_HEADER_LIMIT`, in bytes.
#[derive(Clone, Copy)]
pub(crate) struct HeadLimit(pub(crate) usize);

impl HeadLimit {
    pub(crate) fn of(config: &Config) -> Self {
        Self(usize::try_from(config.header_limit).unwrap_or(usize::MAX))
    }

    /// Returns the maximum number of HTTP/1 headers, if it exceeds hyper's default. A higher number
    /// costs two allocations per request, so it needs a limit above the default.
    pub(crate) fn max_headers(self) -> Option<usize> {
        const DEFAULT_LIMIT: usize = 64 * 1024;
        const BYTES_PER_HEADER: usize = 64;
        const MAX_HEADERS: usize = 10_000;
        if self.0 <= DEFAULT_LIMIT {
            return None;
        }
        Some((self.0 / BYTES_PER_HEADER).min(MAX_HEADERS))
    }

    /// Returns the limit for h2, which refuses a head without telling the server. It is higher than
    /// the real limit, which [`check`](Self::check) enforces.
    pub(crate) fn for_h2(self) -> u32 {
        u32::try_from(self.0.saturating_mul(4)).unwrap_or(u32::MAX)
    }

    /// Returns the problem for an HTTP/2 head that is too large.
    pub(crate) fn check<B>(self, request: &Request<B>) -> Option<Problem> {
        if request.version() != Version::HTTP_2 {
            return None;
        }
        let target = request.uri().path_and_query().map_or(0, |target| target.as_str().len());
        let lines = request.headers().iter();
        let headers: usize =
            lines.map(|(name, value)| name.as_str().len() + value.len() + ": \r\n".len()).sum();
        if target + headers > self.0 { Some(self.too_large(target)) } else { None }
    }

    /// Returns the problem for an HTTP/1 head that hyper refused, and a valid head that stands for
    /// it. `unparsed` is hyper's read buffer.
    pub(crate) fn explain(self, error: &hyper::Error, unparsed: &[u8]) -> (Problem, Vec<u8>) {
        if !error.is_parse_too_large() {
            let detail = format_args!("the request head is malformed: {error}");
            // hyper may have consumed the head, so the buffer says nothing about it.
            return (Problem::new(400).with_detail(detail), substitute(b""));
        }

        // hyper's error doesn't say which limit was exceeded.
        let max_headers = self.max_headers().unwrap_or(INLINE_HEADERS);
        if header_lines(unparsed).count() > max_headers {
            let problem = Problem::new(431).with_detail(format_args!(
                "the request has more than {max_headers} headers; a GDD_HEADER_LIMIT above 64KiB \
                 allows one per 64 bytes, up to 10000"
            ));
            return (problem, substitute(unparsed));
        }
        if unparsed.len() >= self.0.min(MAX_TARGET) {
            let first_line_length = memchr::memchr(b'\n', unparsed).unwrap_or(unparsed.len());
            return (self.too_large(first_line_length), substitute(unparsed));
        }
        (Problem::new(431).with_detail("the content length is too large"), substitute(b""))
    }

    /// Returns a 414 if the length of the `target` alone is too large, otherwise a 431.
    pub(crate) fn too_large(self, target: usize) -> Problem {
        let limit = format!("the limit of {} bytes (GDD_HEADER_LIMIT)", self.0);
        if target >= self.0 {
            Problem::new(414).with_detail(format!("the URL is longer than {limit}"))
        } else if target >= MAX_TARGET {
            Problem::new(414).with_detail(format!("the URL is longer than {MAX_TARGET} bytes"))
        } else {
            Problem::new(431).with_detail(format!("the request head is larger than {limit}"))
        }
    }
}

/// Returns the complete header lines of a head that may be truncated.
fn header_lines(head: &[u8]) -> impl Iterator<Item = &[u8]> {
    let lines = head.split_inclusive(|&byte| byte == b'\n').skip(1);
    lines
        .filter(|line| line.ends_with(b"\n"))
        .map(<[u8]>::trim_ascii_end)
        .take_while(|line| !line.is_empty())
}

/// Builds a small, valid head from a refused one.
fn substitute(head: &[u8]) -> Vec<u8> {
    let mut substitute = substitute_request_line(head).into_bytes();
    for name in COPIED {
        // The nearest proxy writes the last line.
        if let Some(line) = header_lines(head).filter(|line| has_name(line, name)).last()
            && line.len() <= MAX_COPIED
            && HeaderValue::from_bytes(line).is_ok()
        {
            substitute.extend([line, b"\r\n"].concat());
        }
    }
    substitute.extend(b"\r\n");
    substitute
}

/// Builds a request line with the method and the path of a refused head, without its query. An
/// unknown method is `-`, and an unknown path `*`.
fn substitute_request_line(head: &[u8]) -> String {
    let mut words =
        head.split(|byte| b" ?".contains(byte)).take_while(|word| word.len() <= MAX_COPIED);
    let method = words.next().and_then(|word| Method::from_bytes(word).ok());
    let path = match words.next() {
        Some(word) if word.starts_with(b"/") => PathAndQuery::try_from(word).ok(),
        _ => None,
    };

    let method = method.as_ref().map_or("-", Method::as_str);
    let path = path.as_ref().map_or("*", PathAndQuery::path);
    format!("{method} {path} HTTP/1.1\r\n")
}

/// Whether a header line has this name, in any case.
fn has_name(line: &[u8], name: &str) -> bool {
    line.get(name.len()) == Some(&b':') && line[..name.len()].eq_ignore_ascii_case(name.as_bytes())
}
