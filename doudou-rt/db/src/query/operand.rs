//! The values that a column can be compared with or set to.

use chrono::{DateTime, NaiveDateTime, TimeZone};

use crate::sql::tree::{Change, Right};
use crate::value::{Bound, Field, Value};

/// The database's current time in UTC; see [`now`].
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Now;

/// Returns the database's current time, to compare a column with or to set it to.
pub const fn now() -> Now {
    Now
}

/// A right-hand operand for a column of type `V` in table `T`: a `V`, a reference to one, another
/// column of the table, a query that selects one value, or [`now`].
#[diagnostic::on_unimplemented(
    message = "a column of `{V}` cannot be compared with `{Self}`",
    note = "for an `Option`, use `eq_some` (`None` omits the condition) or `is` (`None` is NULL)"
)]
pub trait Operand<T, V> {
    #[doc(hidden)]
    fn into_right(self) -> Right;
}

/// A type that the database can compare with `V`: that type itself, or another integer.
#[diagnostic::on_unimplemented(message = "a column of `{V}` cannot be compared with `{Self}`")]
pub trait Comparable<V> {}

impl<V> Comparable<V> for V {}

/// Implements [`Comparable`] for each pair of different types.
macro_rules! comparable {
    () => {};
    ($first:ident $($other:ident)*) => {
        $(impl Comparable<$other> for $first {} impl Comparable<$first> for $other {})*
        comparable!($($other)*);
    };
}

comparable!(i8 i16 i32 i64 u8 u16 u32 u64);

/// A new value for a column of type `V`: a `V`, a reference to one, or [`now`]. A nullable column
/// also takes the value without `Some`.
#[diagnostic::on_unimplemented(
    message = "a column of `{V}` cannot be set to `{Self}`",
    note = "`set_some` takes an `Option` and leaves the column unchanged for `None`"
)]
pub trait Assign<V> {
    #[doc(hidden)]
    fn into_change(self) -> Change;
}

/// Lets `$source` be compared with and assigned to columns of `$column` and `Option<$column>`.
macro_rules! accept {
    ([$($generics:tt)*] $source:ty => $column:ty, |$value:ident| $bound:expr) => {
        accept!([$($generics)*] $source => $column, |$value| Right::Value($bound), Change::To($bound));
    };
    ([$($generics:tt)*] $source:ty => $column:ty, |$value:pat_param| $right:expr, $change:expr) => {
        #[diagnostic::do_not_recommend]
        impl<T, $($generics)*> Operand<T, $column> for $source {
            fn into_right(self) -> Right {
                let $value = self;
                $right
            }
        }

        accept!(@assign [$($generics)*] $source => $column, |$value| $change);
        accept!(@assign [$($generics)*] $source => Option<$column>, |$value| $change);
    };
    (@assign [$($generics:tt)*] $source:ty => $column:ty, |$value:pat_param| $change:expr) => {
        #[diagnostic::do_not_recommend]
        impl<$($generics)*> Assign<$column> for $source {
            fn into_change(self) -> Change {
                let $value = self;
                $change
            }
        }
    };
}

accept!([V: Value] V => V, |value| value.into_bound());
accept!([V: Value] &V => V, |value| value.to_bound());
accept!([] &str => String, |text| Bound::from(text));
accept!([] &&str => String, |text| Bound::from(*text));
accept!([] &[u8] => Vec<u8>, |bytes| Bound::Bytes(bytes.to_vec()));
accept!(@assign [V: Value] Option<V> => Option<V>, |value| Change::To(value.bind_owned()));
accept!(@assign [V: Value] &Option<V> => Option<V>, |value| Change::To(value.bind()));
accept!([Zone: TimeZone] Now => DateTime<Zone>, |_| Right::Now, Change::Now);
accept!([] Now => NaiveDateTime, |_| Right::Now, Change::Now);
#[cfg(feature = "time")]
accept!([] Now => time::OffsetDateTime, |_| Right::Now, Change::Now);
#[cfg(feature = "time")]
accept!([] Now => time::PrimitiveDateTime, |_| Right::Now, Change::Now);
#[cfg(feature = "time")]
accept!([] Now => time::UtcDateTime, |_| Right::Now, Change::Now);

/// An `Option` or a reference to one: the argument of the `…_some` methods. `set_some` also takes
/// a `doudou_rt::Maybe`.
#[diagnostic::on_unimplemented(
    message = "expected an `Option`, found `{Self}`",
    note = "use the method without `_some`"
)]
pub trait Maybe: IntoIterator {}

impl<V> Maybe for Option<V> {}
impl<V> Maybe for &Option<V> {}
