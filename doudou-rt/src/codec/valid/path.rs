//! Reads the components of a garde path, which serializes as pairs of a kind and a text.
//!
//! Its `Display` is ambiguous, because a key may contain `.` or `[`. `serde_json` would copy a huge
//! key once for each violation below it.

use std::fmt::{Error, Result};

use serde::ser::{Impossible, Serialize, SerializeSeq, SerializeTuple, Serializer};

use crate::codec::shorten;

/// Returns the field names, keys and indexes of a path. An unknown format gives an empty path, so
/// that the violation points at the whole value.
pub(super) fn components(path: &impl Serialize) -> Vec<String> {
    let mut reader = Reader::default();
    match path.serialize(&mut reader) {
        Ok(()) => reader.components,
        Err(_) => Vec::new(),
    }
}

#[derive(Default)]
struct Reader {
    components: Vec<String>,
    /// The kind of the next text.
    kind: Option<&'static str>,
}

type Name = &'static str;
type Never = Impossible<(), Error>;

macro_rules! refuse {
    ($output:ty: $($method:ident$(<$value:ident>)?($($argument:ty),*))*) => {$(
        fn $method$(<$value: Serialize + ?Sized>)?(
            self $(, _: $argument)*
        ) -> std::result::Result<$output, Error> {
            Err(Error)
        }
    )*};
}

impl Serializer for &mut Reader {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Never;
    type SerializeTupleVariant = Never;
    type SerializeMap = Never;
    type SerializeStruct = Never;
    type SerializeStructVariant = Never;

    fn serialize_seq(self, _: Option<usize>) -> std::result::Result<Self, Error> {
        Ok(self)
    }

    fn serialize_tuple(self, _: usize) -> std::result::Result<Self, Error> {
        Ok(self)
    }

    fn serialize_unit_variant(self, _: Name, _: u32, kind: Name) -> Result {
        self.kind = Some(kind);
        Ok(())
    }

    fn serialize_str(self, text: &str) -> Result {
        let kind = self.kind.take().ok_or(Error)?;
        // The value of an `Option` adds no component.
        if kind != "none" {
            // This keeps more of both ends than a response shows.
            self.components.push(shorten::text(text, 2 * shorten::MAX_TEXT).into_owned());
        }
        Ok(())
    }

    refuse! { ():
        serialize_bool(bool) serialize_char(char) serialize_bytes(&[u8])
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64)
        serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64)
        serialize_f32(f32) serialize_f64(f64)
        serialize_none() serialize_some<T>(&T) serialize_unit() serialize_unit_struct(Name)
        serialize_newtype_struct<T>(Name, &T) serialize_newtype_variant<T>(Name, u32, Name, &T)
    }

    refuse! { Never:
        serialize_map(Option<usize>)
        serialize_struct(Name, usize) serialize_struct_variant(Name, u32, Name, usize)
        serialize_tuple_struct(Name, usize) serialize_tuple_variant(Name, u32, Name, usize)
    }
}

macro_rules! read_elements {
    ($($compound:ident),*) => {$(
        impl $compound for &mut Reader {
            type Ok = ();
            type Error = Error;

            fn serialize_element<T: Serialize + ?Sized>(&mut self, element: &T) -> Result {
                element.serialize(&mut **self)
            }

            fn end(self) -> Result {
                Ok(())
            }
        }
    )*};
}

read_elements!(SerializeSeq, SerializeTuple);
