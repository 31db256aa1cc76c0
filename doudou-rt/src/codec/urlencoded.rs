//! Splits queries and urlencoded forms into fields.

use super::parameter::not_utf8;
use super::{Place, Rejection};
use percent_encoding::percent_decode;
use std::borrow::Cow;
use std::fmt;

/// The value of a field before decoding. Unknown fields are never decoded, so they cause no error.
pub struct Encoded<'a> {
    place: Place,
    bytes: &'a [u8],
}

impl<'a> Encoded<'a> {
    /// Decodes the value of the field `name`.
    ///
    /// # Errors
    ///
    /// 400 if it isn't UTF-8.
    pub fn decode(self, name: &str) -> Result<Cow<'a, str>, Rejection> {
        decode(self.bytes).ok_or_else(|| not_utf8(self.place, name))
    }
}

impl fmt::Debug for Encoded<'_> {
    /// Omits the value, which may be secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Encoded(..)")
    }
}

/// Returns the fields of a query whose names are UTF-8.
pub fn query_fields(query: Option<&str>) -> impl Iterator<Item = (Cow<'_, str>, Encoded<'_>)> {
    fields(Place::Query, query.unwrap_or_default().as_bytes())
}

/// Returns the fields of a form whose names are UTF-8.
pub fn form_fields(form: &[u8]) -> impl Iterator<Item = (Cow<'_, str>, Encoded<'_>)> {
    fields(Place::Form, form)
}

fn fields(place: Place, text: &[u8]) -> impl Iterator<Item = (Cow<'_, str>, Encoded<'_>)> {
    split(text).filter_map(move |(name, bytes)| Some((decode(name)?, Encoded { place, bytes })))
}

/// Returns the encoded names and values.
pub(super) fn split(text: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    text.split(|&byte| byte == b'&').filter(|field| !field.is_empty()).map(|field| {
        let mut parts = field.splitn(2, |&byte| byte == b'=');
        (parts.next().unwrap_or_default(), parts.next().unwrap_or_default())
    })
}

/// Decodes a name or a value. Returns `None` if it isn't UTF-8.
pub(super) fn decode(bytes: &[u8]) -> Option<Cow<'_, str>> {
    if !bytes.iter().any(|byte| matches!(byte, b'+' | b'%')) {
        return str::from_utf8(bytes).ok().map(Cow::Borrowed);
    }
    let mut decoded = Vec::with_capacity(bytes.len() + 1);
    for word in bytes.split(|&byte| byte == b'+') {
        decoded.extend(percent_decode(word));
        decoded.push(b' ');
    }
    decoded.pop();
    String::from_utf8(decoded).ok().map(Cow::Owned)
}
