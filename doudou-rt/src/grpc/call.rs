//! The functions through which generated handlers read a request body and write a result, as
//! protobuf for a gRPC call and as JSON otherwise.

use std::mem;
use std::sync::Arc;

use bytes::Bytes;
use http::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use http::request::Parts;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::decode::{self, Budget, BudgetShare, Value};
use super::deferred::Deferred;
use super::encode::Slot;
use super::error::{Error, Step};
use super::{Field, Label, Location, MESSAGE, Rpc};
use crate::body::buffer;
use crate::codec::{self, Answer, BodyKind, Rejection, Subscriber};
use crate::context::input;
use crate::{Body, EventStream, Problem, ProblemType, Response};

/// The request extension that tells a generated handler about the gRPC call behind its HTTP
/// request. It is inserted after the middleware layers, so that no layer can remove it.
#[derive(Debug, Clone)]
pub(crate) enum Handover {
    /// A call whose message needs no conversion: the gRPC method, and the maximum body size in
    /// bytes.
    Call(&'static Rpc, u64),
    /// A call whose message must still be decompressed, or converted to the body format that the
    /// handler reads.
    Deferred(Arc<Deferred>),
    /// A call with invalid arguments. The error is returned only after authentication, as it is for
    /// a plain HTTP request.
    Refusal(Box<Problem>),
}

/// The gRPC method that an HTTP request was made from, with its maximum body size in bytes. It is
/// empty for a plain HTTP request.
#[derive(Debug, Clone, Copy)]
pub struct Call(Option<(&'static Rpc, u64)>);

impl Call {
    /// Returns the gRPC call behind an authenticated request, and decompresses and converts its
    /// message. Fails if the call's arguments are invalid.
    #[inline]
    pub fn of(parts: &Parts) -> Result<Self, Rejection> {
        match parts.extensions.get() {
            Some(Handover::Call(rpc, limit)) => Ok(Self(Some((rpc, *limit)))),
            Some(Handover::Deferred(call)) => {
                call.open()?;
                let limit = call.rpc.body_limit(call.limit);
                Ok(Self(Some((call.rpc, limit))))
            }
            Some(Handover::Refusal(problem)) => Err(Problem::clone(problem).into()),
            None => Ok(Self(None)),
        }
    }

    /// Returns the body format to expect: a protobuf message if this is a gRPC call whose handler
    /// reads the message directly, and otherwise `kind` unchanged.
    #[inline]
    pub fn kind(self, kind: BodyKind) -> BodyKind {
        if self.0.is_some_and(|(rpc, _)| rpc.reads_message) { kind.as_message() } else { kind }
    }

    /// Deserializes the handler's body argument from the protobuf request message. Returns `None`
    /// for a plain HTTP request, whose body the caller parses as JSON.
    pub fn body<T: DeserializeOwned>(self, message: &Bytes) -> Result<Option<T>, Rejection> {
        let Some((rpc, limit)) = self.0 else { return Ok(None) };
        input::keep_message(message, rpc, limit);
        let budget = Budget::new(message, limit);
        let (field, value) = body_of(rpc, message, budget.share()).map_err(Error::rejection)?;
        let body = T::deserialize(value).map(Some);
        body.map_err(|error| error.within(Step::Field(field.name)).rejection())
    }

    /// Encodes a handler's result as the response: protobuf for a gRPC call, and JSON otherwise.
    /// The response reuses the allocation of the request's header map.
    pub fn answer<T: Serialize, E: ProblemType>(
        self,
        status: u16,
        result: Result<T, E>,
        parts: &mut Parts,
    ) -> Result<Response, Rejection> {
        let headers = mem::take(&mut parts.headers);
        match self.0 {
            Some((rpc, _)) => respond(rpc, status, &result.map_err(codec::failed)?, headers),
            None => Ok(Answer::json(status, result)?.into_response(headers)),
        }
    }

    /// Encodes the body of a handler's response struct or enum: as protobuf for a gRPC call, and as
    /// JSON otherwise.
    pub fn reply<T: Serialize + ?Sized>(
        self,
        status: u16,
        body: &T,
    ) -> Result<Response, Rejection> {
        match self.0 {
            Some((rpc, _)) => respond(rpc, status, body, HeaderMap::new()),
            None => codec::reply(status, body),
        }
    }

    /// Encodes an event stream: as a stream of protobuf messages for a gRPC call, and in the format
    /// that the HTTP client asked for otherwise.
    pub fn events<T: Serialize + 'static>(
        self,
        subscriber: Subscriber,
        status: u16,
        events: EventStream<T>,
    ) -> Result<Response, Rejection> {
        match self.0 {
            Some((rpc, _)) => super::stream::respond(rpc, subscriber, status, events),
            None => subscriber.events(status, events),
        }
    }
}

/// Returns the request message's field that holds the HTTP body, and its decoded value.
fn body_of<'a>(
    rpc: &Rpc,
    message: &'a [u8],
    share: BudgetShare<'a>,
) -> Result<(&'static Field, Value<'a>), Error> {
    let index = rpc.body_index().ok_or_else(|| Error::new("the method takes no body"))?;
    let field = &rpc.request.1[index];
    let pieces = rpc.split(message, share)?.swap_remove(index);
    let value = match field.label {
        Label::Optional => decode::field(field, pieces, share)?.unwrap_or(Value::Null),
        _ => decode::required(field, pieces, share)?,
    };
    Ok((field, value))
}

impl Rpc {
    /// Returns the index of the request message's field that holds the HTTP body, if there is one.
    pub(super) fn body_index(&self) -> Option<usize> {
        self.locations.iter().position(|location| matches!(location, Location::Body { .. }))
    }
}

impl input::Format for Rpc {
    fn to_json(&self, message: &[u8], limit: u64) -> Vec<u8> {
        let mut json = Vec::new();
        // This JSON is searched for secrets to redact. Each field gets its own size budget, so that
        // a long list can't use it up and hide a secret in a later field.
        let budgets: Vec<_> = self.locations.iter().map(|_| Budget::new(message, limit)).collect();
        let pieces_by_field =
            self.split(message, Budget::new(message, limit).share()).unwrap_or_default();
        for ((field, pieces), budget) in self.request.1.iter().zip(pieces_by_field).zip(&budgets) {
            if let Ok(Some(value)) = decode::field(field, pieces, budget.share()) {
                json.extend(format!("{{{:?}:", field.key).bytes());
                // Ignore errors and keep the partial output: the valid start of a malformed field
                // may contain secrets that must be redacted too.
                let _ = value.write_json(&mut json);
                json.extend(b"}\n");
            }
        }
        json
    }
}

fn respond<T: Serialize + ?Sized>(
    rpc: &Rpc,
    status: u16,
    value: &T,
    mut headers: HeaderMap,
) -> Result<Response, Rejection> {
    let mut message = buffer::take();
    if let Some(result) = rpc.result(status) {
        Slot::new(&mut message, result.field).put(value).map_err(Error::internal)?;
    }
    let mut response = codec::raw(status, Body::from_buffer(message))?;
    headers.clear();
    headers.insert(&CONTENT_TYPE, const { HeaderValue::from_static(MESSAGE) });
    *response.headers_mut() = headers;
    Ok(response)
}
