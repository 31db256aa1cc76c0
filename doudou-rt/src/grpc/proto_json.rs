//! Converts protobuf's own JSON form, which browsers send, to and from the binary one.

use bytes::Bytes;
use connectrpc::ConnectError;
use futures_util::StreamExt as _;
use prost::Message as _;
use prost_reflect::{DynamicMessage, Kind, MethodDescriptor};
use serde_json::Value;

use super::protocols::{Messages, Reply};
use crate::Problem;
use crate::body::shape::without_bom;

/// Maximum size of a request in bytes. It becomes a tree of values before any guard has seen it.
const LIMIT: usize = 1 << 20;

/// The first integer that a float shares with its neighbour.
const EXACT: f64 = (1_u64 << 53) as f64;

/// The method of a call, if that uses JSON.
pub(crate) struct Codec(pub(super) Option<MethodDescriptor>);

impl Codec {
    pub(crate) fn request(&self, message: Bytes) -> Result<Bytes, Problem> {
        let Some(method) = &self.0 else { return Ok(message) };
        if message.len() > LIMIT {
            return Err(Problem::new(413)
                .with_detail("a JSON message may have 1 MiB; send binary protobuf"));
        }
        let read = serde_json::from_slice(without_bom(&message)).and_then(|mut json| {
            prepare(&mut json, &Kind::Message(method.input()));
            DynamicMessage::deserialize(method.input(), json)
        });
        Ok(read.map_err(|error| Problem::new(400).with_detail(error))?.encode_to_vec().into())
    }

    pub(crate) fn reply(self, mut reply: Reply) -> Result<Reply, ConnectError> {
        let Some(method) = self.0 else { return Ok(reply) };
        let convert = move |message: Bytes| {
            let json = || -> Result<Bytes, crate::BoxError> {
                Ok(serde_json::to_vec(&DynamicMessage::decode(method.output(), message)?)?.into())
            };
            json().map_err(|error| super::status::of_problem(None, &Problem::internal(&*error)))
        };
        reply.body = match reply.body {
            Messages::One(message) => Messages::One(convert(message)?),
            Messages::Many(all) => {
                Messages::Many(Box::pin(all.map(move |message| convert(message?))))
            }
        };
        Ok(reply)
    }
}

/// Removes the fields that only other versions have. prost-reflect's option for that would also
/// drop a misspelled enum value. It would also take an integer that was rounded as a float, so that
/// becomes a text, which it refuses.
fn prepare(json: &mut Value, kind: &Kind) {
    match (&mut *json, kind) {
        (Value::Number(number), Kind::Int64 | Kind::Uint64)
            if number.is_f64() && number.as_f64().is_some_and(|number| number.abs() >= EXACT) =>
        {
            *json = format!("about {number}").into();
        }
        (Value::Array(items), _) => items.iter_mut().for_each(|item| prepare(item, kind)),
        (Value::Object(entries), Kind::Message(message)) => entries.retain(|key, value| {
            let field = match message.is_map_entry() {
                true => Some(message.map_entry_value_field()),
                false => {
                    message.get_field_by_json_name(key).or_else(|| message.get_field_by_name(key))
                }
            };
            field.inspect(|field| prepare(value, &field.kind())).is_some()
        }),
        _ => {}
    }
}
