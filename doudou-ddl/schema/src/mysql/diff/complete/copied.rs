//! Accepts the names that pt-online-schema-change leaves.
//!
//! A table's copy can't have the same constraint names, so the tool puts `_` before each, and
//! removes two again on its third run.

use std::borrow::Cow;

use super::Entry;
use super::names::is_unnamed;
use crate::declared::names::{LONGEST, with_suffix};
use crate::mysql::model::{ForeignKey, Index, Server, Table, same_name};
use crate::mysql::normalise::canonical;

/// Removes the underscores that the tool puts before a name.
fn bare(name: &str) -> &str {
    name.trim_start_matches('_')
}

/// Whether the tool can make the name `existing` from another one.
fn is_copy(existing: &str, name: &str) -> bool {
    // A name near the limit may have lost its end to make room for the underscores.
    let is_cut = existing.chars().count() >= LONGEST - 2 && bare(name).starts_with(bare(existing));
    !same_name(existing, name) && (is_cut || same_name(bare(existing), bare(name)))
}

/// Whether `existing` in the table `old` is a copy of `name`, or of `name` with the table's suffix.
fn was_called(existing: &str, name: &str, old: &Table) -> bool {
    is_copy(existing, name)
        || (existing.starts_with('_') && is_copy(existing, &with_suffix(name, &old.name_suffix())))
}

/// Gives the declared foreign keys and checks the names of their copies.
pub(super) fn adopt_names(Entry { table, old }: &mut Entry<'_, '_>) {
    let Some(old) = *old else { return };
    adopt_key_names(table, old);
    adopt_check_names(table, old);
}

fn adopt_key_names(table: &mut Cow<'_, Table>, old: &Table) {
    for copy in &old.foreign_keys {
        if table.foreign_key(&copy.name).is_some() {
            continue;
        }
        // A generated name has several forms, so an unnamed key is recognised by its columns.
        let is_generated = is_copy_of_generated_name(copy, old);
        let original = table.foreign_keys.iter().position(|key| {
            let is_unnamed_twin =
                is_generated && is_unnamed(key, &table.name) && key.has_same_columns(copy);
            old.foreign_key(&key.name).is_none()
                && (was_called(&copy.name, &key.name, old) || is_unnamed_twin)
        });
        if let Some(at) = original {
            table.to_mut().foreign_keys[at].name.clone_from(&copy.name);
        }
    }
}

/// Whether the tool has made a key's name from one that doudou or the server generated.
fn is_copy_of_generated_name(key: &ForeignKey, owner: &Table) -> bool {
    if !key.name.starts_with('_') {
        return false;
    }
    let original = ForeignKey { name: bare(&key.name).to_owned(), ..key.clone() };
    original.has_generated_name() || original.number(&owner.name).is_some()
}

fn adopt_check_names(table: &mut Cow<'_, Table>, old: &Table) {
    let existing: Vec<_> = old.checks.iter().filter_map(|check| check.name.as_ref()).collect();
    for &copy in &existing {
        if table.checks.iter().any(|check| check.name.as_ref() == Some(copy)) {
            continue;
        }
        let original = table.checks.iter().position(|check| {
            let Some(name) = &check.name else { return false };
            !existing.contains(&name) && was_called(copy, name, old)
        });
        if let Some(at) = original {
            table.to_mut().checks[at].name = Some(copy.clone());
        }
    }
}

/// Declares the implicit index of each foreign key that has another form of the key's name.
pub(super) fn adopt_indexes(Entry { table, old }: &mut Entry<'_, '_>, server: &Server) {
    for index in old.iter().flat_map(|old| &old.indexes) {
        let serves =
            |key: &&ForeignKey| is_copy(&key.name, &index.name) || is_copy(&index.name, &key.name);
        if let Some(key) = table.foreign_keys.iter().find(serves)
            && table.index(&index.name).or(table.index(&key.name)).is_none()
            && let Some(implicit) = canonical(table, server).index(&key.name)
        {
            table.to_mut().indexes.push(Index { name: index.name.clone(), ..implicit.clone() });
        }
    }
}
