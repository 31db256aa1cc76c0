//! Tag-length-value encoding. Readers skip unknown tags and use defaults for missing ones.
//!
//! A tag is one byte. A length is a varint (LEB128): each byte holds 7 bits, the lowest first, and
//! has its high bit set if another byte follows.

/// Writes fields in sequence. Empty strings and zeros are omitted.
#[derive(Debug, Default)]
pub(crate) struct FieldsWriter(Vec<u8>);

impl FieldsWriter {
    pub(crate) fn text(&mut self, tag: u8, text: &str) {
        if !text.is_empty() {
            self.bytes(tag, text.as_bytes());
        }
    }

    /// Writes an integer in little-endian order, without its trailing zero bytes.
    pub(crate) fn number(&mut self, tag: u8, number: u64) {
        let bytes = number.to_le_bytes();
        let len = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
        if len != 0 {
            self.bytes(tag, bytes.get(..len).unwrap_or(&bytes));
        }
    }

    /// Writes a tagged, length-prefixed field, even if `bytes` is empty.
    pub(crate) fn bytes(&mut self, tag: u8, bytes: &[u8]) {
        self.0.push(tag);
        let mut len = bytes.len();
        while len >= 0x80 {
            self.0.push(len as u8 | 0x80);
            len >>= 7;
        }
        self.0.push(len as u8);
        self.0.extend(bytes);
    }

    pub(crate) fn finish(self) -> Vec<u8> {
        self.0
    }
}

/// Iterates over (tag, value) pairs. Malformed input yields one `None` item and ends the iteration.
#[derive(Debug)]
pub(crate) struct Fields<'a>(pub(crate) &'a [u8]);

impl<'a> Iterator for Fields<'a> {
    type Item = Option<(u8, &'a [u8])>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.0.is_empty() {
            return None;
        }
        let field = self.field();
        if field.is_none() {
            self.0 = &[];
        }
        Some(field)
    }
}

impl<'a> Fields<'a> {
    /// Reads the next tag and value. Returns `None` if the field is malformed.
    fn field(&mut self) -> Option<(u8, &'a [u8])> {
        let (tag, mut rest) = self.0.split_first()?;
        let len = read_length(&mut rest)?;
        let (value, after_value) = rest.split_at_checked(len)?;
        self.0 = after_value;
        Some((*tag, value))
    }
}

/// Reads a varint from the start of `bytes`, and advances past it. Returns `None` if it is
/// truncated or longer than 4 bytes.
fn read_length(bytes: &mut &[u8]) -> Option<usize> {
    let mut len = 0_usize;
    for shift in [0_u32, 7, 14, 21] {
        let byte = *bytes.split_off_first()?;
        len |= usize::from(byte & 0x7f) << shift;
        let is_last = byte & 0x80 == 0;
        if is_last {
            return Some(len);
        }
    }
    None
}

/// Decodes a little-endian integer of up to 8 bytes.
pub(crate) fn number(bytes: &[u8]) -> Option<u64> {
    let mut number = [0; 8];
    number.get_mut(..bytes.len())?.copy_from_slice(bytes);
    Some(u64::from_le_bytes(number))
}
