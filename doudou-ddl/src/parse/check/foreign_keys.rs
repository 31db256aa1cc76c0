//! Checks of foreign keys and their referenced columns.

use std::collections::{HashMap, HashSet};

use super::super::problem::Problem;
use super::super::reader::Gaps;
use super::super::table::{Draft, ForeignKeySpans};
use crate::model::{Action, ForeignKey, Table, same_name};
use doudou_schema::mysql::limits::is_compatible;

pub(super) fn check(drafts: &[Draft], problems: &mut Vec<Problem>) {
    // A name that two structs declare maps to `None`: the referenced struct is unknown.
    let mut tables: HashMap<&str, Option<&Draft>> = HashMap::new();
    for draft in drafts {
        tables.entry(&draft.table.name).and_modify(|it| *it = None).or_insert(Some(draft));
    }
    // A mistake in a referenced column is reported once, not for each key that refers to it.
    let (mut checked_types, mut checked_keys) = (HashSet::new(), HashSet::new());
    for draft in drafts {
        for (key, places) in draft.table.foreign_keys.iter().zip(&draft.foreign_keys) {
            set_null(draft, key, places, problems);
            // Tables outside the domain can only be checked by the server.
            let other = tables.get(&*key.table).copied().flatten();
            if let (Some(other), None) = (other, &key.database) {
                let types = key.columns.iter().filter_map(|name| draft.table.column(name));
                let types: Vec<_> = types.map(|column| column.ty.to_string()).collect();
                let before = problems.len();
                if checked_types.insert((&key.table, &key.references, types)) {
                    compatible(draft, other, key, problems);
                }
                let is_sound = problems.len() == before && other.gaps == Gaps::None;
                if checked_keys.insert((&key.table, &key.references)) && is_sound {
                    is_key(&other.table, key, places, problems);
                }
            }
        }
    }
}

fn set_null(
    draft: &Draft,
    key: &ForeignKey,
    places: &ForeignKeySpans,
    problems: &mut Vec<Problem>,
) {
    for (action, place) in [(key.on_delete, places.on_delete), (key.on_update, places.on_update)] {
        let (Some(Action::SetNull), Some(place)) = (action, place) else { continue };
        for name in &key.columns {
            if draft.table.column(name).is_some_and(|column| !column.nullable) {
                problems.push(
                    Problem::error(
                        place,
                        format!("`{name}` is not nullable, so `set null` is impossible"),
                    )
                    .help("make the field an `Option`, or write another action"),
                );
            }
        }
    }
}

fn compatible(draft: &Draft, other: &Draft, key: &ForeignKey, problems: &mut Vec<Problem>) {
    for (own, theirs) in key.columns.iter().zip(&key.references) {
        let find = |draft: &Draft, name: &str| {
            let at = draft.table.columns.iter().position(|column| same_name(&column.name, name))?;
            Some((draft.table.columns.get(at)?.ty.clone(), draft.columns.get(at)?.ty))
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
            problems.push(
                Problem::error(own_place, message)
                    .also(their_place, "the referenced column")
                    .help("give both columns the same type"),
            );
        }
    }
}

/// Checks that the referenced columns are the leftmost columns of an index, in the same order.
fn is_key(table: &Table, key: &ForeignKey, places: &ForeignKeySpans, problems: &mut Vec<Problem>) {
    let found = table.primary_key.iter().chain(&table.indexes).any(|index| {
        let columns: Vec<&str> = index.columns().take(key.references.len()).collect();
        columns.len() == key.references.len()
            && columns.iter().zip(&key.references).all(|(one, other)| same_name(one, other))
    });
    // An `auto` column without a key has an error of its own.
    let is_auto = |name: &String| table.column(name).is_some_and(|column| column.auto_increment);
    if !found && !key.references.iter().all(is_auto) {
        let columns = key.references.join("`, `");
        problems.push(
            Problem::error(places.target, format!("`{columns}` of `{}` is not a key", key.table))
                .help("write `pk` or `unique` there: a foreign key refers to a key"),
        );
    }
}
