//! gRPC, gRPC-Web and Connect for generated servers.
//!
//! # Design
//!
//! Each call is converted to an internal HTTP request to the method's own route. So authentication,
//! validation and limits are implemented once, and a middleware layer that looks at the path or the
//! query applies to gRPC too. Only the arguments in the URL are decoded before authentication.
//!
//! No Rust types are generated for the messages. serde reads the handler's own argument types from
//! protobuf and writes its result directly, guided by the generator's tables ([`Rpc`], [`Message`]
//! and [`Field`]), which map field numbers to serde's keys. Only a value with a custom serializer or
//! deserializer goes through JSON, so that this code gets the same input as on the REST route.
//!
//! connectrpc implements the three protocols, prost encodes the standard messages (health,
//! reflection and error details), and prost-reflect writes responses in protobuf's JSON mapping.
//!
//! # Example
//!
//! A method with the route `PUT /books/{id}` has the arguments `id` and `book`, which is the body.
//!
//! ```text
//! the client calls UpdateBook with { id: 7, book: { title: "Emma" } }
//! 1. endpoint          finds the method by the call's path
//! 2. unary, protocols  remove the framing, which leaves the encoded message
//! 3. request           decodes only `id`, and builds PUT /books/7 with the message as its body
//! 4. (the server)      runs the middleware layers and authentication on that request
//! 5. call, decode      deserialize the field `book` into the handler's Book
//! 6. (the handler)     returns a Book, or an error with the status 404
//! 7. call, serialize   write the Book as the response message
//! 8. response, status  reply with that message, or with NOT_FOUND for the error
//! ```
//!
//! # Terms
//!
//! | term | meaning |
//! |---|---|
//! | route | the HTTP method and path of a service method |
//! | key | on the wire, a field's number and wire type; in serde, a field's name |
//! | piece | one occurrence of a field in an encoded message (`decode`) |
//! | budget | the size and memory that decoding one message may still use (`decode`) |
//! | slot | the field into which one value is encoded (`encode`) |
//! | packed message | a message as received, possibly compressed or JSON (`packed`) |
//! | deferred call | a call whose message is converted only after authentication (`deferred`) |

mod call;
mod decode;
pub(crate) mod deferred;
mod deserialize;
mod encode;
pub(crate) mod endpoint;
mod error;
pub(crate) mod health;
mod json;
mod json_codec;
pub(crate) mod packed;
mod proto_json;
pub(crate) mod protocols;
pub(crate) mod reflection;
pub(crate) mod request;
pub(crate) mod response;
mod serialize;
pub(crate) mod status;
pub(crate) mod stream;
pub(crate) mod unary;
mod wire;

pub use crate::service::arguments::{Arity, Location};
pub use crate::service::rpc::{
    DURATION, EMPTY, Enum, Field, Form, Kind, Label, Message, Rpc, Rpcs,
};
pub use call::Call;
pub(crate) use call::Handover;

/// The internal media type that marks an HTTP body as a protobuf request or response message.
const MESSAGE: &str = "application/x-doudou-message";
