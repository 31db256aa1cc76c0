//! [`Value`] for numbers, texts and binary data.

use std::net::IpAddr;

use rust_decimal::Decimal;
use uuid::Uuid;

use super::bound::Bound;
use super::cell::{Cell, Content};
use super::field::FieldKind;
use super::traits::{Number, Value};
use crate::error::BoxError;

/// Implements [`Value`] from a [`FieldKind`] and two expressions: to a [`Bound`], and from a [`Cell`].
macro_rules! value {
    ($ty:ty, $kind:expr, |$value:ident| $bind:expr, |$cell:ident| $read:expr $(, owned: $variant:path)?) => {
        impl Value for $ty {
            const KIND: FieldKind = {
                use FieldKind::*;
                $kind
            };

            #[inline]
            fn to_bound(&self) -> Bound {
                let $value = self;
                $bind
            }

            $(fn into_bound(self) -> Bound {
                $variant(self)
            })?

            #[inline]
            fn from_cell($cell: Cell<'_>) -> Result<Self, BoxError> {
                let value = $read;
                Ok(value)
            }
        }
    };
}
pub(super) use value;

macro_rules! numbers {
    ($($ty:ty),* => $sum:ty) => {$(
        impl Number for $ty {
            type Sum = $sum;
        }
    )*};
}

macro_rules! integers {
    ($($ty:ty),* => $sum:ty) => {$(
        value!(
            $ty,
            Integer { min: Self::MIN as i128, max: Self::MAX as i128 },
            |number| Bound::Integer((*number).into()),
            |cell| cell.integer()?.try_into()?
        );
        numbers!($ty => $sum);
    )*};
}

integers!(i8, i16, i32, i64 => i64);
integers!(u16, u32, u64 => u64);
numbers!(u8 => u64);
numbers!(f32, f64 => f64);
numbers!(Decimal => Self);
#[cfg(feature = "bigdecimal")]
numbers!(bigdecimal::BigDecimal => Self);

value!(bool, Bool, |flag| Bound::Integer((*flag).into()), |cell| match cell.0 {
    // Older versions of Rails write these.
    Content::Bytes(b"t" | b"true") => true,
    Content::Bytes(b"f" | b"false") => false,
    _ => cell.integer()? != 0,
});
value!(f32, Single, |number| Bound::Float((*number).into()), |cell| cell.float()? as Self);
value!(f64, Double, |number| Bound::Float(*number), |cell| cell.float()?);
value!(char, Char, |letter| Bound::Text(letter.to_string()), |cell| match &*cell.string()? {
    // A `char` column may strip trailing spaces.
    "" => ' ',
    text => text.parse()?,
});
value!(String, Text, |text| Bound::Text(text.clone()), |cell| cell.string()?.into_owned(), owned: Bound::Text);
value!(Box<str>, Text, |text| Bound::Text(text.to_string()), |cell| cell.string()?.into());
value!(IpAddr, Other, |address| Bound::Text(address.to_string()), |cell| cell.text()?.parse()?);
value!(Uuid, Uuid, |uuid| Bound::Uuid(*uuid), |cell| match cell.bytes()? {
    bytes if bytes.len() == 16 => Self::from_slice(bytes)?,
    text => Self::try_parse_ascii(text)?,
});
value!(Decimal, Decimal(28), |number| Bound::Decimal(number.to_string()), |cell| {
    parse_decimal(&cell.string()?)?
});
#[cfg(feature = "bigdecimal")]
value!(
    bigdecimal::BigDecimal,
    Decimal(u8::MAX),
    |number| match number.fractional_digit_count() {
        -1000..=1000 => Bound::Decimal(number.to_plain_string()),
        _ => Bound::invalid("the exponent is out of range"),
    },
    |cell| cell.string()?.parse()?
);

/// Parses a decimal in plain or scientific notation.
#[inline]
fn parse_decimal(text: &str) -> Result<Decimal, rust_decimal::Error> {
    if text.contains('e') {
        return Decimal::from_scientific(text);
    }
    match Decimal::from_str_exact(text) {
        // Only trailing zeros may be dropped to make the number fit.
        Err(_) if text.contains('.') => {
            Decimal::from_str_exact(text.trim_end_matches('0').trim_end_matches('.'))
        }
        result => result,
    }
}

impl Value for u8 {
    const KIND: FieldKind = FieldKind::Integer { min: 0, max: Self::MAX as i128 };
    const LIST_KIND: FieldKind = FieldKind::Bytes;

    fn to_bound(&self) -> Bound {
        Bound::Integer((*self).into())
    }

    #[inline]
    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        Ok(cell.integer()?.try_into()?)
    }

    fn bind_list(bytes: &[Self]) -> Bound {
        Bound::Bytes(bytes.to_vec())
    }

    fn bind_owned_list(bytes: Vec<Self>) -> Bound {
        Bound::Bytes(bytes)
    }

    fn read_list(cell: Cell<'_>) -> Result<Vec<Self>, BoxError> {
        Ok(cell.bytes()?.to_vec())
    }
}

impl<V: Value> Value for Box<V> {
    const KIND: FieldKind = V::KIND;

    fn to_bound(&self) -> Bound {
        V::to_bound(self)
    }

    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        V::from_cell(cell).map(Self::new)
    }
}
