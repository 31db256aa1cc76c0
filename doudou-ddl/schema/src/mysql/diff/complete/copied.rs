//! Accepts the names that pt-online-schema-change leaves.
//!
//! A table's copy can't have the same constraint names, so the tool puts `_` before each, and
//! removes two again on its third run.

use super::Entry;
use super::names::is_unnamed;
use crate::declared::names::{LONGEST, with_suffix};
use crate::mysql::model::{ForeignKey, Index, Server, same_name};
use crate::mysql::normalise::canonical;

fn bare(name: &str) -> &str {
    name.trim_start_matches('_')
}

/// Whether the tool can make the name `existing` from another one.
fn is_copy(existing: &str, name: &str) -> bool {
    let is_cut = existing.chars().count() >= LONGEST - 2 && bare(name).starts_with(bare(existing));
    !same_name(existing, name) && (is_cut || same_name(bare(existing), bare(name)))
}

/// Gives the declared foreign keys and checks the names of their copies.
pub(super) fn adopt_names(Entry { table, old }: &mut Entry<'_, '_>) {
    let Some(old) = *old else { return };
    let was_called = |existing: &str, name: &str| {
        is_copy(existing, name)
            || existing.starts_with('_')
                && is_copy(existing, &with_suffix(name, &old.name_suffix()))
    };
    for copy in &old.foreign_keys {
        let is_generated = copy.name.starts_with('_') && {
            let original = ForeignKey { name: bare(&copy.name).to_owned(), ..copy.clone() };
            original.has_generated_name() || original.number(&old.name).is_some()
        };
        let is_original = |key: &ForeignKey| {
            old.foreign_key(&key.name).is_none()
                && (was_called(&copy.name, &key.name)
                    || is_generated && is_unnamed(key, &table.name) && key.has_same_columns(copy))
        };
        if table.foreign_key(&copy.name).is_none()
            && let Some(at) = table.foreign_keys.iter().position(is_original)
        {
            table.to_mut().foreign_keys[at].name.clone_from(&copy.name);
        }
    }
    let existing: Vec<_> = old.checks.iter().filter_map(|check| check.name.as_ref()).collect();
    for &copy in &existing {
        let mut names = table.checks.iter().map(|check| check.name.as_ref());
        let is_original = |name: &String| !existing.contains(&name) && was_called(copy, name);
        if names.clone().all(|name| name != Some(copy))
            && let Some(at) = names.position(|name| name.is_some_and(is_original))
        {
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
