//! Decides which constraints stay although no struct declares them.
//!
//! A kept constraint is added to the desired table. A constraint is still dropped with its column,
//! or when a declared one replaces it.

use super::pair::{Pair, own_check};
use crate::declared::names::{KEPT_CHECK, is_numbered_check};
use crate::mysql::model::{Check, ForeignKey, Table, same_name};
use crate::mysql::sql::identifier;
use crate::plan::Kept;
use crate::plan::options::KeyKind;

/// Adds the undeclared checks that stay to the desired table, and lists them in `kept`.
pub(super) fn keep_checks(pair: &mut Pair<'_>, kept: &mut Vec<Kept>) {
    let checks: Vec<Check> =
        pair.actual.checks.iter().filter(|old| check_stays(pair, old)).cloned().collect();
    for check in checks {
        let reason = Kept::undeclared("check", check.name.as_ref().unwrap_or(&check.expression));
        kept.push(Kept { table: pair.desired.name.clone(), reason });
        pair.desired.checks.push(check);
    }
}

/// Whether an existing check keeps its columns, and no declared check takes its place.
fn check_stays(pair: &Pair<'_>, old: &Check) -> bool {
    let Pair { desired, actual, .. } = pair;
    // On MariaDB, a column has at most one check, and `json_valid` is part of its type.
    let is_redefined = old.column.as_ref().is_some_and(|name| {
        own_check(desired, name).is_some() || old.expression.starts_with("json_valid(")
    });
    let is_temporary = old.name.as_ref().is_some_and(|name| name.starts_with(KEPT_CHECK));
    !is_redefined
        && !is_temporary
        && checked_columns(old, actual).iter().all(|name| desired.column(name).is_some())
        && !desired.checks.iter().any(|new| replaces_check(new, old, actual))
}

/// Whether the declared check `new` is the existing check `old`, or its successor.
fn replaces_check(new: &Check, old: &Check, actual: &Table) -> bool {
    let old_name = old.name.as_deref().unwrap_or_default();
    let has_same_name = new.name.as_ref().is_some_and(|name| same_name(name, old_name));
    if has_same_name || new.expression == old.expression {
        return true;
    }

    // A name that the server has generated identifies nothing. So the successor of such a check is
    // one on the same columns that doesn't exist yet.
    let is_unnamed = old.name.as_deref().is_none_or(is_numbered_check);
    is_unnamed
        && checked_columns(new, actual) == checked_columns(old, actual)
        && actual.checks.iter().all(|check| check.expression != new.expression)
}

/// Returns the columns of `table` that a check uses.
fn checked_columns<'a>(check: &Check, table: &'a Table) -> Vec<&'a String> {
    let names = table.columns.iter().map(|column| &column.name);
    names.filter(|name| check.expression.contains(&identifier(name))).collect()
}

/// Adds the undeclared foreign keys that stay to the desired table, and lists them in `kept`.
pub(super) fn keep_foreign_keys(pair: &mut Pair<'_>, kept: &mut Vec<Kept>) {
    let keys: Vec<ForeignKey> =
        pair.actual.foreign_keys.iter().filter(|old| key_stays(pair, old)).cloned().collect();
    for key in keys {
        let reason = Kept::undeclared("foreign key", &key.name);
        kept.push(Kept { table: pair.desired.name.clone(), reason });
        pair.desired.foreign_keys.push(key);
    }
}

/// Whether an existing foreign key keeps its columns, and no declared key takes its place.
fn key_stays(pair: &Pair<'_>, old: &ForeignKey) -> bool {
    let uses = |name: &str| old.columns.iter().any(|own| same_name(own, name));
    old.columns.iter().all(|name| pair.desired.column(name).is_some())
        && !pair.is_replaced(KeyKind::Foreign, uses)
        && !pair.desired.foreign_keys.iter().any(|new| replaces_key(new, old, &pair.actual))
}

/// Whether the declared key `new` has the name of `old`, or is a new key on the same columns.
fn replaces_key(new: &ForeignKey, old: &ForeignKey, actual: &Table) -> bool {
    if same_name(&new.name, &old.name) {
        return true;
    }
    new.columns == old.columns
        && !actual.foreign_keys.iter().any(|key| same_name(&key.name, &new.name))
}
