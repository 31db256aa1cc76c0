//! The wire format: envelopes and the messages inside them.
//!
//! All input is untrusted. Decoding never panics and allocates at most a small multiple of the
//! input size.

mod broadcast;
mod envelope;
mod exchange;
mod fields;
mod identity;
mod packet;

pub(crate) use broadcast::{Broadcast, Digest};
pub(crate) use envelope::{Envelope, Kind, OVERHEAD, Rejected, nonce_of};
pub(crate) use exchange::{Answer, Body, Hello, Purpose, Request, Update, UpdateState, Verdict};
pub(crate) use fields::{Fields, FieldsWriter, number};
pub(crate) use identity::{Id, NAME_MAX};
pub(crate) use packet::{
    Malformed, decode_header, decode_member, encode_header, encode_member, gossip, message,
};
