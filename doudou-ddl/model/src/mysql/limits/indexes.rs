//! Checks that the columns of an index can be indexed.

use super::sizes::{character_bytes, key_bytes};
use super::{Draft, Rules};
use crate::declared::{Finding, Part, Place};
use crate::mysql::lower::is_refused;
use crate::mysql::model::{Column, ColumnType, Index, IndexKey, IndexKind, IndexPart, same_name};

/// Maximum key length of InnoDB with the `DYNAMIC` row format, in bytes.
const MOST_BYTES: u64 = 3072;

pub(super) fn check(draft: &Draft<'_>, found: &mut Vec<Finding>) {
    for (index, (position, _)) in draft.keys() {
        check_index(draft, index, position, found);
    }
}

fn check_index(draft: &Draft<'_>, index: &Index, position: usize, found: &mut Vec<Finding>) {
    let whole = draft.place.of(Part::Index(position));
    let before = found.len();
    let mut bytes = 0;
    for (at, part) in index.parts.iter().enumerate() {
        let place = draft.place.of(Part::KeyPart(position, at));
        let IndexKey::Column(name) = &part.key else { continue };
        let Some(column) = draft.table.column(name) else { continue };
        let is_earlier = |part: &IndexPart| match &part.key {
            IndexKey::Column(earlier) => same_name(earlier, name),
            IndexKey::Expression(_) => false,
        };
        if index.parts.iter().take(at).any(is_earlier) {
            let message = format!("`{name}` appears twice in this index");
            found.push(Finding::error(place, message).help("remove one of them"));
        }
        if is_refused(&column.ty) {
            return;
        }
        match index.kind {
            IndexKind::Fulltext => fulltext(column, place, found),
            IndexKind::Spatial => spatial(column, place, found),
            _ if part.prefix.is_none() && hashes(index) => {}
            _ => {
                part_length(draft, column, part, place, found);
                bytes += key_bytes(draft, column, part.prefix);
            }
        }
    }
    if let Some(parser) = &index.parser
        && index.kind != IndexKind::Fulltext
    {
        let message = format!("the parser `{parser}` needs a full-text index");
        found.push(Finding::error(whole, message).help("write `fulltext(…)`"));
    }
    if bytes > MOST_BYTES && draft.rules == Rules::All && found.len() == before {
        found.push(
            Finding::error(whole, format!("this index has {bytes} bytes"))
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
    draft: &Draft<'_>,
    column: &Column,
    part: &IndexPart,
    place: Place,
    found: &mut Vec<Finding>,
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
        None if long && draft.rules == Rules::All => found.push(
            Finding::error(place, format!("`{name}` is too long to be indexed whole")).help(
                format!("index a prefix: `prefix = 100` on the field, `{name}(100)` on the struct"),
            ),
        ),
        Some(_) if whole == 0 => found.push(
            Finding::error(place, format!("`{name}` can't have an index prefix"))
                .help("only text and binary columns support a prefix: remove it"),
        ),
        Some(0) => found.push(Finding::error(place, "an index prefix must be at least 1")),
        Some(prefix) if u64::from(prefix) > whole => found.push(
            Finding::error(place, format!("this prefix is longer than `{name}`"))
                .help(format!("`{name}` has length {whole}: remove the prefix")),
        ),
        _ => {}
    }
}

fn fulltext(column: &Column, place: Place, found: &mut Vec<Finding>) {
    if !matches!(column.ty, ColumnType::Char(_) | ColumnType::Varchar(_) | ColumnType::Text(_)) {
        let message = format!("`{}` is not a text column", column.name);
        found.push(
            Finding::error(place, message)
                .help("a full-text index takes `char`, `varchar` and `text`"),
        );
    }
}

fn spatial(column: &Column, place: Place, found: &mut Vec<Finding>) {
    let name = &column.name;
    if !matches!(column.ty, ColumnType::Geometry(_)) {
        found.push(
            Finding::error(place, format!("`{name}` is not a geometry column"))
                .help("a spatial index takes geometry types such as `point`"),
        );
    } else if column.nullable {
        found.push(
            Finding::error(place, format!("`{name}` is nullable and can't be in a spatial index"))
                .help("write the type without `Option`"),
        );
    }
}
