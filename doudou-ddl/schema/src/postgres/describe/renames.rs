//! Follows pending renames into the names of keys.

use crate::postgres::diff::compare::Pair;
use crate::postgres::model::{Check, ForeignKey, Index};
use crate::postgres::names::range_check;

/// Gives existing keys the names that they get when their table or its columns are renamed.
pub(super) fn rename_keys(Pair { new, old, .. }: &mut Pair) {
    let Some(old) = old else { return };
    if old.stored == old.name && old.columns.iter().all(|column| column.stored == column.name) {
        return;
    }

    // The check of a field's range is named after its table and its column.
    for check in &mut old.checks {
        let mut columns = old.columns.iter();
        let ranged =
            columns.find(|column| check.name == range_check(&old.stored.name, &column.stored));
        if let Some(column) = ranged {
            check.name = range_check(&old.name.name, &column.name);
        }
    }

    follow(&mut old.indexes, &mut new.indexes, |index| &mut index.name, Index::is_like);
    follow(&mut old.checks, &mut new.checks, |check| &mut check.name, Check::is_like);
    let has_same_reference = |new: &ForeignKey, old: &ForeignKey| new.reference == old.reference;
    follow(&mut old.foreign_keys, &mut new.foreign_keys, |key| &mut key.name, has_same_reference);
}

/// Gives the name of each wanted key to an existing one like it. Keys that have the same name already
/// are paired first. `wanted` is mutable only because `name` serves both lists.
fn follow<T>(
    existing: &mut [T],
    wanted: &mut [T],
    name: fn(&mut T) -> &mut String,
    is_like: fn(&T, &T) -> bool,
) {
    let mut existing: Vec<_> = existing.iter_mut().collect();
    let mut wanted: Vec<_> = wanted.iter_mut().collect();
    for needs_same_name in [true, false] {
        // Both lists lose the keys that are paired.
        wanted.retain_mut(|new| {
            let fits = |old: &mut &mut T| {
                is_like(new, old) && (!needs_same_name || name(new) == name(old))
            };
            let Some(at) = existing.iter_mut().position(fits) else { return true };
            let old = existing.remove(at);
            name(old).clone_from(name(new));
            false
        });
    }
}
