//! Checks that the columns of an index can be indexed.

use super::sizes::{character_bytes, key_bytes};
use super::{Draft, Rules};
use crate::declared::{Finding, Part, Place};
use crate::mysql::lower::is_refused;
use crate::mysql::model::{Column, ColumnType, Index, IndexKey, IndexKind, IndexPart, same_name};

/// Maximum key length of InnoDB with the `DYNAMIC` row format, in bytes.
const MAX_KEY_BYTES: u64 = 3072;

pub(super) fn check(draft: &Draft<'_>, found: &mut Vec<Finding>) {
    for (index, (position, _)) in draft.keys() {
        check_index(draft, index, position, found);
    }
}

fn check_index(draft: &Draft<'_>, index: &Index, position: usize, found: &mut Vec<Finding>) {
    let index_place = draft.place.of(Part::Index(position));
    let findings_before = found.len();
    let mut bytes = 0;
    for (at, part) in index.parts.iter().enumerate() {
        let place = draft.place.of(Part::KeyPart(position, at));
        let IndexKey::Column(name) = &part.key else { continue };
        let Some(column) = draft.table.column(name) else { continue };
        if has_column(&index.parts[..at], name) {
            let message = format!("`{name}` appears twice in this index");
            found.push(Finding::error(place, message).help("remove one of them"));
        }
        // The type has an error of its own, and the index can't be judged without it.
        if is_refused(&column.ty) {
            return;
        }
        match index.kind {
            IndexKind::Fulltext => check_fulltext_column(column, place, found),
            IndexKind::Spatial => check_spatial_column(column, place, found),
            _ if part.prefix.is_none() && is_unique_hash(index) => {}
            _ => {
                check_prefix(draft, column, part, place, found);
                bytes += key_bytes(draft, column, part.prefix);
            }
        }
    }

    if let Some(parser) = &index.parser
        && index.kind != IndexKind::Fulltext
    {
        let message = format!("the parser `{parser}` needs a full-text index");
        found.push(Finding::error(index_place, message).help("write `fulltext(…)`"));
    }

    // Correcting another mistake, such as a wrong prefix, may change the size.
    let has_other_mistake = found.len() > findings_before;
    if bytes > MAX_KEY_BYTES && draft.rules == Rules::All && !has_other_mistake {
        found.push(
            Finding::error(index_place, format!("this index has {bytes} bytes"))
                .help(format!("InnoDB allows {MAX_KEY_BYTES} bytes, and a utf8mb4 character counts as 4: index a prefix, or use another charset")),
        );
    }
}

fn has_column(parts: &[IndexPart], name: &str) -> bool {
    parts.iter().any(|part| match &part.key {
        IndexKey::Column(column) => same_name(column, name),
        IndexKey::Expression(_) => false,
    })
}

/// Whether this is a unique hash index, for which MariaDB has no key length limit.
fn is_unique_hash(index: &Index) -> bool {
    let method = index.method.as_deref();
    index.kind == IndexKind::Unique && method.is_some_and(|name| name.eq_ignore_ascii_case("hash"))
}

/// Checks the prefix length of a key part.
fn check_prefix(
    draft: &Draft<'_>,
    column: &Column,
    part: &IndexPart,
    place: Place,
    found: &mut Vec<Finding>,
) {
    let name = &column.name;
    let max_prefix = match &column.ty {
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
    let needs_prefix =
        matches!(column.ty, ColumnType::Text(_) | ColumnType::Blob(_) | ColumnType::Json);

    match part.prefix {
        None if needs_prefix && draft.rules == Rules::All => found.push(
            Finding::error(place, format!("`{name}` is too long to be indexed whole")).help(
                format!("index a prefix: `prefix = 100` on the field, `{name}(100)` on the struct"),
            ),
        ),
        Some(_) if max_prefix == 0 => found.push(
            Finding::error(place, format!("`{name}` can't have an index prefix"))
                .help("only text and binary columns support a prefix: remove it"),
        ),
        Some(0) => found.push(Finding::error(place, "an index prefix must be at least 1")),
        Some(prefix) if u64::from(prefix) > max_prefix => found.push(
            Finding::error(place, format!("this prefix is longer than `{name}`"))
                .help(format!("`{name}` has length {max_prefix}: remove the prefix")),
        ),
        _ => {}
    }
}

fn check_fulltext_column(column: &Column, place: Place, found: &mut Vec<Finding>) {
    if !matches!(column.ty, ColumnType::Char(_) | ColumnType::Varchar(_) | ColumnType::Text(_)) {
        let message = format!("`{}` is not a text column", column.name);
        found.push(
            Finding::error(place, message)
                .help("a full-text index takes `char`, `varchar` and `text`"),
        );
    }
}

fn check_spatial_column(column: &Column, place: Place, found: &mut Vec<Finding>) {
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
