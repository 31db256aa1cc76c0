//! The values that a declared column holds.

use super::types::{Spelling, column_type, rust_type};
use crate::capacity::Capacity;
use crate::declared::{Column, Table, Type};

pub(crate) fn capacity(table: &Table, column: &Column) -> Capacity {
    let ty = column_type(table, column);
    let Spelling { arguments, is_array, .. } = Spelling::of(&ty.sql);
    let argument = |at: usize| arguments.get(at).and_then(|argument| argument.parse::<u32>().ok());
    let sized = |family: &str, size: u64| Capacity::Sized(family.to_owned(), size);
    if let Some((_, labels)) = ty.enumeration {
        return if is_array {
            Capacity::Sized("enum[]".to_owned(), labels.len() as u64)
        } else {
            Capacity::Labels(labels)
        };
    }

    // A time keeps microseconds unless its type states fewer digits.
    let digits = u64::from(argument(0).unwrap_or(6));
    match rust_type(&ty.sql) {
        Type::Int { bits, .. } => {
            let max = i64::MAX >> (64 - bits);
            Capacity::Integer(ty.least.unwrap_or(-max - 1), ty.greatest.unwrap_or(max) as u64)
        }
        Type::Decimal | Type::BigDecimal => match (argument(0), argument(1).unwrap_or(0)) {
            (Some(precision), scale) => Capacity::Decimal(precision.saturating_sub(scale), scale),
            (None, _) => Capacity::Decimal(u32::MAX, u32::MAX),
        },
        Type::Text => Capacity::Text(argument(0).map_or(u64::MAX, u64::from)),
        // The size of a float is the number of bits in its mantissa.
        Type::Float => sized("float", 24),
        Type::Double => sized("float", 53),
        Type::Bytes => sized("bytes", u64::MAX),
        Type::Time => sized("time", digits),
        Type::Duration => sized("interval", digits),
        Type::DateTime => sized("timestamp", digits),
        Type::Instant => sized("timestamptz", digits),
        _ => Capacity::Other(ty.sql.to_lowercase()),
    }
}
