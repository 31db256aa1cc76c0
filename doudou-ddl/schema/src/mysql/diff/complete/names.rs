//! Chooses names for unnamed constraints. MySQL needs them to be unique in the database.

use std::collections::{HashMap, HashSet};

use super::Entry;
use crate::declared::names::{fits, hash, with_suffix};
use crate::mysql::model::{ForeignKey, Schema, Server, same_name};

/// Names each unnamed foreign key. An existing key keeps its generated name. A new one gets the
/// default name if that fits and no other key wants it, or else a name that includes its table.
pub(super) fn of_foreign_keys(entries: &mut [Entry<'_, '_>], actual: &Schema) {
    let is_unnamed = |key: &ForeignKey, owner: &str| {
        key.name == key.default_name() || key.name == key.qualified_name(owner)
    };
    let mut stated = HashSet::new();
    let mut unnamed = Vec::new();
    for (at, Entry { table, .. }) in entries.iter().enumerate() {
        for (position, key) in table.foreign_keys.iter().enumerate() {
            if is_unnamed(key, &table.name) {
                unnamed.push((at, position));
            } else {
                stated.insert(key.name.to_lowercase());
            }
        }
    }

    let mut claims: HashMap<String, usize> = HashMap::new();
    let mut new = Vec::new();
    for (at, position) in unnamed {
        let Entry { table, old } = &mut entries[at];
        let key = &table.foreign_keys[position];
        let keys = old.iter().flat_map(|old| &old.foreign_keys);
        let mut keys = keys.filter(|old| !stated.contains(&old.name.to_lowercase()));
        if keys.clone().any(|old| same_name(&old.name, &key.name)) {
            continue;
        }
        let is_former = |old: &&ForeignKey| {
            old.has_same_columns(key)
                && old.has_generated_name()
                // A key that is declared with the longer name doesn't take the default one.
                && !same_name(&old.name, &key.default_name())
        };
        match keys.find(is_former) {
            Some(old) => table.to_mut().foreign_keys[position].name.clone_from(&old.name),
            None => {
                *claims.entry(key.name.to_lowercase()).or_default() += 1;
                new.push((at, position));
            }
        }
    }

    let existing = actual.tables.iter().flat_map(|table| &table.foreign_keys);
    let mut taken = stated;
    taken.extend(existing.map(|key| key.name.to_lowercase()));
    new.retain(|&(at, position)| {
        let name = &entries[at].table.foreign_keys[position].name;
        let lower = name.to_lowercase();
        !(fits(name) && claims[&lower] == 1 && taken.insert(lower))
    });
    for (at, position) in new {
        let table = entries[at].table.to_mut();
        let key = &mut table.foreign_keys[position];
        key.name = key.qualified_name(&table.name);
        if !(fits(&key.name) && taken.insert(key.name.to_lowercase())) {
            key.name = key.hashed_name(&key.name, &format!("{} {}", table.name, key.table));
        }
    }
}

/// Names the unnamed checks for which MySQL's own name, `<table>_chk_<n>`, would be too long.
pub(super) fn of_checks(entries: &mut [Entry<'_, '_>], server: &Server) {
    for Entry { table, .. } in entries.iter_mut().filter(|_| !server.is_mariadb()) {
        let count = table.checks.iter().filter(|check| check.name.is_none()).count();
        if count == 0 || fits(&format!("{}_chk_{count}", table.name)) {
            continue;
        }
        let table = table.to_mut();
        for check in table.checks.iter_mut().filter(|check| check.name.is_none()) {
            let number = hash([&*table.name, &check.expression]);
            check.name = Some(with_suffix(&table.name, &format!("_chk_{number}")));
        }
    }
}
