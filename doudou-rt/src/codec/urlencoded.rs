//! Splits queries and urlencoded forms into fields.

use super::place::not_utf8;
use super::{Place, Rejection};
use percent_encoding::percent_decode;
use std::borrow::Cow;
use std::fmt;

/// The value of a field before decoding. Unknown fields are never decoded, so they cause no error.
pub struct Encoded<'a> {
    place: Place,
    bytes: &'a [u8],
    /// The same bytes, if they are known to be text without escapes.
    plain: Option<&'a str>,
}

impl<'a> Encoded<'a> {
    /// Decodes the value of the field `name`.
    ///
    /// # Errors
    ///
    /// 400 if it isn't UTF-8.
    #[inline]
    pub fn decode(self, name: &str) -> Result<Cow<'a, str>, Rejection> {
        match self.plain {
            Some(text) => Ok(Cow::Borrowed(text)),
            None => decode(self.bytes).ok_or_else(|| not_utf8(self.place, name)),
        }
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
    let mut rest = query.unwrap_or_default();
    std::iter::from_fn(move || {
        while !rest.is_empty() {
            // One pass finds the end of the field, its `=` and any escapes.
            let mut end = 0;
            let mut equals = None;
            let mut is_plain = true;
            for byte in rest.bytes().take_while(|&byte| byte != b'&') {
                match byte {
                    b'=' if equals.is_none() => equals = Some(end),
                    b'+' | b'%' => is_plain = false,
                    _ => {}
                }
                end += 1;
            }
            let field = &rest[..end];
            rest = rest.get(end + 1..).unwrap_or_default();

            if is_plain && let Some(equals) = equals {
                let name = &field[..equals];
                let text = &field[equals + 1..];
                let value =
                    Encoded { place: Place::Query, bytes: text.as_bytes(), plain: Some(text) };
                return Some((Cow::Borrowed(name), value));
            }
            // This finds nothing if the field is empty, or if its name isn't UTF-8.
            if let Some(pair) = fields(Place::Query, field.as_bytes()).next() {
                return Some(pair);
            }
        }
        None
    })
}

/// Returns the fields of a form whose names are UTF-8.
pub fn form_fields(form: &[u8]) -> impl Iterator<Item = (Cow<'_, str>, Encoded<'_>)> {
    fields(Place::Form, form)
}

fn fields(place: Place, text: &[u8]) -> impl Iterator<Item = (Cow<'_, str>, Encoded<'_>)> {
    split(text).filter_map(move |(name, bytes)| {
        Some((decode(name)?, Encoded { place, bytes, plain: None }))
    })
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

    // Each `+` stands for a space. The loop also adds one after the last word, which is removed.
    let mut decoded = Vec::with_capacity(bytes.len() + 1);
    for word in bytes.split(|&byte| byte == b'+') {
        decoded.extend(percent_decode(word));
        decoded.push(b' ');
    }
    decoded.pop();
    String::from_utf8(decoded).ok().map(Cow::Owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_has_the_same_fields_as_a_form() {
        let text = "&a=1&&b&=&c=x=é&%ff=1&d+e=%41&f=%ff&é=&";
        let decoded = |(name, value): (_, Encoded<'static>)| (name, value.decode("").ok());
        let query: Vec<_> = query_fields(Some(text)).map(decoded).collect();
        assert_eq!(query, form_fields(text.as_bytes()).map(decoded).collect::<Vec<_>>());
        assert_eq!(query.len(), 7);
    }
}
