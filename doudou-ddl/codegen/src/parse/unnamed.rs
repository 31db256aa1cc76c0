//! Names the indexes and foreign keys that the structs leave unnamed.
//!
//! No name depends on the order of the source.

use std::collections::HashSet;

use super::draft::Draft;
use doudou_model::declared::names::{fits, foreign_key_name, hashed, qualified, same_name};
use doudou_model::declared::{ForeignKey, Table};

/// Gives each unnamed index the best of its default names that fits and is free.
pub(super) fn name_indexes(table: &mut Table) {
    let (named, unnamed): (Vec<_>, Vec<_>) =
        table.indexes.iter_mut().partition(|index| index.is_named);
    let mut taken: HashSet<_> = named.iter().map(|index| index.name.to_lowercase()).collect();

    let mut unnamed: Vec<_> =
        unnamed.into_iter().map(|index| (index.default_names(), index)).collect();
    // Unique indexes choose first, because their names are constants of the ORM.
    unnamed.sort_by_cached_key(|([.., hashed], index)| {
        (index.kind, index.parts.len(), hashed.clone())
    });

    // Different indexes have different hashed names, so an equal one shows a repeated declaration.
    let mut hashed_names = HashSet::new();
    for ([plain, with_kind, hashed], index) in unnamed {
        // A repeated declaration keeps the plain name, so that it is reported.
        if !hashed_names.insert(hashed.clone()) {
            continue;
        }
        index.name = if reserve(&plain, &mut taken) {
            plain
        } else if reserve(&with_kind, &mut taken) {
            with_kind
        } else {
            hashed
        };
    }
}

/// Adds a name to `taken`, in lower case. Returns `false` if it doesn't fit or is taken already.
fn reserve(name: &str, taken: &mut HashSet<String>) -> bool {
    fits(name) && taken.insert(name.to_lowercase())
}

/// Renames the unnamed foreign keys whose default name a named key has, or another key of their
/// table. All other collisions depend on the database, so the plan resolves them.
pub(super) fn name_foreign_keys(drafts: &mut [Draft]) {
    let keys = drafts.iter().flat_map(|draft| &draft.table.foreign_keys);
    let named: HashSet<_> = keys
        .filter(|foreign_key| foreign_key.is_named)
        .map(|foreign_key| foreign_key.name.to_lowercase())
        .collect();

    for Draft { table, ident, .. } in drafts {
        // Collisions are found among the original names, so that one rename doesn't affect another.
        let original_keys = table.foreign_keys.clone();
        for key in table.foreign_keys.iter_mut().filter(|key| !key.is_named) {
            if named.contains(&key.name.to_lowercase()) {
                let default = foreign_key_name(&key.columns, &key.parent.name, &key.references);
                key.name = qualified(&default, &table.name);
            } else if original_keys.iter().any(|other| loses_name_to(key, other)) {
                // Table names are left out: the build script doesn't know their prefix.
                let columns =
                    key.columns.iter().chain(&key.parent.namespace).chain(&key.references);
                key.name = hashed(&format!("fk_{}", key.columns.join("_")), columns, ident);
            }
        }
    }
}

/// Whether `other` has the same name as `key`, and keeps it. The key whose definition sorts first
/// keeps the name, so that the order of the source doesn't matter.
fn loses_name_to(key: &ForeignKey, other: &ForeignKey) -> bool {
    same_name(&other.name, &key.name)
        && (&other.columns, &other.parent.namespace, &other.references)
            < (&key.columns, &key.parent.namespace, &key.references)
}
