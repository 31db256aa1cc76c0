//! Converts the fields of a gRPC request message into the path, query string and body of the
//! method's HTTP request.

use std::borrow::Cow;

use bytes::Bytes;

use super::decode::{self, Budget, BudgetShare, Pieces, Value};
use super::error::{Error, Step};
use super::{Field, Label, Location, MESSAGE, Rpc};
use crate::codec::Rejection;
use crate::codec::arguments::{self, Content, Encoded};
use crate::codec::passed::Receive;

fn is_in_url(location: &Location) -> bool {
    matches!(location, Location::Path | Location::Query(_))
}

impl Rpc {
    /// Returns whether the method has path or query arguments, so that its URL must be built from
    /// the message.
    pub(crate) fn has_url_arguments(&self) -> bool {
        self.locations.iter().any(is_in_url)
    }

    /// Returns the location of the method's first argument that is not in the URL: its body, or a
    /// form field.
    pub(crate) fn content_location(&self) -> Option<&'static Location> {
        self.locations.iter().find(|location| !is_in_url(location))
    }

    /// Returns the method's maximum body size in bytes: the smaller of its own limit, if any, and
    /// the server's `limit`.
    pub(crate) fn body_limit(&self, limit: u64) -> u64 {
        self.limit.map_or(limit, |method_limit| method_limit.min(limit))
    }

    /// Returns whether the request field with this number is a path or query argument.
    pub(crate) fn is_url_field(&self, number: u32) -> bool {
        let mut fields = self.request.1.iter().zip(self.locations);
        fields.any(|(field, location)| field.number == number && is_in_url(location))
    }

    pub(super) fn split<'a>(
        &self,
        message: &'a [u8],
        share: BudgetShare<'_>,
    ) -> Result<Vec<Pieces<'a>>, Error> {
        decode::split(self.request, Pieces::one(message), share)
    }
}

/// Builds the HTTP request that the middleware layers see.
///
/// Its URL is built from the path and query fields of `message`, and its body is `sent`, the
/// message as received. No other field is decoded.
pub(crate) fn encode(rpc: &Rpc, message: &[u8], sent: &Bytes) -> Result<Encoded, Rejection> {
    let content = rpc.content_location().map(|_| Content::new(MESSAGE, sent.clone()));
    if content.is_some() && !rpc.has_url_arguments() {
        return Ok(Encoded { path: rpc.route.path.to_owned(), query: String::new(), content });
    }
    // No limit on the JSON size is needed: the maximum length of a URL already bounds a list in the
    // query.
    let budget = Budget::new(message, u64::MAX);
    let share = budget.share();
    let mut pieces_by_field = rpc.split(message, share).map_err(Error::rejection)?;

    let mut query = String::new();
    let fields = rpc.request.1.iter().zip(rpc.locations);
    for ((field, location), pieces) in fields.zip(&mut pieces_by_field) {
        if let Location::Query(arity) = *location {
            each(field, std::mem::take(pieces), share, &mut |text| {
                arguments::append(&mut query, field.key, arity, text)
            })?;
        }
    }

    let path = arguments::path(rpc.route.path, |name| {
        let mut fields = rpc.request.1.iter().zip(&mut pieces_by_field);
        let Some((field, pieces)) = fields.find(|(field, _)| field.key == name) else {
            return Ok(None);
        };
        match decode::field(field, std::mem::take(pieces), share).map_err(Error::rejection)? {
            None | Some(Value::Null) => Ok(None),
            Some(value) => text_of(field, value).map(Some),
        }
    })?;
    Ok(Encoded { path, query, content })
}

/// Returns a scalar value of `field` as unquoted text.
fn text_of<'a>(field: &Field, value: Value<'a>) -> Result<Cow<'a, str>, Rejection> {
    value.into_text().map_err(|error| blame(field, error))
}

/// Converts an error in the value of `field` into a client error that names the field.
pub(super) fn blame(field: &Field, error: Error) -> Rejection {
    error.within(Step::Field(field.name)).rejection()
}

/// Decodes a field, and calls `receive` with its value as text, or with each item of a list.
pub(super) fn each(
    field: &'static Field,
    pieces: Pieces<'_>,
    share: BudgetShare<'_>,
    receive: Receive<'_>,
) -> Result<(), Rejection> {
    match decode::field(field, pieces, share).map_err(Error::rejection)? {
        None | Some(Value::Null) => Ok(()),
        Some(Value::List(items, _)) => {
            for item in items {
                let item = item.map_err(|error| blame(field, error))?;
                receive(&text_of(field, item.value)?)?;
            }
            Ok(())
        }
        Some(value) => receive(&text_of(field, value)?),
    }
}

/// Converts a message to the body that the handler reads: JSON or raw bytes.
///
/// Returns the message itself if the handler reads its fields directly. `limit` is the maximum body
/// size in bytes.
pub(super) fn content(rpc: &Rpc, message: Bytes, limit: u64) -> Result<Bytes, Rejection> {
    if rpc.reads_message {
        return Ok(message);
    }
    let budget = Budget::new(&message, limit);
    let share = budget.share();
    let pieces_by_field = rpc.split(&message, share).map_err(Error::rejection)?;
    let fields = rpc.request.1.iter().zip(rpc.locations);
    for ((field, location), pieces) in fields.zip(pieces_by_field) {
        match *location {
            Location::Body { is_text: true, .. } => {
                return Ok(message.slice_ref(pieces.last.unwrap_or_default()));
            }
            Location::Body { .. } => {
                let json = json(field, pieces, share).map_err(Error::rejection)?;
                let fits = json.len() as u64 <= limit;
                return if fits { Ok(json.into()) } else { Err(blame(field, Error::too_large())) };
            }
            _ => {}
        }
    }
    Ok(message)
}

/// Converts the body field to JSON text. The result is empty if the body is optional and absent.
fn json<'a>(
    field: &'static Field,
    pieces: Pieces<'a>,
    share: BudgetShare<'a>,
) -> Result<Vec<u8>, Error> {
    let mut json = Vec::new();
    if field.label != Label::Optional || pieces.last.is_some() {
        let written = decode::required(field, pieces, share)?.write_json(&mut json);
        written.map_err(|error| error.within(Step::Field(field.name)))?;
    }
    Ok(json)
}
