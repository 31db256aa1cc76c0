//! The fast path for the most common call: unary gRPC with a binary, uncompressed message.
//!
//! Going through connectrpc's service would make such a call cost a quarter more. This path uses
//! only connectrpc's envelope and error types, and leaves any request that isn't clearly valid to
//! the full service.

use std::time::{Duration, Instant};

use bytes::Bytes;
use connectrpc::ConnectError;
use connectrpc::envelope::{Envelope, flags};
use http::header::{CONTENT_TYPE, HeaderMap, HeaderValue};

use crate::{Body, Response};

static GRPC: HeaderValue = HeaderValue::from_static("application/grpc");

/// A call whose headers qualify it for the fast path: binary gRPC without compression.
#[derive(Clone, Copy)]
pub(crate) struct Unary {
    pub(crate) deadline: Option<Instant>,
}

impl Unary {
    pub(crate) fn of(headers: &HeaderMap) -> Option<Self> {
        let mut is_grpc = false;
        let mut deadline = None;
        for (name, value) in headers {
            match name.as_str() {
                "content-type" => is_grpc = *value == GRPC || value == "application/grpc+proto",
                "grpc-encoding" if value != "identity" => return None,
                "grpc-timeout" => deadline = Instant::now().checked_add(timeout(value)?),
                _ => {}
            }
        }
        if is_grpc { Some(Self { deadline }) } else { None }
    }
}

/// Returns a call's deadline from its `connect-timeout-ms` or `grpc-timeout` header. It is computed
/// here because connectrpc starts its own timer only after the request body has arrived.
pub(crate) fn deadline(headers: &HeaderMap) -> Option<Instant> {
    let time = match headers.get("connect-timeout-ms") {
        Some(millis) => Duration::from_millis(millis.to_str().ok()?.parse().ok()?),
        None => timeout(headers.get("grpc-timeout")?)?,
    };
    Instant::now().checked_add(time)
}

/// Parses a `grpc-timeout` header: a number followed by a unit, such as `100m` for 100
/// milliseconds.
fn timeout(value: &HeaderValue) -> Option<Duration> {
    let (unit, digits) = value.as_bytes().split_last()?;
    let unit = match unit {
        b'H' => Duration::from_hours(1),
        b'M' => Duration::from_mins(1),
        b'S' => Duration::from_secs(1),
        b'm' => Duration::from_millis(1),
        b'u' => Duration::from_micros(1),
        b'n' => Duration::from_nanos(1),
        _ => return None,
    };
    unit.checked_mul(str::from_utf8(digits).ok()?.parse().ok()?)
}

/// Returns the message in a request body, or `None` unless the body is exactly one uncompressed
/// gRPC envelope.
pub(crate) fn message(body: &Bytes) -> Option<Bytes> {
    let mut rest = body.clone();
    let envelope = Envelope::decode_bytes_with_limit(&mut rest, usize::MAX).ok()??;
    if rest.is_empty() && envelope.flags == flags::DATA { Some(envelope.data) } else { None }
}

#[inline]
pub(crate) fn success(mut headers: HeaderMap, message: &[u8]) -> Response {
    headers.insert(&CONTENT_TYPE, GRPC.clone());
    // Build the envelope by hand, because `Envelope::encode` takes twice as long.
    let length = u32::try_from(message.len()).expect("a gRPC message has less than 4 GiB");
    let mut framed = Vec::with_capacity(5 + message.len());
    framed.push(flags::DATA);
    framed.extend_from_slice(&length.to_be_bytes());
    framed.extend_from_slice(message);
    let mut response = Response::new(Body::with_grpc_ok(framed.into()));
    *response.headers_mut() = headers;
    response
}

pub(crate) async fn failure(error: ConnectError) -> Response {
    let request = HeaderMap::from_iter([(CONTENT_TYPE, GRPC.clone())]);
    super::protocols::finish(error.into_http_response(&request)).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_has_a_unit() {
        let read = |text| timeout(&HeaderValue::from_static(text)).map(|time| time.as_millis());
        let times = ["1H", "2M", "3S", "4m", "5000u", "6000000n"].map(read);
        assert_eq!(times, [3_600_000, 120_000, 3_000, 4, 5, 6].map(Some));
        assert_eq!(["", "S", "1", "1s", "-1S"].map(read), [None; 5]);
    }
}
