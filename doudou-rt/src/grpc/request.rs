//! Puts the fields of a request message into the path, the query and the body of its route.

use std::borrow::Cow;
use std::cell::Cell;

use bytes::Bytes;

use super::call::MESSAGE;
use super::decode::{self, Pieces, Room, Value};
use super::error::{Error, Step};
use super::{Field, Label, Location, Rpc};
use crate::codec::Rejection;
use crate::codec::arguments::{self, Content, Encoded, FORM};

/// `limit` is that of the body and `head_limit` that of the path and query, in bytes.
pub(crate) fn encode(
    rpc: &Rpc,
    message: &Bytes,
    limit: u64,
    head_limit: u64,
) -> Result<Encoded, Rejection> {
    if let [Location::Body { .. }] = rpc.locations
        && rpc.reads_message
    {
        let content = Some(Content { media_type: MESSAGE, bytes: message.clone() });
        return Ok(Encoded { path: rpc.route.path.to_owned(), query: String::new(), content });
    }
    let bytes = Cell::new(limit);
    let head_bytes = Cell::new(head_limit);
    let found = decode::split(rpc.request, Pieces::one(message)).map_err(Error::rejection)?;
    let mut segments = Vec::new();
    let mut query = String::new();
    let mut form = String::new();
    let mut content = None;
    for ((field, location), pieces) in rpc.request.1.iter().zip(rpc.locations).zip(found) {
        let is_in_head = matches!(location, Location::Path | Location::Query(_));
        let room = Room::new(if is_in_head { &head_bytes } else { &bytes });
        let texts = |pieces| texts(field, pieces, room).map_err(Error::rejection);
        match *location {
            Location::Path => segments.push((field.key, texts(pieces)?)),
            Location::Query(arity) => {
                arguments::append(&mut query, field.key, arity, &texts(pieces)?)?;
            }
            Location::Form(arity) => {
                arguments::append(&mut form, field.key, arity, &texts(pieces)?)?;
            }
            Location::Body { .. } if rpc.reads_message => {
                content = Some(Content { media_type: MESSAGE, bytes: message.clone() });
            }
            Location::Body { media_type, is_text: true, .. } => {
                let bytes = message.slice_ref(pieces.last.unwrap_or_default());
                content = Some(Content { media_type, bytes });
            }
            Location::Body { media_type, .. } => {
                let json = json(field, pieces, room).map_err(Error::rejection)?;
                content = Some(Content { media_type, bytes: json.into() });
            }
        }
    }
    if !form.is_empty() {
        content = Some(Content { media_type: FORM, bytes: form.into() });
    }
    let path = arguments::path(rpc.route.path, |name| {
        Ok(segments.iter_mut().find(|(key, _)| *key == name).and_then(|(_, texts)| texts.pop()))
    })?;
    Ok(Encoded { path, query, content })
}

fn texts<'a>(
    field: &'static Field,
    pieces: Pieces<'a>,
    room: Room<'a>,
) -> Result<Vec<Cow<'a, str>>, Error> {
    let texts = match decode::field(field, pieces, room)? {
        None | Some(Value::Null) => Ok(Vec::new()),
        Some(Value::List(items)) => items.map(|item| item?.value.into_text()).collect(),
        Some(value) => value.into_text().map(|text| vec![text]),
    };
    texts.map_err(|error| error.within(Step::Field(field.name)))
}

/// Returns a body as JSON, or nothing for an absent optional one.
fn json<'a>(field: &'static Field, pieces: Pieces<'a>, room: Room<'a>) -> Result<Vec<u8>, Error> {
    let mut json = Vec::new();
    if field.label != Label::Optional || pieces.last.is_some() {
        let written = decode::required(field, pieces, room)?.write_json(&mut json);
        written.map_err(|error| error.within(Step::Field(field.name)))?;
    }
    Ok(json)
}
