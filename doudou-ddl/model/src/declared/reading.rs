//! The values that a field can read, as far as its declaration shows.

use super::{Column, Type};

/// A regular expression for the texts that a `Uuid` reads.
pub const UUID: &str = "[0-9a-fA-F]{32}|[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}";

/// Whether a field parses its value from a text column, so that it can't read an empty or a cut text.
pub fn is_parsed_text(field: &Column) -> bool {
    if field.ty == Type::Address {
        return true;
    }
    let sql_type = field.sql_type.as_deref().unwrap_or_default().to_lowercase();
    let type_name = sql_type.split('(').next().unwrap_or_default();
    let is_array = sql_type.ends_with(']');
    let is_text_column = (type_name.contains("char") || type_name.contains("text")) && !is_array;
    is_text_column && !matches!(field.ty, Type::Text | Type::Char | Type::Bytes | Type::Native)
}

/// Whether a field can read its column's zero: an empty text, 0, or the JSON `null`. Only the
/// compiled field can tell more: `serde_json::Value` reads `null`, and most `Json<T>` don't.
pub fn reads_zero(field: &Column) -> bool {
    !is_parsed_text(field) && !matches!(field.ty, Type::Json | Type::List(_))
}
