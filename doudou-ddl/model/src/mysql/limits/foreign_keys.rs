//! Checks of foreign keys and their referenced columns.

use std::collections::{HashMap, HashSet};

use super::Draft;
use crate::declared::{Finding, Part, Place};
use crate::mysql::lower::is_refused;
use crate::mysql::model::{Action, ColumnType, ForeignKey, same_name};

pub(super) fn check(drafts: &[Draft<'_>], found: &mut Vec<Finding>) {
    // A name that two structs declare maps to `None`: the referenced struct is unknown.
    let mut tables: HashMap<&str, Option<&Draft<'_>>> = HashMap::new();
    for draft in drafts {
        tables.entry(&draft.table.name).and_modify(|known| *known = None).or_insert(Some(draft));
    }
    // A mistake in a referenced column is reported once, not for each key that refers to it.
    let mut checked_types = HashSet::new();
    let mut checked_keys = HashSet::new();
    for draft in drafts {
        for (key, place) in draft.foreign_keys() {
            set_null(draft, key, place, found);
            // Tables outside the domain can only be checked by the server.
            let other = tables.get(&*key.table).copied().flatten();
            if let (Some(other), None) = (other, &key.database) {
                let types = key.columns.iter().filter_map(|name| draft.table.column(name));
                let types: Vec<_> = types.map(|column| column.ty.to_string()).collect();
                let before = found.len();
                if checked_types.insert((&key.table, &key.references, types)) {
                    compatible(draft, other, key, found);
                }
                let is_sound = found.len() == before;
                if checked_keys.insert((&key.table, &key.references)) && is_sound {
                    is_key(other, key, place, found);
                }
            }
        }
    }
}

fn set_null(draft: &Draft<'_>, key: &ForeignKey, place: Place, found: &mut Vec<Finding>) {
    for (action, attribute) in [(key.on_delete, "on_delete"), (key.on_update, "on_update")] {
        let (Some(Action::SetNull), place) = (action, place.at(attribute)) else { continue };
        for name in &key.columns {
            if draft.table.column(name).is_some_and(|column| !column.nullable) {
                found.push(
                    Finding::error(
                        place,
                        format!("`{name}` is not nullable, so `set null` is impossible"),
                    )
                    .help("make the field an `Option`, or write another action"),
                );
            }
        }
    }
}

fn compatible(draft: &Draft<'_>, other: &Draft<'_>, key: &ForeignKey, found: &mut Vec<Finding>) {
    for (own, theirs) in key.columns.iter().zip(&key.references) {
        let find = |draft: &Draft<'_>, name: &str| {
            let at = draft.table.columns.iter().position(|column| same_name(&column.name, name))?;
            Some((
                draft.table.columns.get(at)?.ty.clone(),
                draft.place.of(Part::Column(at)).at("type"),
            ))
        };
        let Some(((own_type, own_place), (their_type, their_place))) =
            find(draft, own).zip(find(other, theirs))
        else {
            continue;
        };
        if !is_compatible(&own_type, &their_type) {
            let message = format!(
                "`{own}` is `{own_type}`, but `{theirs}` of `{}` is `{their_type}`",
                key.table
            );
            found.push(
                Finding::error(own_place, message)
                    .also(their_place, "the referenced column")
                    .help("give both columns the same type"),
            );
        }
    }
}

/// Whether InnoDB allows a foreign key between the types. Integers must agree in size and sign;
/// string lengths may differ.
pub fn is_compatible(one: &ColumnType, other: &ColumnType) -> bool {
    let integer = |ty: &ColumnType| match ty {
        ColumnType::Integer { kind, unsigned, zerofill, .. } => {
            Some((*kind, *unsigned || *zerofill))
        }
        _ => None,
    };
    let text = |ty: &ColumnType| matches!(ty, ColumnType::Char(_) | ColumnType::Varchar(_));
    let bytes = |ty: &ColumnType| matches!(ty, ColumnType::Binary(_) | ColumnType::Varbinary(_));
    if is_refused(one) || is_refused(other) {
        return true;
    }
    match (one, other) {
        (ColumnType::Integer { .. }, ColumnType::Integer { .. }) => integer(one) == integer(other),
        (ColumnType::Float { double: one, .. }, ColumnType::Float { double: other, .. }) => {
            one == other
        }
        _ => {
            (text(one) && text(other))
                || (bytes(one) && bytes(other))
                || std::mem::discriminant(one) == std::mem::discriminant(other)
        }
    }
}

/// Checks that the referenced columns are the leftmost columns of an index, in the same order.
fn is_key(other: &Draft<'_>, key: &ForeignKey, place: Place, found: &mut Vec<Finding>) {
    let table = &other.table;
    let is_indexed = table.primary_key.iter().chain(&table.indexes).any(|index| {
        let columns: Vec<&str> = index.columns().take(key.references.len()).collect();
        columns.len() == key.references.len()
            && columns.iter().zip(&key.references).all(|(one, other)| same_name(one, other))
    });
    // An `auto` column without a key has an error of its own.
    let is_auto = |name: &String| table.column(name).is_some_and(|column| column.auto_increment);
    if !is_indexed && !key.references.iter().all(is_auto) {
        let columns = key.references.join("`, `");
        found.push(
            Finding::error(
                place.at("references"),
                format!("`{columns}` of `{}` is not a key", key.table),
            )
            .help("write `pk` or `unique` there: a foreign key refers to a key")
            .missing_key_of(other.place),
        );
    }
}
