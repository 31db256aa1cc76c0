//! Converts declared indexes and constraints.

use super::fragments::{self, Fragment};
use super::lacking;
use crate::declared::{self, Deferral, Finding, IndexKey, IndexKind, Part, Place};
use crate::mysql::model::{Check, ForeignKey, Index, IndexPart};

/// Whether an index is created. One of a method such as `gin` serves operators that don't exist here.
pub fn is_held(index: &declared::Index) -> bool {
    index.kind != IndexKind::Plain || index.special_method().is_none()
}

/// Converts the index at a position of [`declared::Table::keys`].
pub(super) fn index(
    (at, declared): (usize, &declared::Index),
    table: Place,
    found: &mut Vec<Finding>,
) -> Index {
    let place = table.of(Part::Index(at));
    let is_unique = matches!(declared.kind, IndexKind::Primary | IndexKind::Unique);
    let is_collated = declared.parts.iter().any(|part| part.collation.is_some());
    let unknown = [
        ("nulls_not_distinct", declared.nulls_not_distinct),
        ("collation", is_unique && is_collated),
    ];
    lacking(unknown.into_iter().chain(deferral(declared.deferral)), place, found);
    let mut expression = |sql: &String, place| {
        fragments::expression(Fragment { sql, place }, found).unwrap_or_else(|| sql.clone())
    };
    let mut parts = Vec::with_capacity(declared.parts.len());
    for (number, part) in declared.parts.iter().enumerate() {
        let place = table.of(Part::KeyPart(at, number)).at("expr");
        let key = match &part.key {
            IndexKey::Expression(sql) => IndexKey::Expression(expression(sql, place)),
            column @ IndexKey::Column(_) => column.clone(),
        };
        parts.push(IndexPart { key, prefix: part.prefix, descending: part.descending });
    }
    // Rows outside the condition get a NULL in their key, so they are no duplicates.
    if let Some(sql) = declared.condition.as_ref().filter(|_| is_unique) {
        let sql = format!("CASE WHEN {} THEN 1 END", expression(sql, place.at("where")));
        parts.push(IndexPart { key: IndexKey::Expression(sql), prefix: None, descending: false });
    }
    let is_primary = declared.kind == IndexKind::Primary;
    Index {
        name: if is_primary { "PRIMARY".to_owned() } else { declared.name.clone() },
        kind: declared.kind,
        parts,
        method: declared.method.as_deref().map(str::to_ascii_uppercase),
        parser: declared.parser.clone(),
        key_block_size: declared.key_block_size,
        comment: declared.comment.clone(),
        invisible: declared.invisible,
    }
}

fn deferral(deferral: Deferral) -> [(&'static str, bool); 2] {
    [("deferrable", deferral == Deferral::Deferrable), ("deferred", deferral == Deferral::Deferred)]
}

pub(super) fn foreign_key(
    declared: &declared::ForeignKey,
    place: Place,
    found: &mut Vec<Finding>,
) -> ForeignKey {
    let unknown = [
        ("on_delete_sets", !declared.on_delete_sets.is_empty()),
        ("match_full", declared.match_full),
        ("not_valid", declared.not_valid),
        ("not_enforced", declared.not_enforced),
    ];
    lacking(unknown.into_iter().chain(deferral(declared.deferral)), place, found);
    ForeignKey {
        name: declared.name.clone(),
        columns: declared.columns.clone(),
        database: declared.parent.namespace.clone(),
        table: declared.parent.name.clone(),
        references: declared.references.clone(),
        on_delete: declared.on_delete,
        on_update: declared.on_update,
    }
}

pub(super) fn check(
    declared: &declared::Check,
    place: Place,
    found: &mut Vec<Finding>,
) -> Option<Check> {
    lacking([("not_valid", declared.not_valid), ("no_inherit", declared.no_inherit)], place, found);
    let sql = Fragment { sql: &declared.expression, place: place.at("expr") };
    Some(Check {
        name: declared.name.clone(),
        expression: fragments::expression(sql, found)?,
        enforced: !declared.not_enforced,
        column: declared.column.clone(),
    })
}
