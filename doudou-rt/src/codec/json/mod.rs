//! Writes the same JSON as `serde_json`, with less work for field names and strings.
//!
//! `serde_json` searches each string for escapes byte by byte, even a constant field name, and has
//! no hook to replace that. This serializer writes the punctuation and the strings without escapes.
//! It leaves numbers and escapes to `serde_json`, and refuses values that a client couldn't read.

mod compound;

use std::fmt::{self, Display};
use std::mem;

use compound::Compound;
use serde::ser::Error as _;
use serde::{Serialize, Serializer};
use serde_json::{Error, Result};

use super::pointer;

/// Number of nested arrays and objects at which `serde_json` stops reading.
const DEPTH_LIMIT: isize = 128;

/// Prefix of the structs in which `RawValue` and a `Number` of arbitrary precision pass their text.
const VERBATIM: &str = "$serde_json::private::";

/// A serializer that appends compact JSON to a buffer.
pub(crate) struct Writer {
    pub(crate) buffer: Vec<u8>,
    /// Whether the next string is already JSON.
    is_verbatim: bool,
    /// The offset of the latest value in an `Option`, where a client accepts `null`.
    optional_at: usize,
    /// Whether it writes a request, in which `null` would mean something else than the number.
    is_request: bool,
    /// The number of further levels that a client can read.
    levels_left: isize,
}

/// Writes the JSON of a client's request. Fails for a number that JSON can't hold.
pub(crate) fn to_request<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>> {
    let mut writer = Writer { is_request: true, ..Writer::new(Vec::with_capacity(128)) };
    value.serialize(&mut writer)?;
    Ok(writer.buffer)
}

/// Appends text as it is.
impl fmt::Write for Writer {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.push(text);
        Ok(())
    }

    fn write_char(&mut self, letter: char) -> fmt::Result {
        // A time arrives letter by letter. With room in the buffer, this path calls no function,
        // and so needs no stack frame.
        if letter.is_ascii() && self.buffer.len() != self.buffer.capacity() {
            self.buffer.push(letter as u8);
        } else {
            self.push_char(letter);
        }
        Ok(())
    }
}

impl Writer {
    pub(crate) fn new(buffer: Vec<u8>) -> Self {
        Self {
            buffer,
            is_verbatim: false,
            optional_at: usize::MAX,
            is_request: false,
            levels_left: DEPTH_LIMIT - 1,
        }
    }

    /// Returns an error that points to the next value.
    #[cold]
    fn refuse(&self, reason: &str) -> Error {
        Error::custom(pointer::prefix(&pointer::at_end(&self.buffer, true), reason))
    }

    /// Writes NaN or an infinity as `null` in an `Option` of a response, and fails otherwise.
    #[cold]
    fn not_finite(&mut self, number: f64) -> Result<()> {
        if self.is_request {
            return Err(self.refuse(&format!("JSON can't hold the number {number}")));
        }
        let is_optional = self.optional_at == self.buffer.len();
        if is_optional {
            return self.serialize_none();
        }
        Err(self.refuse(&format!("JSON can't hold the number {number}; use an `Option`")))
    }

    #[inline]
    fn push(&mut self, text: &str) {
        self.buffer.extend_from_slice(text.as_bytes());
    }

    #[cold]
    #[inline(never)]
    fn push_char(&mut self, letter: char) {
        self.push(letter.encode_utf8(&mut [0; 4]));
    }

    /// Lets `serde_json` write a value.
    #[inline(never)]
    fn delegate<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
        serde_json::to_writer(&mut self.buffer, value)
    }

    /// Writes a formatted string. A time arrives letter by letter, so the search for escapes waits
    /// for the whole text.
    #[inline(never)]
    fn formatted(&mut self, text: fmt::Arguments<'_>) -> Result<()> {
        let start = self.buffer.len();
        self.push("\"");
        fmt::write(self, text).map_err(Error::custom)?;
        if has_escapes(&self.buffer[start + 1..]) {
            // Take the text back, and write it again with escapes. Its first byte is the quote.
            let written = self.buffer.split_off(start);
            return self.delegate(str::from_utf8(&written[1..]).map_err(Error::custom)?);
        }
        self.push("\"");
        Ok(())
    }

    /// Writes `"name":`. Where this is inlined, a constant name is checked and quoted at compile
    /// time.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn name(&mut self, name: &'static str) -> Result<()> {
        // The array is filled with quotes, so only the name and the colon are left to write.
        let mut quoted = [b'"'; 32];
        let length = name.len() + 3; // Two quotes and the colon.
        if let Some([_, text @ .., _, colon]) = quoted.get_mut(..length)
            && !has_escapes(name.as_bytes())
        {
            text.copy_from_slice(name.as_bytes());
            *colon = b':';
            self.buffer.extend_from_slice(&quoted[..length]);
            return Ok(());
        }
        self.serialize_str(name)?;
        self.push(":");
        Ok(())
    }

    /// Writes the opening bracket `start`, and returns a compound that closes with `end`.
    #[inline]
    fn open(&mut self, start: &str, end: &'static str) -> Result<Compound<'_>> {
        // Each closing bracket stands for one level. A variant may have two.
        self.levels_left -= end.len().cast_signed();
        if self.levels_left < 0 {
            return Err(self.refuse("the value is nested too deeply for a client"));
        }
        self.push(start);
        Ok(Compound { writer: self, end })
    }

    /// Opens the object that names a variant with data.
    fn variant(&mut self, name: &str, start: &str, end: &'static str) -> Result<Compound<'_>> {
        self.push("{");
        self.serialize_str(name)?;
        self.push(":");
        self.open(start, end)
    }
}

/// Whether any byte needs an escape. Checks eight bytes at a time.
#[cfg_attr(not(debug_assertions), inline(always))]
fn has_escapes(text: &[u8]) -> bool {
    let Some(&last) = text.last_chunk::<8>() else { return escapes(short_word(text)) != 0 };
    // `last` covers the bytes after the last whole word.
    let (words, _) = text.as_chunks::<8>();
    words.iter().fold(escapes(last), |flags, &word| flags | escapes(word)) != 0
}

/// Packs a text of fewer than eight bytes into one word. It is filled up with repeated bytes of the
/// text, or with `0xff`, which needs no escape.
#[cfg_attr(not(debug_assertions), inline(always))]
fn short_word(text: &[u8]) -> [u8; 8] {
    let word = match (text.first_chunk::<4>(), text.last_chunk::<4>()) {
        (Some(&first), Some(&last)) => {
            u64::from(u32::from_ne_bytes(first)) << 32 | u64::from(u32::from_ne_bytes(last))
        }
        _ => text.iter().fold(u64::MAX, |word, &byte| word << 8 | u64::from(byte)),
    };
    word.to_ne_bytes()
}

/// Returns zero unless a byte is a control character, a quote or a backslash.
#[inline]
fn escapes(bytes: [u8; 8]) -> u64 {
    const ONES: u64 = 0x0101_0101_0101_0101;
    const HIGH_BITS: u64 = ONES << 7;
    let word = u64::from_ne_bytes(bytes);
    // Subtracting a larger value from an ASCII byte sets its high bit.
    let below = |word: u64, limit: u8| word.wrapping_sub(ONES * u64::from(limit));
    let equal = |byte: u8| below(word ^ (ONES * u64::from(byte)), 1);
    // `!word` excludes the bytes that aren't ASCII, whose high bit was set from the start.
    (below(word, b' ') | equal(b'"') | equal(b'\\')) & !word & HIGH_BITS
}

macro_rules! delegate {
    ($($method:ident: $type:ty,)*) => {$(
        fn $method(self, value: $type) -> Result<()> {
            self.delegate(&value)
        }
    )*};
}

impl<'w> Serializer for &'w mut Writer {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Compound<'w>;
    type SerializeTuple = Compound<'w>;
    type SerializeTupleStruct = Compound<'w>;
    type SerializeTupleVariant = Compound<'w>;
    type SerializeMap = Compound<'w>;
    type SerializeStruct = Compound<'w>;
    type SerializeStructVariant = Compound<'w>;

    delegate! {
        serialize_bool: bool, serialize_char: char, serialize_bytes: &[u8],
        serialize_i8: i8, serialize_i16: i16, serialize_i32: i32, serialize_i64: i64,
        serialize_u8: u8, serialize_u16: u16, serialize_u32: u32, serialize_u64: u64,
        serialize_i128: i128, serialize_u128: u128,
    }

    fn serialize_f32(self, number: f32) -> Result<()> {
        if number.is_finite() { self.delegate(&number) } else { self.not_finite(number.into()) }
    }

    fn serialize_f64(self, number: f64) -> Result<()> {
        if number.is_finite() { self.delegate(&number) } else { self.not_finite(number) }
    }

    fn serialize_str(self, text: &str) -> Result<()> {
        if mem::take(&mut self.is_verbatim) {
            self.push(text);
        } else if has_escapes(text.as_bytes()) {
            return self.delegate(text);
        } else {
            self.push("\"");
            self.push(text);
            self.push("\"");
        }
        Ok(())
    }

    fn collect_str<T: Display + ?Sized>(self, value: &T) -> Result<()> {
        self.formatted(format_args!("{value}"))
    }

    #[inline]
    fn serialize_unit(self) -> Result<()> {
        self.push("null");
        Ok(())
    }

    fn serialize_none(self) -> Result<()> {
        self.serialize_unit()
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<()> {
        self.serialize_unit()
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<()> {
        self.optional_at = self.buffer.len();
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<()> {
        value.serialize(self)
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result<()> {
        self.serialize_str(variant)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<()> {
        let mut object = self.variant(variant, "", "}")?;
        object.element(value)?;
        object.close()
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Compound<'w>> {
        self.variant(variant, "[", "]}")
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Compound<'w>> {
        self.variant(variant, "{", "}}")
    }

    #[inline]
    fn serialize_seq(self, _: Option<usize>) -> Result<Compound<'w>> {
        self.open("[", "]")
    }

    #[inline]
    fn serialize_tuple(self, _: usize) -> Result<Compound<'w>> {
        self.serialize_seq(None)
    }

    #[inline]
    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Compound<'w>> {
        self.serialize_seq(None)
    }

    #[inline]
    fn serialize_map(self, _: Option<usize>) -> Result<Compound<'w>> {
        self.open("{", "}")
    }

    #[inline]
    fn serialize_struct(self, name: &'static str, _: usize) -> Result<Compound<'w>> {
        if name.starts_with(VERBATIM) { self.open("", "") } else { self.open("{", "}") }
    }
}

#[cfg(test)]
mod tests;
