//! Maps column types to Rust types that can hold all their values.

use crate::declared::{TableName, Type};
use crate::mysql::model::{Column, ColumnType, Mapping, Server, Table};
use crate::mysql::{lower, normalise};

/// Returns the Rust type for a column type. An `ENUM` gets an enum without a name.
pub(crate) fn rust_type(ty: &ColumnType) -> Type {
    match ty {
        ty if *ty == ColumnType::BOOL => Type::Bool,
        ColumnType::Bit(1) => Type::Bool,
        ColumnType::Integer { kind, unsigned, zerofill, .. } => Type::Int {
            bits: u8::try_from(kind.bits().next_power_of_two()).unwrap_or(64),
            unsigned: *unsigned || *zerofill,
        },
        ColumnType::Bit(_) => Type::Int { bits: 64, unsigned: true },
        ColumnType::Year => Type::Int { bits: 16, unsigned: true },
        // rust_decimal has a 96-bit mantissa, enough for 28 digits.
        ColumnType::Decimal { precision: ..=28, .. } => Type::Decimal,
        ColumnType::Decimal { .. } => Type::BigDecimal,
        ColumnType::Float { double: true, .. } => Type::Double,
        ColumnType::Float { .. } => Type::Float,
        ColumnType::Char(_) | ColumnType::Varchar(_) | ColumnType::Text(_) | ColumnType::Set(_) => {
            Type::Text
        }
        ColumnType::Other(name) if !name.starts_with("vector") => Type::Text,
        ColumnType::Binary(_)
        | ColumnType::Varbinary(_)
        | ColumnType::Blob(_)
        | ColumnType::Geometry(_)
        | ColumnType::Other(_) => Type::Bytes,
        ColumnType::Date => Type::Date,
        // A MySQL `TIME` may be negative or longer than a day.
        ColumnType::Time(_) => Type::Duration,
        ColumnType::DateTime(_) => Type::DateTime,
        ColumnType::Timestamp(_) => Type::Instant,
        ColumnType::Json => Type::Json,
        ColumnType::Enum(labels) => {
            Type::Enum { name: TableName::default(), labels: labels.clone() }
        }
    }
}

/// Returns the `type` attribute's value if the column differs from the default mapping of `rust`.
pub(super) fn stated(
    ty: &ColumnType,
    rust: &Type,
    mapping: Mapping,
    server: &Server,
) -> Option<String> {
    let canonical = |ty: &ColumnType| canonical(ty, server);
    let meant = canonical(ty);
    // A narrow decimal without a `type` would cause a warning.
    let may_omit = *rust != Type::Decimal || mapping == Mapping::Wide;
    if may_omit
        && lower::column_type(rust, mapping).is_some_and(|derived| canonical(&derived) == meant)
    {
        return None;
    }

    // Leave out the display width of an integer, unless the server would tell the two types apart.
    let plain = match ty {
        ColumnType::Integer { kind, unsigned, zerofill, .. } => ColumnType::Integer {
            kind: *kind,
            width: None,
            unsigned: *unsigned,
            zerofill: *zerofill,
        },
        ty => ty.clone(),
    };
    if canonical(&plain) == meant { Some(plain.to_string()) } else { Some(ty.to_string()) }
}

/// Returns the canonical form of a type, using a one-column table.
fn canonical(ty: &ColumnType, server: &Server) -> ColumnType {
    let column = Column::new("c", ty.clone());
    let table = Table { columns: vec![column], ..Table::default() };
    let columns = normalise::canonical(&table, server).columns;
    columns.into_iter().next().map_or_else(|| ty.clone(), |column| column.ty)
}
