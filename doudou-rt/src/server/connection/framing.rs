//! Rejects HTTP/1.1 requests that a proxy could interpret differently (RFC 9112).

use http::header::{HOST, TRANSFER_ENCODING};
use http::{Request, Version};
use http_body::Body;

use crate::Problem;

/// Returns the error response for an ambiguous request. The connection must then be closed.
///
/// hyper rejects ambiguous lengths. This adds 501 for transfer codings other than `chunked`
/// (section 6.1), and 400 for a missing or repeated `Host` (section 3.2).
pub(crate) fn refusal<B: Body>(request: &Request<B>) -> Option<Problem> {
    if request.version() != Version::HTTP_11 {
        return None;
    }
    let headers = request.headers();
    if headers.get_all(HOST).iter().count() != 1 {
        return Some(
            Problem::new(400).with_detail("the request must have exactly one `Host` header"),
        );
    }
    if request.body().is_end_stream() {
        return None;
    }
    let mut codings = headers.get_all(TRANSFER_ENCODING).iter();
    let first = codings.next()?;
    if first.as_bytes().eq_ignore_ascii_case(b"chunked") && codings.next().is_none() {
        return None;
    }
    Some(
        Problem::new(501)
            .with_detail("unsupported transfer coding; only a single `chunked` is accepted"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body_util::Full;

    fn status(version: Version, headers: &[(&str, &str)], body: &'static str) -> Option<u16> {
        let mut request = Request::builder().version(version);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(Full::new(body.as_bytes())).unwrap();
        refusal(&request).map(|problem| problem.status.as_u16())
    }

    #[test]
    fn http1_1_requires_one_host_and_allows_only_chunked_coding() {
        let host = ("host", "x");
        let one = |headers: &[(&str, &str)]| status(Version::HTTP_11, headers, "x");
        assert_eq!(one(&[host]), None);
        assert_eq!(one(&[("host", "")]), None);
        assert_eq!(one(&[]), Some(400));
        assert_eq!(one(&[host, host]), Some(400));
        assert_eq!(one(&[host, ("transfer-encoding", "Chunked")]), None);
        for coding in ["gzip, chunked", "chunked, chunked", "chunked;a", ""] {
            assert_eq!(one(&[host, ("transfer-encoding", coding)]), Some(501), "{coding}");
        }
        let chunked = ("transfer-encoding", "chunked");
        assert_eq!(one(&[host, chunked, chunked]), Some(501));
    }

    #[test]
    fn http1_0_and_http2_need_no_host_header() {
        assert_eq!(status(Version::HTTP_10, &[], ""), None);
        assert_eq!(status(Version::HTTP_2, &[], "x"), None);
    }
}
