//! Chooses names for constraints. MySQL needs them to be unique in the database.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

use super::Entry;
use crate::declared::names::{LONGEST, fits, hash, with_suffix};
use crate::mysql::model::{ForeignKey, Schema, Server, Table, same_name};

pub(super) fn is_unnamed(key: &ForeignKey, owner: &str) -> bool {
    key.name == key.default_name() || key.name == key.qualified_name(owner)
}

/// Returns the names of a table's foreign keys, and then those of its checks.
fn constraints(table: &Table) -> impl Iterator<Item = &String> {
    let checks = table.checks.iter().filter_map(|check| check.name.as_ref());
    table.foreign_keys.iter().map(|key| &key.name).chain(checks)
}

/// Whether two tables may be one struct under two prefixes: their last words end alike.
fn end_alike(one: &str, other: &str) -> bool {
    const COMPARED: usize = 3;
    let pairs = one.chars().rev().zip(other.chars().rev()).take(COMPARED);
    (pairs.take_while(|(own, others)| *own != '_' && *others != '_'))
        .all(|(own, others)| own.eq_ignore_ascii_case(&others))
}

/// Appends the table's suffix to each stated name that the table has under another prefix. An
/// existing constraint keeps its suffix.
fn separate_installations(entries: &mut [Entry<'_, '_>], actual: &Schema) {
    let own: HashSet<_> = entries.iter().filter_map(|entry| Some(&entry.old?.name)).collect();
    let others = actual.tables.iter().filter(|table| !own.contains(&table.name));
    let holders: HashMap<_, _> = others
        .flat_map(|table| constraints(table).map(|name| (name.to_lowercase(), &table.name)))
        .collect();
    for Entry { table, old } in entries {
        let exists =
            |name: &str| old.is_some_and(|old| constraints(old).any(|own| same_name(own, name)));
        let choose = |name: &String| {
            let former = old.map(|old| with_suffix(name, &old.name_suffix()));
            let is_taken = holders.get(&name.to_lowercase()).is_some_and(|holder| {
                end_alike(holder, &table.name)
                    || old.is_some_and(|old| end_alike(holder, &old.name))
            });
            (is_taken || former.is_some_and(|former| exists(&former)))
                .then(|| (name.clone(), with_suffix(name, &table.name_suffix())))
        };
        let chosen: HashMap<_, _> =
            constraints(table).filter(|name| !exists(name)).filter_map(choose).collect();
        if chosen.is_empty() {
            continue;
        }
        let Table { name: owner, foreign_keys, checks, .. } = table.to_mut();
        let keys = foreign_keys.iter_mut().filter(|key| !is_unnamed(key, owner));
        let checks = checks.iter_mut().filter_map(|check| check.name.as_mut());
        for name in keys.map(|key| &mut key.name).chain(checks) {
            if let Some(own) = chosen.get(name) {
                name.clone_from(own);
            }
        }
    }
}

/// Names each unnamed foreign key. An existing key keeps its generated name. A new one gets the
/// default name if that fits and no other key wants it, or else a name that includes its table.
pub(super) fn of_foreign_keys(entries: &mut [Entry<'_, '_>], actual: &Schema) {
    separate_installations(entries, actual);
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
        // The server's own names follow a rename of the table.
        let of_server = keys.clone().filter(|old| old.has_same_columns(key)).find_map(|former| {
            Some(format!("{}_ibfk_{}", table.name, former.number(&old.as_ref()?.name)?))
        });
        match keys.find(is_former).map(|old| old.name.clone()).or(of_server) {
            Some(name) => table.to_mut().foreign_keys[position].name = name,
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
    // On MariaDB, the name of a check belongs to its table and needs no suffix.
    for Entry { table, .. } in entries.iter_mut().filter(|_| server.is_mariadb()) {
        if let Cow::Owned(table) = table {
            let suffix = table.name_suffix();
            let names = table.checks.iter_mut().filter_map(|check| check.name.as_mut());
            for name in names.filter(|name| name.chars().count() < LONGEST) {
                name.truncate(name.trim_end_matches(&suffix).len());
            }
        }
    }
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
