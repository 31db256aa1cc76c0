//! Adapts the request and the reply of a call that uses protobuf's JSON mapping.

use bytes::Bytes;
use connectrpc::ConnectError;
use futures_util::StreamExt as _;
use prost_reflect::{DynamicMessage, MethodDescriptor};

use super::packed::Packed;
use super::protocols::{Messages, Reply};
use crate::{BoxError, Problem};

/// Converts a call's messages from and to JSON. It holds the method's descriptor if the call uses
/// JSON, and `None` if it is binary and needs no conversion.
pub(crate) struct Codec(pub(super) Option<MethodDescriptor>);

impl Codec {
    pub(crate) fn request(&self, message: Bytes) -> Packed {
        Packed { json: self.0.as_ref().map(MethodDescriptor::input), ..Packed::plain(message) }
    }

    pub(crate) fn reply(self, mut reply: Reply) -> Result<Reply, ConnectError> {
        let Some(method) = self.0 else { return Ok(reply) };
        let convert = move |message: Bytes| {
            response_to_json(&method, message)
                .map_err(|error| super::status::of_problem(None, &Problem::internal(&*error)))
        };
        reply.body = match reply.body {
            Messages::One(message) => Messages::One(convert(message)?),
            Messages::Many(messages) => {
                Messages::Many(Box::pin(messages.map(move |message| convert(message?))))
            }
        };
        Ok(reply)
    }
}

/// Converts a binary response message of `method` to protobuf's JSON mapping.
fn response_to_json(method: &MethodDescriptor, message: Bytes) -> Result<Bytes, BoxError> {
    let decoded = DynamicMessage::decode(method.output(), message)?;
    Ok(serde_json::to_vec(&decoded)?.into())
}
