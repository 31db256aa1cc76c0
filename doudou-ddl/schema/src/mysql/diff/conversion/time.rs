//! Conversions to dates and times, and the effect of time zones.

use super::strings::{differ, is_not_like, utf8};
use super::{Conversion, Family, SourceColumn, rounded};
use crate::mysql::model::ColumnType;

const DAY: &str = "[0-9]{4}[-/][0-9]{1,2}[-/][0-9]{1,2}";
const CLOCK: &str = "[0-9]{1,2}:[0-5][0-9](:[0-5][0-9]([.][0-9]{1,6})?)?";
/// A day without separators, and optionally its time.
const DIGITS: &str = "[1-9][0-9]{7}([0-9]{6})?";

pub(super) fn convert(source: &SourceColumn<'_>, ty: &ColumnType) -> Option<Conversion> {
    let name = source.name;
    let is_clock = matches!(ty, ColumnType::Time(_));
    let finest = if is_clock { ColumnType::Time(6) } else { ColumnType::DateTime(6) };
    let is_integer = matches!(source.column.ty, ColumnType::Integer { .. });
    let is_parsed = source.family == Family::Text || is_integer && !is_clock;
    let exact = if is_parsed { rounded(&utf8(name), &finest) } else { name.to_owned() };
    let value = match (source.family, ty) {
        // MySQL rounds to seconds first, which can give the next day.
        (Family::Date, ColumnType::Date) => rounded(&rounded(name, &ColumnType::DateTime(0)), ty),
        _ => rounded(&exact, ty),
    };
    let mut conversion = Conversion::new(&value).changes_if(format!("{value} <> {exact}"));
    conversion = match (source.family, ty) {
        _ if is_parsed => {
            let pattern = if is_clock {
                format!("-?[1-7]?{CLOCK}")
            } else {
                format!("{DAY}([ T]{CLOCK})?|{DIGITS}")
            };
            let written = format!("LEFT({}, CHAR_LENGTH({name}))", utf8(&exact));
            conversion.changes_if(differ(&written, name)).invalid_if(is_not_like(name, &pattern))
        }
        (Family::Date, ColumnType::Time(_)) if source.column.ty != ColumnType::Date => {
            Conversion::new(&value).changes_if("TRUE").named("rows that lose their date")
        }
        (Family::Date, ColumnType::Date) => conversion.named("rows with a time of day"),
        (Family::Date, ColumnType::DateTime(digits) | ColumnType::Timestamp(digits))
        | (Family::Time, ColumnType::Time(digits)) => {
            conversion.named(format!("rows with more than {digits} fractional digits"))
        }
        // A time would get today's date.
        _ => return None,
    };
    if is_clock {
        return Some(conversion);
    }
    let mut invalid = format!("{value} IS NULL OR MONTH({value}) = 0 OR DAY({value}) = 0");
    if matches!(ty, ColumnType::Timestamp(_)) {
        invalid += &format!(" OR COALESCE(UNIX_TIMESTAMP({value}), 0) < 1");
        if !source.server.mariadb(11, 5, 0) {
            invalid += &format!(" OR {value} >= '2038-01-19 03:14:08'");
        }
    }
    // The zero date stays what it is.
    Some(conversion.invalid_if(if is_parsed {
        invalid
    } else {
        format!("{name} + 0 <> 0 AND ({invalid})")
    }))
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
