//! The Rust types of declared types.

use doudou_schema::declared::Type;

/// A Rust type for a column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RustType {
    /// The type as written after its imports: `DateTime<Utc>`.
    pub(super) name: String,
    /// The required imports, as pairs of module and name.
    pub(super) imports: &'static [(&'static str, &'static str)],
}

/// Returns the Rust type for a declared type. An enum is written as `of_enum`.
pub(super) fn rust_type(ty: &Type, of_enum: &str) -> RustType {
    let (name, imports): (_, &[_]) = match ty {
        Type::Int { bits, unsigned } => {
            let name = format!("{}{bits}", if *unsigned { 'u' } else { 'i' });
            return RustType { name, imports: &[] };
        }
        Type::List(element) => {
            let element = rust_type(element, of_enum);
            return RustType { name: format!("Vec<{}>", element.name), ..element };
        }
        Type::Bool => ("bool", &[]),
        Type::Float => ("f32", &[]),
        Type::Double => ("f64", &[]),
        Type::Decimal => ("Decimal", &[("rust_decimal", "Decimal")]),
        Type::BigDecimal => ("BigDecimal", &[("bigdecimal", "BigDecimal")]),
        Type::Char => ("char", &[]),
        Type::Text | Type::Native => ("String", &[]),
        Type::Bytes => ("Vec<u8>", &[]),
        Type::Uuid => ("Uuid", &[("uuid", "Uuid")]),
        Type::Date => ("NaiveDate", &[("chrono", "NaiveDate")]),
        Type::Time => ("NaiveTime", &[("chrono", "NaiveTime")]),
        Type::Duration => ("TimeDelta", &[("chrono", "TimeDelta")]),
        Type::DateTime => ("NaiveDateTime", &[("chrono", "NaiveDateTime")]),
        Type::Instant => ("DateTime<Utc>", &[("chrono", "DateTime"), ("chrono", "Utc")]),
        Type::Json => ("Value", &[("serde_json", "Value")]),
        Type::Address => ("IpAddr", &[("std::net", "IpAddr")]),
        Type::Enum { .. } => (of_enum, &[]),
    };
    RustType { name: name.to_owned(), imports }
}

/// Returns the Rust type for a declared type with full paths: `chrono::DateTime<chrono::Utc>`.
#[must_use]
pub fn type_path(ty: &Type, of_enum: &str) -> String {
    let RustType { name, imports } = rust_type(ty, of_enum);
    imports.iter().fold(name, |path, (from, name)| path.replace(name, &format!("{from}::{name}")))
}

/// Returns the type within all lists.
pub(super) fn element(ty: &Type) -> &Type {
    match ty {
        Type::List(inner) => element(inner),
        ty => ty,
    }
}

/// Whether a field of the type `declared` can stay for a column of the type `actual`. An enum may
/// need other variants.
pub(super) fn can_stay(declared: &Type, actual: &Type) -> bool {
    match (declared, actual) {
        (Type::List(declared), Type::List(actual)) => can_stay(declared, actual),
        (Type::Enum { name: declared, .. }, Type::Enum { name, .. }) => declared == name,
        (Type::Text, Type::Native) => true,
        _ => declared == actual,
    }
}
