//! The description of a field's Rust type.

use std::fmt::Display;

use super::bound::Bound;
use super::cell::Cell;
use super::traits::{Field, Value};
use crate::error::BoxError;

/// The values of a Rust type. It decides how a column of another type is compared and checked.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FieldKind {
    Bool,
    /// An integer type that holds at least this range.
    Integer {
        min: i128,
        max: i128,
    },
    /// `f32`.
    Single,
    /// `f64`.
    Double,
    /// An exact number that holds at least this many digits.
    Decimal(u8),
    Char,
    Text,
    Bytes,
    Date,
    DateTime,
    /// A time of day or a duration.
    Time,
    Uuid,
    Json,
    /// An enum that is stored as one of these texts, in declaration order.
    Enum(&'static [&'static str]),
    /// A type that implements [`Value`] by hand.
    Other,
}

/// The Rust type of a field, for code that is not generic.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct FieldType {
    pub(crate) kind: FieldKind,
    /// Whether the field refuses some values of its kind: `#[sqlx(try_from = "…")]`.
    pub(crate) is_converted: bool,
    /// Whether the field reads `NULL`.
    pub(crate) is_optional: bool,
    /// Fails if the field cannot read a stored value.
    pub(crate) check: fn(Cell<'_>) -> Result<(), BoxError>,
    /// Reads a stored value, and returns it as the field would bind it.
    pub(crate) rebind: fn(Cell<'_>) -> Result<Bound, BoxError>,
}

impl FieldType {
    pub const fn of<V: Field>() -> Self {
        let check = |cell: Cell<'_>| V::Plain::from_cell(cell).map(drop);
        let rebind = |cell: Cell<'_>| V::Plain::from_cell(cell).map(Value::into_bound);
        Self { kind: V::Plain::KIND, is_converted: false, is_optional: V::NULLABLE, check, rebind }
    }

    /// Describes a field that is converted from `V`. The argument only names the field's type.
    pub const fn converted<V: Field, T, F: TryFrom<V, Error: Display>>(_: fn(&T) -> &F) -> Self {
        let check = |cell: Cell<'_>| match F::try_from(V::wrap(V::Plain::from_cell(cell)?)) {
            Ok(_) => Ok(()),
            Err(error) => Err(error.to_string().into()),
        };
        Self { is_converted: true, check, ..Self::of::<V>() }
    }
}

/// Returns the kind of a transparent struct. The argument only names the type of its field.
#[doc(hidden)]
pub const fn kind_of<T, V: Value>(_: fn(&T) -> &V) -> FieldKind {
    V::KIND
}
