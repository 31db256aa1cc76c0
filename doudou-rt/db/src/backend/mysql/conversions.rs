//! Makes the server send some columns in another type than their own.
//!
//! Only the result of a query is converted, as in ``CONVERT(due USING ascii) AS `doudou:due` ``.
//! Conditions and sort keys use the column itself, so its indexes still serve them. The alias tells
//! [`rows`](super::rows) of the conversion, and keeps the column's name for error messages.

use doudou_connect::mysql::zone::Clock;

use crate::sql::Conversion;
use crate::table::{Column, Type};
use crate::value::FieldKind;

/// The start of the alias of a converted column.
pub(super) const ALIAS_PREFIX: &str = "doudou:";

/// This costs the server less than a conversion to the session's charset.
const AS_TEXT: &str = "CONVERT(? USING ascii)";

/// Implements `Dialect::conversion`.
pub(super) fn of(column: &Column, clock: Option<&Clock>) -> Option<Conversion> {
    // A text doesn't show whether it is from a `timestamp`, whose zone can differ.
    let has_one_zone = clock.is_none_or(|clock| clock.zone_of(true) == clock.zone_of(false));
    let template = match (column.field.kind, &column.ty) {
        // For each binary date or time, sqlx-mysql 0.9.1 formats an error message and discards it,
        // which takes about 7,000 instructions. Delete these two arms once the oldest supported
        // sqlx has `ok_or_else` in its `BinaryRow::decode_with`.
        (FieldKind::Date, Type::Date) | (FieldKind::Time, Type::Time(_)) => AS_TEXT,
        (FieldKind::DateTime, Type::DateTime { .. }) if has_one_zone => AS_TEXT,
        // The result of an unprepared statement has six digits of a `float`, but all of a `double`.
        // Unlike arithmetic, this keeps the value if a view really has a text in the column.
        (_, Type::Float { is_single: true }) => "IF(TRUE, ?, 0e0)",
        _ => return None,
    };
    Some(Conversion { template, alias: format!("{ALIAS_PREFIX}{}", column.name) })
}
