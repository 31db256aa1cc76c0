//! Checks that the columns of an index can be indexed.

use super::super::field::is_refused;
use super::super::problem::{Problem, SourceSpan};
use super::super::table::{Draft, IndexSpans};
use super::sizes::{character_bytes, key_bytes};
use crate::model::{Column, ColumnType, Index, IndexKey, IndexKind, IndexPart, same_name};

/// Maximum key length of InnoDB with the `DYNAMIC` row format, in bytes.
const MOST_BYTES: u64 = 3072;

pub(super) fn check(draft: &Draft, problems: &mut Vec<Problem>) {
    let primary = draft.table.primary_key.iter().zip(&draft.primary_key);
    for (index, places) in primary.chain(draft.table.indexes.iter().zip(&draft.indexes)) {
        check_index(draft, index, places, problems);
    }
}

fn check_index(draft: &Draft, index: &Index, places: &IndexSpans, problems: &mut Vec<Problem>) {
    let before = problems.len();
    let mut bytes = 0;
    for (at, (part, place)) in index.parts.iter().zip(&places.parts).enumerate() {
        let IndexKey::Column(name) = &part.key else { continue };
        let Some(column) = draft.table.column(name) else { continue };
        let is_earlier = |part: &IndexPart| match &part.key {
            IndexKey::Column(earlier) => same_name(earlier, name),
            IndexKey::Expression(_) => false,
        };
        if index.parts.iter().take(at).any(is_earlier) {
            let message = format!("`{name}` appears twice in this index");
            problems.push(Problem::error(*place, message).help("remove one of them"));
        }
        if is_refused(&column.ty) {
            return;
        }
        if index.kind == IndexKind::Primary && column.nullable {
            problems.push(
                Problem::error(
                    *place,
                    format!("`{name}` is nullable and can't be in a primary key"),
                )
                .help("write the type without `Option`"),
            );
        }
        match index.kind {
            IndexKind::Fulltext => fulltext(column, *place, problems),
            IndexKind::Spatial => spatial(column, *place, problems),
            _ if part.prefix.is_none() && hashes(index) => {}
            _ => {
                part_length(draft, column, part, *place, problems);
                bytes += key_bytes(draft, column, part.prefix);
            }
        }
    }
    if let Some(parser) = &index.parser
        && index.kind != IndexKind::Fulltext
    {
        let message = format!("the parser `{parser}` needs a full-text index");
        problems.push(Problem::error(places.whole, message).help("write `fulltext(…)`"));
    }
    if bytes > MOST_BYTES && problems.len() == before {
        problems.push(
            Problem::error(places.whole, format!("this index has {bytes} bytes"))
                .help(format!("InnoDB allows {MOST_BYTES} bytes, and a utf8mb4 character counts as 4: index a prefix, or use another charset")),
        );
    }
}

/// Whether this is a hash index, for which MariaDB has no key length limit.
fn hashes(index: &Index) -> bool {
    let method = index.method.as_deref();
    index.kind == IndexKind::Unique && method.is_some_and(|name| name.eq_ignore_ascii_case("hash"))
}

/// Checks the prefix length of a key part.
fn part_length(
    draft: &Draft,
    column: &Column,
    part: &IndexPart,
    place: SourceSpan,
    problems: &mut Vec<Problem>,
) {
    let name = &column.name;
    let whole = match &column.ty {
        ColumnType::Char(length)
        | ColumnType::Varchar(length)
        | ColumnType::Binary(length)
        | ColumnType::Varbinary(length) => u64::from(*length),
        ColumnType::Text(size) => size.max_bytes() / character_bytes(draft, column),
        ColumnType::Blob(size) => size.max_bytes(),
        ColumnType::Json => u64::from(u32::MAX),
        // Servers disagree on the length of these types.
        ColumnType::Geometry(_) | ColumnType::Other(_) => return,
        _ => 0,
    };
    let long = matches!(column.ty, ColumnType::Text(_) | ColumnType::Blob(_) | ColumnType::Json);
    match part.prefix {
        None if long => problems.push(
            Problem::error(place, format!("`{name}` is too long to be indexed whole")).help(
                format!("index a prefix: `prefix = 100` on the field, `{name}(100)` on the struct"),
            ),
        ),
        Some(_) if whole == 0 => problems.push(
            Problem::error(place, format!("`{name}` can't have an index prefix"))
                .help("only text and binary columns support a prefix: remove it"),
        ),
        Some(0) => problems.push(Problem::error(place, "an index prefix must be at least 1")),
        Some(prefix) if u64::from(prefix) > whole => problems.push(
            Problem::error(place, format!("this prefix is longer than `{name}`"))
                .help(format!("`{name}` has length {whole}: remove the prefix")),
        ),
        _ => {}
    }
}

fn fulltext(column: &Column, place: SourceSpan, problems: &mut Vec<Problem>) {
    if !matches!(column.ty, ColumnType::Char(_) | ColumnType::Varchar(_) | ColumnType::Text(_)) {
        let message = format!("`{}` is not a text column", column.name);
        problems.push(
            Problem::error(place, message)
                .help("a full-text index takes `char`, `varchar` and `text`"),
        );
    }
}

fn spatial(column: &Column, place: SourceSpan, problems: &mut Vec<Problem>) {
    let name = &column.name;
    if !matches!(column.ty, ColumnType::Geometry(_)) {
        problems.push(
            Problem::error(place, format!("`{name}` is not a geometry column"))
                .help("a spatial index takes geometry types such as `point`"),
        );
    } else if column.nullable {
        problems.push(
            Problem::error(place, format!("`{name}` is nullable and can't be in a spatial index"))
                .help("write the type without `Option`"),
        );
    }
}
