//! The values that a declared column holds in MySQL's types, which SQLite records too.

use super::lower;
use super::model::ColumnType;
use crate::capacity::Capacity;
use crate::declared::{Column, Table};

pub(crate) fn capacity(table: &Table, column: &Column) -> Capacity {
    let sized = |family: &str, size: u64| Capacity::Sized(family.to_owned(), size);
    match lower::type_of(table, column) {
        ColumnType::Integer { kind, unsigned, zerofill, .. } => {
            let (min, max) = kind.range(unsigned || zerofill);
            Capacity::Integer(min as i64, max as u64)
        }
        ColumnType::Decimal { precision, scale, .. } => {
            Capacity::Decimal(precision.saturating_sub(scale).into(), scale.into())
        }
        ColumnType::Float { double, .. } => sized("float", if double { 53 } else { 24 }),
        ColumnType::Char(length) | ColumnType::Varchar(length) => Capacity::Text(length.into()),
        ColumnType::Text(size) => Capacity::Text(size.max_bytes()),
        ColumnType::Varbinary(length) => sized("bytes", length.into()),
        ColumnType::Blob(size) => sized("bytes", size.max_bytes()),
        ColumnType::Time(digits) => sized("time", digits.into()),
        ColumnType::DateTime(digits) => sized("datetime", digits.into()),
        ColumnType::Timestamp(digits) => sized("timestamp", digits.into()),
        ColumnType::Enum(labels) => Capacity::Labels(labels),
        other => Capacity::Other(other.to_string()),
    }
}
