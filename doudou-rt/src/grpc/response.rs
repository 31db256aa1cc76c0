//! Converts the HTTP response of a method's route into a gRPC response message and its metadata.

use bytes::Bytes;
use connectrpc::ConnectError;
use http::header::{
    CONNECTION, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, HeaderMap, HeaderName,
};
use http::response::Parts;

use super::encode::Slot;
use super::{Field, MESSAGE, Rpc, status};

/// The field of a response message that holds the result for some HTTP statuses.
pub(super) struct ResultField {
    pub(super) field: &'static Field,
    /// Whether the HTTP body for these statuses is JSON.
    is_json: bool,
}

impl Rpc {
    /// Returns the field of the response message that holds the result for an HTTP status. If
    /// several fields stand for the status, the one with the narrowest range is chosen.
    pub(super) fn result(&self, status: u16) -> Option<ResultField> {
        let results = self.response.1.iter().zip(self.results);
        let matching = results.filter(|(_, (statuses, _))| statuses.contains(&status));
        let (field, (_, is_json)) = matching.min_by_key(|(_, (statuses, _))| statuses.len())?;
        Some(ResultField { field, is_json: *is_json })
    }
}

/// Converts a route's HTTP response to the gRPC response message. Returns a gRPC error if the HTTP
/// status is not one of the method's declared results.
///
/// The response of a streaming method always becomes an error. If it had started a stream, the
/// caller would have passed it to [`messages`](super::stream::messages) instead.
pub(crate) fn message(rpc: &Rpc, head: &Parts, body: Bytes) -> Result<Bytes, ConnectError> {
    let code = head.status.as_u16();
    if rpc.is_stream || !rpc.results.iter().any(|(statuses, _)| statuses.contains(&code)) {
        return Err(status::of_response(Some(rpc), head, &body));
    }
    let Some(ResultField { field, is_json }) = rpc.result(code) else { return Ok(Bytes::new()) };
    let is_protobuf =
        head.headers.get(&CONTENT_TYPE).is_some_and(|media_type| media_type == MESSAGE);
    if is_json && is_protobuf {
        return Ok(body);
    }

    let mut message = Vec::new();
    let slot = Slot::new(&mut message, field);
    if is_json {
        slot.put_json(&body).map_err(|error| status::of_problem(None, &error.internal()))?;
    } else {
        slot.bytes(&body);
    }
    Ok(message.into())
}

/// Converts HTTP response headers to gRPC metadata, by removing those that describe only the HTTP
/// body or connection.
pub(crate) fn metadata(mut headers: HeaderMap) -> HeaderMap {
    static HTTP_ONLY: [HeaderName; 4] =
        [CONTENT_TYPE, CONTENT_LENGTH, CONTENT_ENCODING, CONNECTION];
    // This is only a shortcut for the loop below.
    if headers.keys().all(|name| HTTP_ONLY.contains(name)) {
        headers.clear();
    }
    while let Some(name) = headers.keys().find(|name| HTTP_ONLY.contains(name)).cloned() {
        headers.remove(name);
    }
    headers
}
