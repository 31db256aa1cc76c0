//! Conversions to dates and times, and the effect of time zones.

use super::strings::{differ, is_not_like, utf8};
use super::{Conversion, Family, SourceColumn, rounded};
use crate::mysql::model::{ColumnType, Server};

const DAY: &str = "[0-9]{4}[-/][0-9]{1,2}[-/][0-9]{1,2}";
const CLOCK: &str = "[0-9]{1,2}:[0-5][0-9](:[0-5][0-9]([.][0-9]{1,6})?)?";
/// A day without separators, and optionally its time.
const DIGITS: &str = "[1-9][0-9]{7}([0-9]{6})?";

/// Returns the conversion to a date or a time, or `None` if it can't be predicted.
pub(super) fn convert(source: &SourceColumn<'_>, ty: &ColumnType) -> Option<Conversion> {
    let is_clock = matches!(ty, ColumnType::Time(_));
    let is_integer = matches!(source.column.ty, ColumnType::Integer { .. });
    let is_parsed = source.family == Family::Text || (is_integer && !is_clock);
    let conversion =
        if is_parsed { from_text(source.name, ty) } else { from_temporal(source, ty)? };
    if is_clock {
        return Some(conversion);
    }

    let mut invalid = is_invalid_date(&conversion.value, ty, source.server);
    if !is_parsed {
        // A stored zero date stays what it is.
        invalid = format!("{} + 0 <> 0 AND ({invalid})", source.name);
    }
    Some(conversion.invalid_if(invalid))
}

/// Parses a text, or the digits of an integer. A value changes if it is rounded, or if the server
/// writes it differently.
fn from_text(name: &str, ty: &ColumnType) -> Conversion {
    let (finest, pattern) = if matches!(ty, ColumnType::Time(_)) {
        (ColumnType::Time(6), format!("-?[1-7]?{CLOCK}"))
    } else {
        (ColumnType::DateTime(6), format!("{DAY}([ T]{CLOCK})?|{DIGITS}"))
    };
    let exact = rounded(&utf8(name), &finest);
    let value = rounded(&exact, ty);
    // The parts that the text omits, such as the fraction of a second, aren't compared.
    let written = format!("LEFT({}, CHAR_LENGTH({name}))", utf8(&exact));

    Conversion::new(&value)
        .changes_if(format!("{value} <> {exact}"))
        .changes_if(differ(&written, name))
        .invalid_if(is_not_like(name, &pattern))
}

/// Converts one type of date or time to another. Returns `None` for any other source.
fn from_temporal(source: &SourceColumn<'_>, ty: &ColumnType) -> Option<Conversion> {
    let name = source.name;
    let value = match (source.family, ty) {
        // MySQL rounds to seconds first, which can give the next day.
        (Family::Date, ColumnType::Date) => rounded(&rounded(name, &ColumnType::DateTime(0)), ty),
        _ => rounded(name, ty),
    };
    let is_rounded = format!("{value} <> {name}");
    let conversion = Conversion::new(value);

    Some(match (source.family, ty) {
        (Family::Date, ColumnType::Time(_)) if source.column.ty != ColumnType::Date => {
            conversion.changes_if("TRUE").named("rows that lose their date")
        }
        (Family::Date, ColumnType::Date) => {
            conversion.changes_if(is_rounded).named("rows with a time of day")
        }
        (Family::Date, ColumnType::DateTime(digits) | ColumnType::Timestamp(digits))
        | (Family::Time, ColumnType::Time(digits)) => {
            let what = format!("rows with more than {digits} fractional digits");
            conversion.changes_if(is_rounded).named(what)
        }
        // A time would get today's date.
        _ => return None,
    })
}

/// Returns the condition under which `value` is no real day, or is outside the range of `ty`.
fn is_invalid_date(value: &str, ty: &ColumnType, server: &Server) -> String {
    let mut invalid = format!("{value} IS NULL OR MONTH({value}) = 0 OR DAY({value}) = 0");
    if matches!(ty, ColumnType::Timestamp(_)) {
        // A `TIMESTAMP` begins in 1970. It ends in 2038, except on MariaDB 11.5 and later.
        invalid += &format!(" OR COALESCE(UNIX_TIMESTAMP({value}), 0) < 1");
        if !server.mariadb(11, 5, 0) {
            invalid += &format!(" OR {value} >= '2038-01-19 03:14:08'");
        }
    }
    invalid
}

/// Returns a `TIMESTAMP` in the first of `zones` as a session in the second reads it.
pub(super) fn local(value: &str, zones: &str) -> String {
    format!("COALESCE(CONVERT_TZ({value}, {zones}), {value})")
}

/// Adds the rows that sessions in the second of `zones` read at another time afterwards. The
/// conversion runs in the first, as the ORM does, and only a `TIMESTAMP` follows the reader's zone.
pub(super) fn in_zone(
    conversion: Conversion,
    source: &SourceColumn<'_>,
    ty: &ColumnType,
    zones: &str,
) -> Conversion {
    let instant = match (&source.column.ty, ty) {
        (ColumnType::Timestamp(_), ColumnType::Timestamp(_)) => return conversion,
        (ColumnType::Timestamp(_), _) => source.name,
        (_, ColumnType::Timestamp(_)) => &conversion.value,
        _ => return conversion,
    };
    let moves = format!("{} <> {instant}", local(instant, zones));
    conversion.changes_if(moves).named(crate::plan::wording::CHANGED_IN_ZONE)
}
