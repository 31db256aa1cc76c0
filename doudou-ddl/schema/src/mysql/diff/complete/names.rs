//! Chooses names for constraints. MySQL needs them to be unique in the database.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

use super::Entry;
use crate::declared::names::{LONGEST, fits, hash, with_suffix};
use crate::mysql::model::{ForeignKey, Schema, Server, Table, same_name};

/// A foreign key: the positions of its entry and of the key in the table.
type Place = (usize, usize);

/// Whether a declared key of the table `owner` has a name that doudou gives a key without one.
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
        let new_names: HashMap<String, String> = constraints(table)
            .filter(|name| needs_suffix(name, table, *old, &holders))
            .map(|name| (name.clone(), with_suffix(name, &table.name_suffix())))
            .collect();
        if new_names.is_empty() {
            continue;
        }

        let Table { name: owner, foreign_keys, checks, .. } = table.to_mut();
        let keys = foreign_keys.iter_mut().filter(|key| !is_unnamed(key, owner));
        let checks = checks.iter_mut().filter_map(|check| check.name.as_mut());
        for name in keys.map(|key| &mut key.name).chain(checks) {
            if let Some(new_name) = new_names.get(name) {
                name.clone_from(new_name);
            }
        }
    }
}

/// Whether a constraint of `table` gets the table's suffix. `holders` maps each lower-case name that
/// an undeclared table uses to that table.
fn needs_suffix(
    name: &str,
    table: &Table,
    old: Option<&Table>,
    holders: &HashMap<String, &String>,
) -> bool {
    if let Some(old) = old {
        let exists = |name: &str| constraints(old).any(|own| same_name(own, name));
        if exists(name) {
            return false;
        }
        if exists(&with_suffix(name, &old.name_suffix())) {
            return true;
        }
    }

    let Some(holder) = holders.get(&name.to_lowercase()) else { return false };
    end_alike(holder, &table.name) || old.is_some_and(|old| end_alike(holder, &old.name))
}

/// Names each unnamed foreign key. An existing key keeps its generated name. A new one gets the
/// default name if that fits and no other key wants it, or else a name that includes its table.
pub(super) fn of_foreign_keys(entries: &mut [Entry<'_, '_>], actual: &Schema) {
    separate_installations(entries, actual);

    let mut stated = HashSet::new();
    let mut unnamed: Vec<Place> = Vec::new();
    for (at, Entry { table, .. }) in entries.iter().enumerate() {
        for (position, key) in table.foreign_keys.iter().enumerate() {
            if is_unnamed(key, &table.name) {
                unnamed.push((at, position));
            } else {
                stated.insert(key.name.to_lowercase());
            }
        }
    }

    let new = keep_existing_names(entries, unnamed, &stated);

    let existing = actual.tables.iter().flat_map(|table| &table.foreign_keys);
    let mut taken = stated;
    taken.extend(existing.map(|key| key.name.to_lowercase()));
    name_new_keys(entries, new, taken);
}

/// Gives each of the `unnamed` keys that exists already its present name. Returns the other keys.
/// `stated` has the names that structs state, in lower case.
fn keep_existing_names(
    entries: &mut [Entry<'_, '_>],
    unnamed: Vec<Place>,
    stated: &HashSet<String>,
) -> Vec<Place> {
    let mut new = Vec::new();
    for (at, position) in unnamed {
        let Entry { table, old } = &mut entries[at];
        let Some(old) = *old else {
            new.push((at, position));
            continue;
        };

        // An existing key whose name a struct states belongs to that declaration.
        let key = &table.foreign_keys[position];
        let mut candidates: Vec<&ForeignKey> = old.foreign_keys.iter().collect();
        candidates.retain(|existing| !stated.contains(&existing.name.to_lowercase()));
        if candidates.iter().any(|existing| same_name(&existing.name, &key.name)) {
            continue;
        }

        candidates.retain(|existing| existing.has_same_columns(key));
        let named_by_doudou = candidates.iter().find(|existing| {
            // A key that is declared with the longer name doesn't take the default one.
            existing.has_generated_name() && !same_name(&existing.name, &key.default_name())
        });
        let server_number = candidates.iter().find_map(|existing| existing.number(&old.name));
        let name = match (named_by_doudou, server_number) {
            (Some(existing), _) => existing.name.clone(),
            // The server's own names follow a rename of the table.
            (None, Some(number)) => format!("{}_ibfk_{number}", table.name),
            (None, None) => {
                new.push((at, position));
                continue;
            }
        };
        table.to_mut().foreign_keys[position].name = name;
    }
    new
}

/// Gives each of the `new` keys a name that fits and isn't `taken`, which is in lower case.
fn name_new_keys(entries: &mut [Entry<'_, '_>], new: Vec<Place>, mut taken: HashSet<String>) {
    let mut claims: HashMap<String, usize> = HashMap::new();
    for &(at, position) in &new {
        let name = &entries[at].table.foreign_keys[position].name;
        *claims.entry(name.to_lowercase()).or_default() += 1;
    }

    // A key keeps its default name unless another one wants it too. Then neither gets it.
    let mut to_rename = Vec::new();
    for (at, position) in new {
        let name = &entries[at].table.foreign_keys[position].name;
        let lower = name.to_lowercase();
        if fits(name) && claims[&lower] == 1 && !taken.contains(&lower) {
            taken.insert(lower);
        } else {
            to_rename.push((at, position));
        }
    }

    // The others get a name that includes their table, or a hash as the last resort.
    for (at, position) in to_rename {
        let table = entries[at].table.to_mut();
        let key = &mut table.foreign_keys[position];
        key.name = key.qualified_name(&table.name);
        let is_usable = fits(&key.name) && taken.insert(key.name.to_lowercase());
        if !is_usable {
            key.name = key.hashed_name(&key.name, &format!("{} {}", table.name, key.table));
        }
    }
}

/// Adapts the names of checks to the server.
pub(super) fn of_checks(entries: &mut [Entry<'_, '_>], server: &Server) {
    for Entry { table, .. } in entries {
        if server.is_mariadb() {
            remove_suffixes(table);
        } else {
            shorten_generated_names(table);
        }
    }
}

/// Removes the suffixes that [`separate_installations`] has given to checks. On MariaDB, the name of
/// a check belongs to its table and needs none.
fn remove_suffixes(table: &mut Cow<'_, Table>) {
    // A table that is still borrowed has got no suffix.
    let Cow::Owned(table) = table else { return };
    let suffix = table.name_suffix();
    let names = table.checks.iter_mut().filter_map(|check| check.name.as_mut());
    // A name of the maximum length may have lost its end to the suffix, so it stays.
    for name in names.filter(|name| name.chars().count() < LONGEST) {
        name.truncate(name.trim_end_matches(&suffix).len());
    }
}

/// Names the unnamed checks for which MySQL's own name, `<table>_chk_<n>`, would be too long.
fn shorten_generated_names(table: &mut Cow<'_, Table>) {
    let count = table.checks.iter().filter(|check| check.name.is_none()).count();
    if count == 0 || fits(&format!("{}_chk_{count}", table.name)) {
        return;
    }
    let table = table.to_mut();
    for check in table.checks.iter_mut().filter(|check| check.name.is_none()) {
        let number = hash([&*table.name, &check.expression]);
        check.name = Some(with_suffix(&table.name, &format!("_chk_{number}")));
    }
}
