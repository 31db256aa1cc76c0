//! Checks of column definitions, comments and `AUTO_INCREMENT`.

use super::super::problem::Problem;
use super::super::reader::Gaps;
use super::super::table::Draft;
use crate::model::{Column, ColumnType, same_name};

/// Maximum length of a column comment and of a table comment, in characters.
const COLUMN_COMMENT: usize = 1024;
const TABLE_COMMENT: usize = 2048;

pub(super) fn check(draft: &Draft, problems: &mut Vec<Problem>) {
    for (column, places) in draft.table.columns.iter().zip(&draft.columns) {
        let name = &column.name;
        if let Some((message, help)) = bad_type(&column.ty) {
            problems.push(Problem::error(places.ty, message).help(help));
        }
        if let Some(digits) = column.on_update {
            on_update(column, digits, places.on_update, problems);
        }
        if column.generated.is_some() && column.default.is_some() {
            problems.push(
                Problem::error(
                    places.default,
                    format!("`{name}` is generated and can't have a default"),
                )
                .help("keep `generated` or `default`"),
            );
        }
        let length = column.comment.chars().count();
        if length > COLUMN_COMMENT {
            let message = format!("this comment has {length} characters");
            let help = format!(
                "the limit for a column is {COLUMN_COMMENT}: write `#[dd(comment = \"…\")]`, which wins over the doc comment"
            );
            problems.push(Problem::error(places.comment, message).help(help));
        }
    }
    let length = draft.table.options.comment.chars().count();
    if length > TABLE_COMMENT {
        let message = format!("this comment has {length} characters");
        let help = format!(
            "the limit for a table is {TABLE_COMMENT}: write `#[dd(comment = \"…\")]`, which wins over the doc comment"
        );
        problems.push(Problem::error(draft.comment, message).help(help));
    }
    if draft.table.columns.is_empty() && draft.gaps < Gaps::Columns {
        let message = format!("`{}` has no columns, so it can't be a table", draft.ident);
        problems.push(Problem::error(draft.place, message).help("give it a field"));
    }
    auto_increment(draft, problems);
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
        ColumnType::Float { digits: Some((all, behind)), .. } if behind > all => Some((
            format!("the scale {behind} exceeds the precision {all}"),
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
        ColumnType::Enum(members) | ColumnType::Set(members) => twice(members).map(|member| {
            (format!("`{member}` appears twice among the members"), "remove one of them")
        }),
        _ => None,
    }
}

fn twice(members: &[String]) -> Option<&String> {
    let mut seen = std::collections::HashSet::new();
    members.iter().find(|member| !seen.insert(*member))
}

fn on_update(
    column: &Column,
    declared: u8,
    place: super::super::problem::SourceSpan,
    problems: &mut Vec<Problem>,
) {
    match column.ty {
        ColumnType::DateTime(digits) | ColumnType::Timestamp(digits) if digits != declared => {
            problems.push(clock(place, digits));
        }
        ColumnType::DateTime(_) | ColumnType::Timestamp(_) => {}
        ref other if super::super::field::is_refused(other) => {}
        _ => problems.push(
            Problem::error(
                place,
                format!("`{}` can't be set to the current timestamp", column.name),
            )
            .help("only `datetime` and `timestamp` support this"),
        ),
    }
}

/// Warns that `CURRENT_TIMESTAMP` and its column differ in precision. MySQL rejects this; MariaDB
/// accepts it.
pub(super) fn clock(place: super::super::problem::SourceSpan, digits: u8) -> Problem {
    let written = if digits == 0 { String::new() } else { format!("({digits})") };
    Problem::warning(place, "`CURRENT_TIMESTAMP` and the column differ in precision")
        .help(format!("MySQL refuses this: write `CURRENT_TIMESTAMP{written}`"))
}

fn auto_increment(draft: &Draft, problems: &mut Vec<Problem>) {
    let table = &draft.table;
    let mut first = None;
    for (column, places) in table.columns.iter().zip(&draft.columns) {
        if !column.auto_increment {
            continue;
        }
        let name = &column.name;
        let before = problems.len();
        match first {
            Some(first) => problems.push(
                Problem::error(places.auto, "a table can have only one `auto` column")
                    .also(first, "the first"),
            ),
            None => first = Some(places.auto),
        }
        if !matches!(column.ty, ColumnType::Integer { .. })
            && !super::super::field::is_refused(&column.ty)
        {
            problems.push(
                Problem::error(
                    places.auto,
                    format!("`{name}` is not an integer and can't be `auto`"),
                )
                .also(places.ty, "its type")
                .help("write an integer such as `u64`, or remove `auto`"),
            );
        }
        if column.default.is_some() {
            problems.push(
                Problem::error(
                    places.default,
                    format!("`{name}` is `auto` and can't have a default"),
                )
                .help("keep `auto` or `default`"),
            );
        }
        if column.generated.is_some() {
            let message = format!("`{name}` is `auto` and can't be generated");
            problems.push(Problem::error(places.auto, message).help("keep `auto` or `generated`"));
        }
        let is_misplaced = problems.len() > before;
        // Engines other than InnoDB also allow `AUTO_INCREMENT` on a later column of an index.
        let innodb =
            table.options.engine.as_deref().is_none_or(|it| it.eq_ignore_ascii_case("innodb"));
        let is_key = table.primary_key.iter().chain(&table.indexes).any(|index| {
            let mut columns = index.columns().take(if innodb { 1 } else { usize::MAX });
            columns.any(|column| same_name(column, name))
        });
        if !is_key && draft.gaps == Gaps::None && !is_misplaced {
            problems.push(
                Problem::error(places.auto, format!("`{name}` is `auto` but not a key"))
                    .help("write `pk` beside it, or put it first in an index"),
            );
        }
    }
}
