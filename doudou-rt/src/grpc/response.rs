//! Converts the HTTP response of a method's route into a gRPC response message and its metadata.

use bytes::Bytes;
use connectrpc::ConnectError;
use http::header::{
    CONNECTION, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, HeaderMap, HeaderName,
};
use http::response::Parts;

use super::encode::Slot;
use super::{Field, MESSAGE, Rpc, status};

impl Rpc {
    /// Returns the field of the response message that holds the result for an HTTP status, and
    /// whether the HTTP body for that status is JSON.
    pub(super) fn result(&self, status: u16) -> Option<(&'static Field, bool)> {
        let results = self.response.1.iter().zip(self.results);
        let matching = results.filter(|(_, (statuses, _))| statuses.contains(&status));
        let (field, (_, is_json)) = matching.min_by_key(|(_, (statuses, _))| statuses.len())?;
        Some((field, *is_json))
    }
}

/// Converts a route's HTTP response to the gRPC response message. Returns a gRPC error if the HTTP
/// status is not one of the method's declared results.
pub(crate) fn message(rpc: &Rpc, head: &Parts, body: Bytes) -> Result<Bytes, ConnectError> {
    let code = head.status.as_u16();
    if rpc.is_stream || !rpc.results.iter().any(|(statuses, _)| statuses.contains(&code)) {
        return Err(status::of_response(Some(rpc), head, &body));
    }
    let mut message = Vec::new();
    let has_message = head.headers.get(&CONTENT_TYPE).is_some_and(|own| own == MESSAGE);
    match rpc.result(code) {
        Some((_, true)) if has_message => return Ok(body),
        Some((field, true)) => {
            let written = Slot::new(&mut message, field).put_json(&body);
            written.map_err(|error| status::of_problem(None, &error.internal()))?;
        }
        Some((field, false)) => _ = Slot::new(&mut message, field).bytes(&body),
        None => {}
    }
    Ok(message.into())
}

/// Converts HTTP response headers to gRPC metadata, by removing those that describe only the HTTP
/// body or connection.
pub(crate) fn metadata(mut headers: HeaderMap) -> HeaderMap {
    static OWN: [HeaderName; 4] = [CONTENT_TYPE, CONTENT_LENGTH, CONTENT_ENCODING, CONNECTION];
    if headers.keys().all(|name| OWN.contains(name)) {
        headers.clear();
    }
    while let Some(name) = headers.keys().find(|name| OWN.contains(name)).cloned() {
        headers.remove(name);
    }
    headers
}
