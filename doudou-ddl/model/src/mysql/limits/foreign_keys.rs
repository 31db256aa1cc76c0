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
            check_set_null(draft, key, place, found);

            // Tables outside the domain can only be checked by the server.
            if key.database.is_some() {
                continue;
            }
            let Some(parent) = tables.get(&*key.table).copied().flatten() else { continue };

            let columns = key.columns.iter().filter_map(|name| draft.table.column(name));
            let types: Vec<_> = columns.map(|column| column.ty.to_string()).collect();
            let findings_before = found.len();
            if checked_types.insert((&key.table, &key.references, types)) {
                check_types(draft, parent, key, found);
            }
            let has_type_error = found.len() > findings_before;

            let is_first_reference = checked_keys.insert((&key.table, &key.references));
            if is_first_reference && !has_type_error {
                check_referenced_key(parent, key, place, found);
            }
        }
    }
}

/// Checks that the columns are nullable if an action sets them to `NULL`.
fn check_set_null(draft: &Draft<'_>, key: &ForeignKey, place: Place, found: &mut Vec<Finding>) {
    for (action, attribute) in [(key.on_delete, "on_delete"), (key.on_update, "on_update")] {
        if action != Some(Action::SetNull) {
            continue;
        }
        let place = place.at(attribute);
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

/// Checks that each column's type is compatible with that of the column that it refers to.
fn check_types(draft: &Draft<'_>, parent: &Draft<'_>, key: &ForeignKey, found: &mut Vec<Finding>) {
    for (own, theirs) in key.columns.iter().zip(&key.references) {
        let Some((own_type, own_place)) = type_and_place(draft, own) else { continue };
        let Some((their_type, their_place)) = type_and_place(parent, theirs) else { continue };
        if !is_compatible(own_type, their_type) {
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

/// Returns the type of the column `name`, and the place that declares that type.
fn type_and_place<'a>(draft: &'a Draft<'_>, name: &str) -> Option<(&'a ColumnType, Place)> {
    let columns = &draft.table.columns;
    let at = columns.iter().position(|column| same_name(&column.name, name))?;
    Some((&columns[at].ty, draft.place.of(Part::Column(at)).at("type")))
}

/// Whether InnoDB allows a foreign key between the types. Integers must agree in size and sign;
/// string lengths may differ.
pub fn is_compatible(one: &ColumnType, other: &ColumnType) -> bool {
    use ColumnType::{Binary, Char, Float, Integer, Varbinary, Varchar};

    // A rejected type has an error of its own.
    if is_refused(one) || is_refused(other) {
        return true;
    }
    match (one, other) {
        (Integer { kind, .. }, Integer { kind: other_kind, .. }) => {
            kind == other_kind && is_unsigned_integer(one) == is_unsigned_integer(other)
        }
        (Float { double, .. }, Float { double: other_double, .. }) => double == other_double,
        (Char(_) | Varchar(_), Char(_) | Varchar(_))
        | (Binary(_) | Varbinary(_), Binary(_) | Varbinary(_)) => true,
        _ => std::mem::discriminant(one) == std::mem::discriminant(other),
    }
}

fn is_unsigned_integer(ty: &ColumnType) -> bool {
    matches!(ty, ColumnType::Integer { unsigned, zerofill, .. } if *unsigned || *zerofill)
}

/// Checks that the referenced columns are the leftmost columns of an index, in the same order.
fn check_referenced_key(
    parent: &Draft<'_>,
    key: &ForeignKey,
    place: Place,
    found: &mut Vec<Finding>,
) {
    let table = &parent.table;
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
            .missing_key_of(parent.place),
        );
    }
}
