//! Maps column types to Rust types that can hold all their values.

use crate::model::{ColumnType, IntegerKind, Mapping, Server, Table};

/// A Rust type for a column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RustType {
    /// The type as written after its imports: `DateTime<Utc>`.
    pub(super) name: String,
    /// The required imports, as pairs of crate and name.
    pub(super) imports: &'static [(&'static str, &'static str)],
    /// The column type that this Rust type maps to by default.
    pub(super) column: Option<ColumnType>,
}

impl RustType {
    fn new(
        name: &str,
        column: impl Into<Option<ColumnType>>,
        imports: &'static [(&'static str, &'static str)],
    ) -> Self {
        Self { name: name.to_owned(), imports, column: column.into() }
    }

    fn integer(name: &str, kind: IntegerKind, unsigned: bool) -> Self {
        Self::new(name, ColumnType::integer(kind, unsigned), &[])
    }
}

/// Returns the Rust type for a column type. An `ENUM` maps to the enum named `of_enum`.
pub(super) fn rust_type(ty: &ColumnType, of_enum: &str, mapping: Mapping) -> RustType {
    use crate::model::Size::Normal;
    match ty {
        ty if *ty == ColumnType::BOOL => RustType::new("bool", ColumnType::BOOL, &[]),
        ColumnType::Bit(1) => RustType::new("bool", ColumnType::BOOL, &[]),
        ColumnType::Integer { kind, unsigned, zerofill, .. } => {
            integer(*kind, *unsigned || *zerofill)
        }
        ColumnType::Bit(_) => RustType::integer("u64", IntegerKind::Big, true),
        ColumnType::Year => RustType::integer("u16", IntegerKind::Small, true),
        // rust_decimal has a 96-bit mantissa, enough for 28 digits.
        ColumnType::Decimal { precision: ..=28, .. } => {
            RustType::new("Decimal", mapping.decimal(), &[("rust_decimal", "Decimal")])
        }
        ColumnType::Decimal { .. } => {
            RustType::new("BigDecimal", None, &[("bigdecimal", "BigDecimal")])
        }
        ColumnType::Float { double, .. } => {
            let column = ColumnType::Float {
                double: *double,
                digits: None,
                unsigned: false,
                zerofill: false,
            };
            RustType::new(if *double { "f64" } else { "f32" }, column, &[])
        }
        ColumnType::Char(_) | ColumnType::Varchar(_) | ColumnType::Text(_) | ColumnType::Set(_) => {
            RustType::new("String", ColumnType::Varchar(255), &[])
        }
        ColumnType::Other(name) if !name.starts_with("vector") => {
            RustType::new("String", ColumnType::Varchar(255), &[])
        }
        ColumnType::Binary(_)
        | ColumnType::Varbinary(_)
        | ColumnType::Blob(_)
        | ColumnType::Geometry(_)
        | ColumnType::Other(_) => RustType::new("Vec<u8>", ColumnType::Blob(Normal), &[]),
        ColumnType::Date => {
            RustType::new("NaiveDate", ColumnType::Date, &[("chrono", "NaiveDate")])
        }
        // A MySQL `TIME` may be negative or longer than a day.
        ColumnType::Time(_) => {
            RustType::new("TimeDelta", mapping.time(), &[("chrono", "TimeDelta")])
        }
        ColumnType::DateTime(_) => {
            RustType::new("NaiveDateTime", mapping.date_time(), &[("chrono", "NaiveDateTime")])
        }
        ColumnType::Timestamp(_) => RustType::new(
            "DateTime<Utc>",
            mapping.instant(),
            &[("chrono", "DateTime"), ("chrono", "Utc")],
        ),
        ColumnType::Json => RustType::new("Value", ColumnType::Json, &[("serde_json", "Value")]),
        ColumnType::Enum(_) => RustType::new(of_enum, ty.clone(), &[]),
    }
}

fn integer(kind: IntegerKind, unsigned: bool) -> RustType {
    let column = match kind {
        IntegerKind::Medium => IntegerKind::Int,
        kind => kind,
    };
    let name = match (column, unsigned) {
        (IntegerKind::Tiny, false) => "i8",
        (IntegerKind::Tiny, true) => "u8",
        (IntegerKind::Small, false) => "i16",
        (IntegerKind::Small, true) => "u16",
        (IntegerKind::Medium | IntegerKind::Int, false) => "i32",
        (IntegerKind::Medium | IntegerKind::Int, true) => "u32",
        (IntegerKind::Big, false) => "i64",
        (IntegerKind::Big, true) => "u64",
    };
    RustType::integer(name, column, unsigned)
}

/// Returns the `type` attribute's value if the column differs from the default mapping.
pub(super) fn stated(ty: &ColumnType, rust: &RustType, server: &Server) -> Option<String> {
    let canonical = |ty: &ColumnType| canonical(ty, server);
    let meant = canonical(ty);
    if rust.column.as_ref().is_some_and(|derived| canonical(derived) == meant) {
        return None;
    }
    let plain = match ty {
        ColumnType::Integer { kind, unsigned, zerofill, .. } => ColumnType::Integer {
            kind: *kind,
            width: None,
            unsigned: *unsigned,
            zerofill: *zerofill,
        },
        ty => ty.clone(),
    };
    match canonical(&plain) == meant {
        true => Some(plain.to_string()),
        false => Some(ty.to_string()),
    }
}

/// Returns the canonical form of a type, using a one-column table.
fn canonical(ty: &ColumnType, server: &Server) -> ColumnType {
    let column = crate::model::Column::new("c", ty.clone());
    let table = Table { columns: vec![column], ..Table::default() };
    let columns = crate::normalise::canonical(&table, server).columns;
    columns.into_iter().next().map_or_else(|| ty.clone(), |column| column.ty)
}
