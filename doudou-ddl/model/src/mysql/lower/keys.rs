//! Converts declared indexes and constraints.

use super::fragments::{self, Fragment};
use super::refuse_unsupported;
use crate::declared::{self, Deferral, Finding, IndexKey, IndexKind, Part, Place};
use crate::mysql::model::{Check, ForeignKey, Index, IndexPart};

/// Whether an index is created. A plain index with a method such as `gin` is left out, because it
/// serves operators that MySQL lacks.
pub fn is_held(index: &declared::Index) -> bool {
    index.kind != IndexKind::Plain || index.special_method().is_none()
}

/// Converts the index at a position of [`declared::Table::keys`].
pub(super) fn index(
    at: usize,
    declared: &declared::Index,
    table: Place,
    found: &mut Vec<Finding>,
) -> Index {
    let place = table.of(Part::Index(at));
    let is_unique = matches!(declared.kind, IndexKind::Primary | IndexKind::Unique);
    let is_collated = declared.parts.iter().any(|part| part.collation.is_some());
    let attributes = [
        ("nulls_not_distinct", declared.nulls_not_distinct),
        ("collation", is_unique && is_collated),
    ];
    refuse_unsupported(attributes, place, found);
    refuse_deferral(declared.deferral, place, found);

    let mut parts = Vec::with_capacity(declared.parts.len());
    for (number, part) in declared.parts.iter().enumerate() {
        let place = table.of(Part::KeyPart(at, number)).at("expr");
        let key = match &part.key {
            IndexKey::Expression(sql) => IndexKey::Expression(expression(sql, place, found)),
            column @ IndexKey::Column(_) => column.clone(),
        };
        parts.push(IndexPart { key, prefix: part.prefix, descending: part.descending });
    }
    // MySQL has no partial indexes. A plain index can cover all rows instead. In a unique one, rows
    // outside the condition get a NULL in their key, so they never count as duplicates.
    if is_unique && let Some(condition) = &declared.condition {
        let condition = expression(condition, place.at("where"), found);
        let sql = format!("CASE WHEN {condition} THEN 1 END");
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

/// Parses an expression. An unreadable one is reported, and returned as it was written.
fn expression(sql: &str, place: Place, found: &mut Vec<Finding>) -> String {
    fragments::expression(Fragment { sql, place }, found).unwrap_or_else(|| sql.to_owned())
}

fn refuse_deferral(deferral: Deferral, place: Place, found: &mut Vec<Finding>) {
    let attributes = [
        ("deferrable", deferral == Deferral::Deferrable),
        ("deferred", deferral == Deferral::Deferred),
    ];
    refuse_unsupported(attributes, place, found);
}

pub(super) fn foreign_key(
    declared: &declared::ForeignKey,
    place: Place,
    found: &mut Vec<Finding>,
) -> ForeignKey {
    let attributes = [
        ("on_delete_sets", !declared.on_delete_sets.is_empty()),
        ("match_full", declared.match_full),
        ("not_valid", declared.not_valid),
        ("not_enforced", declared.not_enforced),
    ];
    refuse_unsupported(attributes, place, found);
    refuse_deferral(declared.deferral, place, found);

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
    let attributes = [("not_valid", declared.not_valid), ("no_inherit", declared.no_inherit)];
    refuse_unsupported(attributes, place, found);

    let sql = Fragment { sql: &declared.expression, place: place.at("expr") };
    Some(Check {
        name: declared.name.clone(),
        expression: fragments::expression(sql, found)?,
        enforced: !declared.not_enforced,
        column: declared.column.clone(),
    })
}
