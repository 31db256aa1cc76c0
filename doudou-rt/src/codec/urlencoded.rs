//! Splits queries and urlencoded forms into fields.

use super::fields::values::adapt;
use super::parameter::not_utf8;
use super::{Place, Rejection, Shape};
use percent_encoding::percent_decode;
use std::borrow::Cow;
use std::fmt;

/// The value of a field before decoding. Unknown fields are never decoded, so they cause no error.
pub struct Encoded<'a> {
    pub(super) place: Place,
    /// Whether the field has no `=`, as in `?verbose`. That isn't a blank input.
    is_bare: bool,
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
        self.plain
            .map(Cow::Borrowed)
            .or_else(|| decode(self.bytes))
            .ok_or_else(|| not_utf8(self.place, name))
    }

    /// Decodes the value for a type of this shape. Returns `None` for a blank input.
    #[inline]
    pub(super) fn adapted(
        self,
        name: &str,
        shape: &Shape,
    ) -> Result<Option<Cow<'a, str>>, Rejection> {
        Ok(if self.is_bare { Some("".into()) } else { adapt(self.decode(name)?, shape) })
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
    Pairs::of_query(query)
}

/// Returns the fields of a form whose names are UTF-8.
pub fn form_fields(form: &[u8]) -> impl Iterator<Item = (Cow<'_, str>, Encoded<'_>)> {
    Pairs::of_form(form)
}

/// The fields of a query or a form.
pub(super) struct Pairs<'a> {
    place: Place,
    bytes: &'a [u8],
    /// The same bytes, or nothing unless they are UTF-8.
    text: &'a str,
    /// The start of the next field.
    next: usize,
}

impl<'a> Pairs<'a> {
    pub(super) fn of_query(query: Option<&'a str>) -> Self {
        let text = query.unwrap_or_default();
        Self { place: Place::Query, bytes: text.as_bytes(), text, next: 0 }
    }

    pub(super) fn of_form(bytes: &'a [u8]) -> Self {
        Self { place: Place::Form, bytes, text: str::from_utf8(bytes).unwrap_or_default(), next: 0 }
    }

    /// Reads up to the next `&` or `last`. Also returns the bytes as text if they have no escapes.
    #[inline]
    fn piece(&mut self, last: u8) -> (&'a [u8], Option<&'a str>) {
        const IS_SPECIAL: [bool; 256] = {
            let mut table = [false; 256];
            [table[b'&' as usize], table[b'=' as usize]] = [true; 2];
            [table[b'+' as usize], table[b'%' as usize]] = [true; 2];
            table
        };
        let start = self.next;
        let mut end = start;
        let mut is_plain = true;
        while let Some(&byte) = self.bytes.get(end) {
            if IS_SPECIAL[usize::from(byte)] {
                if byte == b'&' || byte == last {
                    break;
                }
                is_plain &= byte == b'=';
            }
            end += 1;
        }
        self.next = end + 1;
        (&self.bytes[start..end], self.text.get(start..end).filter(|_| is_plain))
    }
}

impl<'a> Iterator for Pairs<'a> {
    type Item = (Cow<'a, str>, Encoded<'a>);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        while self.next < self.bytes.len() {
            let (name, plain_name) = self.piece(b'=');
            let is_bare = self.bytes.get(self.next - 1) != Some(&b'=');
            let (bytes, plain) = if is_bare { (&[][..], None) } else { self.piece(b'&') };
            if !(is_bare && name.is_empty())
                && let Some(name) = plain_name.map(Cow::Borrowed).or_else(|| decode(name))
            {
                return Some((name, Encoded { place: self.place, is_bare, bytes, plain }));
            }
        }
        None
    }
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
