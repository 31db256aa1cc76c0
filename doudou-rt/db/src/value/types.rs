//! [`Value`] for numbers, texts, binary data and JSON.

use rust_decimal::Decimal;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::bound::Bound;
use super::cell::Cell;
use super::traits::{Number, Value};
use crate::error::BoxError;

/// Implements [`Value`] from two expressions: to a [`Bound`], and from a [`Cell`].
macro_rules! value {
    ($ty:ty, |$value:ident| $bind:expr, |$cell:ident| $read:expr $(, owned: $variant:path)?) => {
        impl Value for $ty {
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
        value!($ty, |number| Bound::Integer((*number).into()), |cell| cell.integer()?.try_into()?);
        numbers!($ty => $sum);
    )*};
}

integers!(i8, i16, i32, i64 => i64);
integers!(u8, u16, u32, u64 => u64);
numbers!(f32, f64 => f64);
numbers!(Decimal => Self);
#[cfg(feature = "bigdecimal")]
numbers!(bigdecimal::BigDecimal => Self);

value!(bool, |flag| Bound::Integer((*flag).into()), |cell| cell.integer()? != 0);
value!(f32, |number| Bound::Float((*number).into()), |cell| cell.float()? as Self);
value!(f64, |number| Bound::Float(*number), |cell| cell.float()?);
value!(char, |letter| Bound::Text(letter.to_string()), |cell| match cell.text()? {
    // MySQL strips trailing spaces from a `char` column.
    "" => ' ',
    text => text.parse()?,
});
// SQLite stores text that looks like a number as a number, unless the column has text affinity.
value!(String, |text| Bound::Text(text.clone()), |cell| cell.number()?.into_owned(), owned: Bound::Text);
value!(Box<str>, |text| Bound::Text(text.to_string()), |cell| cell.number()?.into());
value!(Vec<u8>, |bytes| Bound::Bytes(bytes.clone()), |cell| cell.bytes()?.to_vec(), owned: Bound::Bytes);
value!(serde_json::Value, |json| Bound::json(json), |cell| serde_json::from_slice(cell.bytes()?)?);
value!(Uuid, |uuid| Bound::Uuid(*uuid), |cell| match cell.bytes()? {
    bytes if bytes.len() == 16 => Self::from_slice(bytes)?,
    text => Self::try_parse_ascii(text)?,
});
value!(Decimal, |number| Bound::Decimal(number.to_string()), |cell| match &*cell.number()? {
    text if text.contains('e') => Self::from_scientific(text)?,
    // Only trailing zeros may be dropped to make the number fit.
    text if text.contains('.') => Self::from_str_exact(text)
        .or_else(|_| Self::from_str_exact(text.trim_end_matches('0').trim_end_matches('.')))?,
    text => Self::from_str_exact(text)?,
});
#[cfg(feature = "bigdecimal")]
value!(
    bigdecimal::BigDecimal,
    |number| match number.fractional_digit_count() {
        -1000..=1000 => Bound::Decimal(number.to_plain_string()),
        _ => Bound::invalid("the exponent is out of range"),
    },
    |cell| cell.number()?.parse()?
);

impl<V: Value> Value for Box<V> {
    fn to_bound(&self) -> Bound {
        V::to_bound(self)
    }

    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        V::from_cell(cell).map(Self::new)
    }
}

/// A value that is stored as JSON. It is also the column type of a field with `#[sqlx(json)]`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Json<T>(pub T);

impl<T: Serialize + DeserializeOwned> Value for Json<T> {
    fn to_bound(&self) -> Bound {
        Bound::json(&self.0)
    }

    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        Ok(serde_json::from_slice(cell.bytes()?)?)
    }
}
