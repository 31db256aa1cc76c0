//! PostgreSQL's binary formats of values.
//!
//! The server infers the type of each parameter from the statement, and the argument is encoded for
//! that type. Arguments aren't cast to the column's declared type, because such a cast would
//! silently truncate them.
//!
//! Only binary formats are used. [`super::casts`] converts the types that aren't supported here to
//! and from `text`.

mod array;
mod decode;
mod encode;
mod numeric;

use super::types::{Kind, Type};

pub(super) use decode::{Decoded, decode};
pub(super) use encode::bind;

/// 2000-01-01, the epoch of PostgreSQL's binary dates and timestamps.
const EPOCH: chrono::NaiveDateTime =
    chrono::NaiveDate::from_ymd_opt(2000, 1, 1).unwrap().and_time(chrono::NaiveTime::MIN);
const MICROSECONDS_PER_DAY: i64 = 86_400_000_000;

/// The binary formats that this module can encode and decode.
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
    Timestamp {
        has_zone: bool,
    },
    Interval,
    Inet,
    /// An array with this element type, which itself has a supported binary format.
    Array(&'a Type),
}

impl<'a> Wire<'a> {
    #[inline]
    pub(super) fn of(ty: &'a Type) -> Option<Self> {
        match &ty.kind {
            Kind::Plain => built_in(ty.oid).map(|(wire, _)| wire),
            Kind::Enum => Some(Self::Text),
            Kind::Domain(base) => Self::of(base),
            Kind::Array(element) => Self::of(element).map(|_| Self::Array(element)),
        }
    }
}

/// Returns the binary format and the name of a supported built-in type. Built-in types have fixed
/// OIDs, so they need no lookup in `pg_type`.
#[inline]
pub(super) fn built_in(oid: u32) -> Option<(Wire<'static>, &'static str)> {
    Some(match oid {
        16 => (Wire::Bool, "bool"),
        17 => (Wire::Bytea, "bytea"),
        19 => (Wire::Text, "name"),
        20 => (Wire::Int8, "int8"),
        21 => (Wire::Int2, "int2"),
        23 => (Wire::Int4, "int4"),
        25 => (Wire::Text, "text"),
        26 => (Wire::Oid, "oid"),
        114 => (Wire::Json, "json"),
        700 => (Wire::Float4, "float4"),
        701 => (Wire::Float8, "float8"),
        705 => (Wire::Text, "unknown"),
        869 => (Wire::Inet, "inet"),
        1042 => (Wire::Padded, "bpchar"),
        1043 => (Wire::Text, "varchar"),
        1082 => (Wire::Date, "date"),
        1083 => (Wire::Time, "time"),
        1114 => (Wire::Timestamp { has_zone: false }, "timestamp"),
        1184 => (Wire::Timestamp { has_zone: true }, "timestamptz"),
        1186 => (Wire::Interval, "interval"),
        1700 => (Wire::Numeric, "numeric"),
        2278 => (Wire::Text, "void"),
        2950 => (Wire::Uuid, "uuid"),
        3802 => (Wire::Jsonb, "jsonb"),
        _ => return None,
    })
}
