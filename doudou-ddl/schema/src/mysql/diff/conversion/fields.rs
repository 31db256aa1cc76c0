//! Finds the values that a column holds, but that its field can't read.

use super::strings::{is_not_like, utf8};
use super::text::list;
use super::{Family, SourceColumn, family};
use crate::declared::Type;
use crate::declared::reading::{self, UUID};
use crate::mysql::diff::pair::Pair;
use crate::mysql::model::{Column, ColumnType};

/// Whether the field can read the value with which the server replaces `NULL`.
pub(in crate::mysql::diff) fn reads_zero(pair: &Pair<'_>, column: &Column) -> bool {
    use ColumnType::{Date, DateTime, Enum, Geometry, Json, Timestamp};
    !matches!(column.ty, Date | DateTime(_) | Timestamp(_) | Enum(_) | Json | Geometry(_))
        && pair.field(column).is_none_or(reading::reads_zero)
}

/// Returns the condition under which the field of `to` can't read a converted value.
pub(super) fn unreadable(
    pair: &Pair<'_>,
    source: &SourceColumn<'_>,
    to: &Column,
    value: &str,
) -> Option<String> {
    let field = pair.field(to).map(|field| &field.ty);
    let text = utf8(value);
    Some(match (field, family(&to.ty)) {
        (Some(Type::Uuid), Family::Bytes) => match source.column.ty {
            ColumnType::Other(_) => return None,
            _ if source.family == Family::Bytes => format!("LENGTH({}) <> 16", source.name),
            _ => "TRUE".to_owned(),
        },
        // The server would keep the first 16 characters.
        _ if to.ty == ColumnType::Binary(16) && source.family == Family::Text => {
            format!("NOT ({})", is_not_like(source.name, UUID))
        }
        (Some(Type::Uuid), Family::Text) => is_not_like(value, UUID),
        (Some(Type::Address), Family::Text) => format!("NOT (IS_IPV4({text}) OR IS_IPV6({text}))"),
        (Some(Type::Char), Family::Text) => format!("CHAR_LENGTH({value}) > 1"),
        (Some(Type::Enum { labels, .. }), Family::Text) => {
            format!("CAST({text} AS BINARY) NOT IN ({})", list(labels))
        }
        (Some(Type::Json), Family::Text | Family::Bytes) => format!("NOT JSON_VALID({text})"),
        (Some(Type::List(_)), _) => {
            format!("IF(JSON_VALID({text}), JSON_TYPE({text}) <> 'ARRAY', TRUE)")
        }
        (Some(Type::Text), Family::Bytes) => format!("NOT (CAST({text} AS BINARY) <=> {value})"),
        (Some(Type::Time), Family::Time) => {
            format!("TIME_TO_SEC({value}) < 0 OR HOUR({value}) > 23")
        }
        // The field holds 28 digits. Final zeros of the fraction don't count.
        (Some(Type::Decimal), _)
            if matches!(to.ty, ColumnType::Decimal { precision: 29.., .. }) =>
        {
            let short = format!("IF({text} LIKE '%.%', TRIM(TRAILING '0' FROM {text}), {text})");
            format!("LENGTH(REPLACE(REPLACE({short}, '.', ''), '-', '')) > 28")
        }
        (Some(Type::Int { bits, unsigned }), Family::Exact) => {
            let count = 1_i128 << bits;
            let least = if *unsigned { 0 } else { -count / 2 };
            format!("{value} NOT BETWEEN {least} AND {} OR {value} % 1 <> 0", least + count - 1)
        }
        _ => return None,
    })
}
