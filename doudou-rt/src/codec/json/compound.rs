//! Arrays and objects.

use serde::Serialize;
use serde::ser::{self, Error as _};
use serde_json::{Error, Result};

use super::Writer;

/// An open array or object. A comma follows each element, and closing removes the last one.
pub(crate) struct Compound<'w> {
    pub(super) writer: &'w mut Writer,
    /// The closing brackets; empty for a struct that only passes JSON text.
    pub(super) end: &'static str,
}

impl Compound<'_> {
    #[inline]
    pub(super) fn element<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
        value.serialize(&mut *self.writer)?;
        self.writer.push(",");
        Ok(())
    }

    #[inline]
    pub(super) fn close(self) -> Result<()> {
        self.writer.levels_left += self.end.len().cast_signed();
        // Usually, a single bracket can overwrite the comma after the last element.
        match (self.writer.buffer.last_mut(), self.end.as_bytes()) {
            (Some(comma @ b','), &[bracket]) => *comma = bracket,
            _ => self.close_slowly(),
        }
        Ok(())
    }

    #[inline(never)]
    fn close_slowly(self) {
        self.writer.buffer.pop_if(|last| *last == b',');
        self.writer.push(self.end);
    }

    /// Turns the value at `start` into a key. Numbers and booleans get quotes.
    fn end_key(&mut self, start: usize) -> Result<()> {
        match self.writer.buffer.get(start) {
            Some(b'"') => self.writer.push(":"),
            Some(b'-' | b'0'..=b'9' | b't' | b'f') => {
                self.writer.buffer.insert(start, b'"');
                self.writer.push("\":");
            }
            _ => return Err(Error::custom("key must be a string")),
        }
        Ok(())
    }
}

/// Implements serde's traits for compound values, which differ only in how they add an element.
macro_rules! implement {
    ($($name:ident)+: $methods:tt) => { $(implement! { @one $name $methods })+ };
    (@one $name:ident { $($method:item)+ }) => {
        impl ser::$name for Compound<'_> {
            type Ok = ();
            type Error = Error;

            $($method)+

            #[inline]
            fn end(self) -> Result<()> {
                self.close()
            }
        }
    };
}

implement!(SerializeSeq SerializeTuple: {
    fn serialize_element<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
        self.element(value)
    }
});

implement!(SerializeTupleStruct SerializeTupleVariant: {
    fn serialize_field<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
        self.element(value)
    }
});

implement!(SerializeStruct SerializeStructVariant: {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn serialize_field<T>(&mut self, name: &'static str, value: &T) -> Result<()>
    where
        T: Serialize + ?Sized,
    {
        if self.end.is_empty() {
            self.writer.is_verbatim = true;
        } else {
            self.writer.name(name)?;
        }
        self.element(value)
    }
});

implement!(SerializeMap: {
    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<()> {
        let start = self.writer.buffer.len();
        key.serialize(&mut *self.writer)?;
        self.end_key(start)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
        self.element(value)
    }
});
