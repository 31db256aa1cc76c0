//! Makes the server send some columns in another type than their own.
//!
//! Only the result of a query is converted, as in ``CONVERT(due USING ascii) AS `doudou_time:due` ``.
//! Conditions and sort keys use the column itself, so its indexes still serve them. The alias tells
//! [`rows`](super::rows) of the conversion, and keeps the column's name for error messages.

use doudou_connect::mysql::zone::Clock;

use crate::sql::Conversion;
use crate::table::{Column, Type};
use crate::value::FieldKind;

/// The starts of the aliases of converted columns.
pub(super) const TIME_PREFIX: &str = "doudou_time:";
const FLOAT_PREFIX: &str = "doudou_float:";

/// Implements `Dialect::conversion`.
pub(super) fn of(column: &Column, clock: Option<&Clock>) -> Option<Conversion> {
    time_as_text(column, clock).or_else(|| float_as_double(column))
}

/// Returns the name of a result's column without the prefix of a conversion.
pub(super) fn own_name(alias: &str) -> &str {
    alias.strip_prefix(TIME_PREFIX).or_else(|| alias.strip_prefix(FLOAT_PREFIX)).unwrap_or(alias)
}

/// Avoids a slip in sqlx-mysql 0.9.1: for each binary date or time, it formats an error message and
/// discards it, which takes about 7,000 instructions. Delete this function once the oldest supported
/// sqlx has `ok_or_else` in its `BinaryRow::decode_with`.
fn time_as_text(column: &Column, clock: Option<&Clock>) -> Option<Conversion> {
    // A text doesn't show whether it is from a `timestamp`, whose zone can differ.
    let has_one_zone = clock.is_none_or(|clock| clock.zone_of(true) == clock.zone_of(false));
    match (column.field.kind, &column.ty) {
        (FieldKind::Date, Type::Date) | (FieldKind::Time, Type::Time(_)) => {}
        (FieldKind::DateTime, Type::DateTime { .. }) if has_one_zone => {}
        _ => return None,
    }
    // This costs the server less than a conversion to the session's charset.
    let template = "CONVERT(? USING ascii)";
    Some(Conversion { template, alias: format!("{TIME_PREFIX}{}", column.name) })
}

/// Widens a `float`, of which the result of an unprepared statement would have only six digits.
fn float_as_double(column: &Column) -> Option<Conversion> {
    let Type::Float { is_single: true } = column.ty else { return None };
    // Unlike arithmetic, this keeps the value if a view really has a text in the column.
    let template = "IF(TRUE, ?, 0e0)";
    Some(Conversion { template, alias: format!("{FLOAT_PREFIX}{}", column.name) })
}
