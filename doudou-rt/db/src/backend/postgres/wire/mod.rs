//! The binary forms of values.
//!
//! The server infers the type of each argument from its statement, and a value is encoded for that
//! type. The driver exchanges only binary forms, so [`super::casts`] handles all other types.
//!
//! The types aren't sent with the statement, because sqlx caches a statement by its text alone. A
//! cast to the declared type would cut values.

mod array;
mod decode;
mod encode;
mod numeric;

use sqlx::TypeInfo as _;
use sqlx::postgres::{PgTypeInfo, PgTypeKind};

pub(super) use decode::{Decoded, decode};
pub(super) use encode::bind;

/// 2000-01-01, from which dates and times are counted.
const EPOCH: chrono::NaiveDateTime =
    chrono::NaiveDate::from_ymd_opt(2000, 1, 1).unwrap().and_time(chrono::NaiveTime::MIN);
const MICROSECONDS_PER_DAY: i64 = 86_400_000_000;

/// A binary form that this module knows.
#[derive(Clone, Copy)]
pub(super) enum Wire<'a> {
    Bool,
    Int2,
    Int4,
    Int8,
    Oid,
    Float4,
    Float8,
    Numeric,
    Text,
    /// `char(n)`, which the server pads with spaces.
    Padded,
    Json,
    Jsonb,
    Bytea,
    Uuid,
    Date,
    Time,
    Timestamp,
    Interval,
    Inet,
    /// An array with elements of this type, whose form is known.
    Array(&'a PgTypeInfo),
}

impl<'a> Wire<'a> {
    /// The numbers are those of `pg_type`, which are fixed for built-in types.
    #[inline]
    pub(super) fn of(ty: &'a PgTypeInfo) -> Option<Self> {
        Some(match ty.oid()?.0 {
            16 => Self::Bool,
            17 => Self::Bytea,
            20 => Self::Int8,
            21 => Self::Int2,
            23 => Self::Int4,
            // `name`, `text`, `unknown`, `varchar` and `void`.
            19 | 25 | 705 | 1043 | 2278 => Self::Text,
            26 => Self::Oid,
            114 => Self::Json,
            700 => Self::Float4,
            701 => Self::Float8,
            869 => Self::Inet,
            1042 => Self::Padded,
            1082 => Self::Date,
            1083 => Self::Time,
            1114 | 1184 => Self::Timestamp,
            1186 => Self::Interval,
            1700 => Self::Numeric,
            2950 => Self::Uuid,
            3802 => Self::Jsonb,
            _ => return Self::of_derived(ty),
        })
    }

    fn of_derived(ty: &'a PgTypeInfo) -> Option<Self> {
        match kind(ty)? {
            PgTypeKind::Enum(_) => Some(Self::Text),
            PgTypeKind::Domain(base) => Self::of(base),
            PgTypeKind::Array(element) => Self::of(element).map(|_| Self::Array(element)),
            _ => None,
        }
    }
}

/// Returns `None` for a type that the driver has not looked up, where it would panic.
pub(super) fn kind(ty: &PgTypeInfo) -> Option<&PgTypeKind> {
    (ty.name() != "?").then(|| ty.kind())
}
