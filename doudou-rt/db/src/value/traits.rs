//! The traits of types that columns hold.

use std::fmt::Display;

use super::bound::Bound;
use super::cell::Cell;
use super::field::FieldKind;
use super::list;
use crate::error::BoxError;

/// A type that a column can hold.
///
/// The build script implements it for enums without fields and for `#[sqlx(transparent)]` structs.
/// For any other type, implement it by hand and give the field a `#[dd(type = "…")]`.
///
/// ```
/// use doudou_db::{Bound, BoxError, Cell, Value};
///
/// struct Address(std::net::SocketAddr);
///
/// impl Value for Address {
///     fn to_bound(&self) -> Bound {
///         Bound::Text(self.0.to_string())
///     }
///
///     fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
///         Ok(Self(cell.text()?.parse()?))
///     }
/// }
/// ```
///
#[doc = include_str!("values.md")]
#[diagnostic::on_unimplemented(
    message = "a column cannot hold `{Self}`",
    note = "implement `db::Value` for it, or store it as JSON with `db::Json` or `#[sqlx(json)]`",
    note = "`BigDecimal` needs doudou-rt's feature `bigdecimal`; types of `time` need `time`"
)]
pub trait Value: Sized {
    #[doc(hidden)]
    const KIND: FieldKind = FieldKind::Other;

    /// Converts the value to a statement argument.
    fn to_bound(&self) -> Bound;

    /// Converts the value to a statement argument, and may reuse the value's memory.
    fn into_bound(self) -> Bound {
        self.to_bound()
    }

    /// Converts a stored value. An error becomes `Error::Decode`, which adds the column's name.
    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError>;

    // These let `u8` make its `Vec` binary data.
    #[doc(hidden)]
    const LIST_KIND: FieldKind = FieldKind::Json;

    #[doc(hidden)]
    fn bind_list(items: &[Self]) -> Bound {
        list::bind(items)
    }

    #[doc(hidden)]
    fn bind_owned_list(items: Vec<Self>) -> Bound {
        list::bind(&items)
    }

    #[doc(hidden)]
    fn read_list(cell: Cell<'_>) -> Result<Vec<Self>, BoxError> {
        list::read(cell)
    }
}

/// The type of a field: a [`Value`], or an `Option` of one.
#[diagnostic::on_unimplemented(
    message = "a column cannot hold `{Self}`",
    note = "implement `db::Value` for it, or store it as JSON with `db::Json` or `#[sqlx(json)]`",
    note = "`BigDecimal` needs doudou-rt's feature `bigdecimal`; types of `time` need `time`"
)]
pub trait Field {
    /// The type without its `Option`.
    type Plain: Value;
    /// `Option<R>` if this type is an `Option`, otherwise `R`.
    type Map<R>;
    /// `W`, as an `Option` if either that or this type is one.
    type Either<W: Field>: Field<Plain = W::Plain>;
    #[doc(hidden)]
    const NULLABLE: bool;
    #[doc(hidden)]
    fn bind(&self) -> Bound;
    #[doc(hidden)]
    fn bind_owned(self) -> Bound;
    #[doc(hidden)]
    fn wrap(value: Self::Plain) -> Self;
    /// Returns `None` if a value is required but missing.
    #[doc(hidden)]
    fn require<R>(found: Option<R>) -> Option<Self::Map<R>>;
}

impl<V: Value> Field for V {
    type Plain = V;
    type Map<R> = R;
    type Either<W: Field> = W;
    const NULLABLE: bool = false;

    fn bind(&self) -> Bound {
        self.to_bound()
    }

    fn bind_owned(self) -> Bound {
        self.into_bound()
    }

    fn wrap(value: V) -> Self {
        value
    }

    fn require<R>(found: Option<R>) -> Option<R> {
        found
    }
}

impl<V: Value> Field for Option<V> {
    type Plain = V;
    type Map<R> = Option<R>;
    type Either<W: Field> = Option<W::Plain>;
    const NULLABLE: bool = true;

    fn bind(&self) -> Bound {
        self.as_ref().map_or(Bound::Null, V::to_bound)
    }

    fn bind_owned(self) -> Bound {
        self.map_or(Bound::Null, V::into_bound)
    }

    fn wrap(value: V) -> Self {
        Some(value)
    }

    fn require<R>(found: Option<R>) -> Option<Option<R>> {
        Some(found)
    }
}

/// A numeric [`Value`].
pub trait Number: Value {
    /// The result type of SQL's `SUM` over values of this type.
    type Sum: Value;
}

impl Bound {
    /// Binds a field with `#[sqlx(try_from = "V")]`.
    #[doc(hidden)]
    pub fn convert<V: Field>(value: impl TryInto<V, Error: Display>) -> Self {
        value.try_into().map_or_else(Self::invalid, V::bind_owned)
    }
}
