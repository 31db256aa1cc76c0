//! Checks of column definitions, comments and `AUTO_INCREMENT`.

use super::{Draft, Rules};
use crate::declared::{Finding, Place};
use crate::mysql::lower::is_refused;
use crate::mysql::model::{Column, ColumnType, same_name};

/// Maximum length of a column comment and of a table comment, in characters.
const COLUMN_COMMENT: usize = 1024;
const TABLE_COMMENT: usize = 2048;

pub(super) fn check(draft: &Draft<'_>, found: &mut Vec<Finding>) {
    for (column, place) in draft.columns() {
        if let Some((message, help)) = bad_type(&column.ty) {
            found.push(Finding::error(place.at("type"), message).help(help));
        }
        if let Some(digits) = column.on_update {
            check_on_update(column, digits, place.at("on_update"), found);
        }
        check_comment(draft, &column.comment, "column", COLUMN_COMMENT, place, found);
    }
    check_comment(draft, &draft.table.options.comment, "table", TABLE_COMMENT, draft.place, found);
    check_auto_increment(draft, found);
}

fn check_comment(
    draft: &Draft<'_>,
    text: &str,
    what: &str,
    limit: usize,
    place: Place,
    found: &mut Vec<Finding>,
) {
    let length = text.chars().count();
    if length > limit && draft.rules == Rules::All {
        let message = format!("this comment has {length} characters");
        let help = format!(
            "the limit for a {what} is {limit}: write `#[dd(comment = \"…\")]`, which wins over the doc comment"
        );
        found.push(Finding::error(place.at("comment"), message).help(help));
    }
}

/// Returns the message and the help text for an invalid type.
fn bad_type(ty: &ColumnType) -> Option<(String, &'static str)> {
    match ty {
        ColumnType::Decimal { precision, scale, .. } if scale > precision => Some((
            format!("the scale {scale} exceeds the precision {precision}"),
            "write `decimal(10,2)`: total digits, then digits after the point",
        )),
        ColumnType::Decimal { precision, .. } if *precision > 65 => {
            Some((format!("a decimal can't have {precision} digits"), "the maximum is 65"))
        }
        ColumnType::Decimal { scale, .. } if *scale > 30 => {
            Some((format!("a decimal can't have the scale {scale}"), "the maximum is 30"))
        }
        ColumnType::Float { digits: Some((precision, scale)), .. } if scale > precision => Some((
            format!("the scale {scale} exceeds the precision {precision}"),
            "write `float(10,2)`: total digits, then digits after the point",
        )),
        ColumnType::Time(digits) | ColumnType::DateTime(digits) | ColumnType::Timestamp(digits)
            if *digits > 6 =>
        {
            Some((format!("a time can't have {digits} fractional digits"), "the maximum is 6"))
        }
        ColumnType::Bit(bits) if !(1..=64).contains(bits) => {
            Some((format!("a column can't have {bits} bits"), "the range is 1 to 64"))
        }
        ColumnType::Char(length) | ColumnType::Binary(length) if *length > 255 => {
            Some((format!("{length} is too long for this type"), "write `varchar` or `varbinary`"))
        }
        ColumnType::Enum(members) | ColumnType::Set(members) => {
            let member = first_duplicate(members)?;
            Some((format!("`{member}` appears twice among the members"), "remove one of them"))
        }
        _ => None,
    }
}

fn first_duplicate(members: &[String]) -> Option<&String> {
    let mut seen = std::collections::HashSet::new();
    members.iter().find(|member| !seen.insert(*member))
}

/// Checks that the column's type fits `ON UPDATE CURRENT_TIMESTAMP(precision)`.
fn check_on_update(column: &Column, precision: u8, place: Place, found: &mut Vec<Finding>) {
    match column.ty {
        ColumnType::DateTime(digits) | ColumnType::Timestamp(digits) if digits != precision => {
            found.push(precision_mismatch(place, digits));
        }
        ColumnType::DateTime(_) | ColumnType::Timestamp(_) => {}
        ref other if is_refused(other) => {}
        _ => found.push(
            Finding::error(
                place,
                format!("`{}` can't be set to the current timestamp", column.name),
            )
            .help("only `datetime` and `timestamp` support this"),
        ),
    }
}

/// Warns that `CURRENT_TIMESTAMP` and its column differ in precision. MySQL rejects this; MariaDB
/// accepts it.
pub(super) fn precision_mismatch(place: Place, digits: u8) -> Finding {
    let written = if digits == 0 { String::new() } else { format!("({digits})") };
    Finding::warning(place, "`CURRENT_TIMESTAMP` and the column differ in precision")
        .help(format!("MySQL refuses this: write `CURRENT_TIMESTAMP{written}`"))
}

/// Checks that at most one column is `auto`, and that it is an integer and a key.
fn check_auto_increment(draft: &Draft<'_>, found: &mut Vec<Finding>) {
    let mut first = None;
    for (column, place) in draft.columns() {
        if !column.auto_increment {
            continue;
        }
        let name = &column.name;
        let findings_before = found.len();
        match first {
            Some(first) => found.push(
                Finding::error(place.at("auto"), "a table can have only one `auto` column")
                    .also(first, "the first"),
            ),
            None => first = Some(place.at("auto")),
        }
        if !matches!(column.ty, ColumnType::Integer { .. }) && !is_refused(&column.ty) {
            found.push(Finding::auto_needs_integer(name, place));
        }

        // Don't ask for a key if the column can't be `auto` anyway. `declared::check` reports an
        // `auto` column that has a default or is generated.
        let has_other_mistake =
            found.len() > findings_before || column.default.is_some() || column.generated.is_some();
        if !has_other_mistake && !is_indexed_for_auto(draft, name) {
            found.push(
                Finding::error(place.at("auto"), format!("`{name}` is `auto` but not a key"))
                    .help("write `pk` beside it, or put it first in an index")
                    .missing_key_of(place),
            );
        }
    }
}

/// Whether the column `name` has the index that `AUTO_INCREMENT` needs.
fn is_indexed_for_auto(draft: &Draft<'_>, name: &str) -> bool {
    // Engines other than InnoDB also allow `AUTO_INCREMENT` on a later column of an index.
    let eligible_columns = if draft.is_innodb() { 1 } else { usize::MAX };
    let mut indexes = draft.table.primary_key.iter().chain(&draft.table.indexes);
    indexes
        .any(|index| index.columns().take(eligible_columns).any(|column| same_name(column, name)))
}
