//! Decides which constraints stay although no struct declares them.
//!
//! A kept constraint is added to the desired table. It still goes with its column, or when a declared one replaces it.

use super::columns::own_check;
use super::table::Pair;
use crate::mysql::model::{Check, ForeignKey, same_name};
use crate::mysql::sql::identifier;
use crate::plan::Kept;
use crate::plan::options::KeyKind;

pub(super) fn keep_checks(pair: &mut Pair<'_>, kept: &mut Vec<Kept>) {
    let Pair { desired, actual, .. } = &*pair;
    let columns = |check: &Check| -> Vec<&String> {
        let names = actual.columns.iter().map(|column| &column.name);
        names.filter(|name| check.expression.contains(&identifier(name))).collect()
    };
    let replaces = |new: &Check, old: &Check| {
        let name = old.name.as_deref().unwrap_or_default();
        let stem = name.trim_end_matches(|c: char| c.is_ascii_digit());
        let is_unnamed = matches!(stem, "" | "CONSTRAINT_") || stem.ends_with("_chk_");
        new.expression == old.expression
            || new.name.as_ref().is_some_and(|new| same_name(new, name))
            || is_unnamed
                && columns(new) == columns(old)
                && actual.checks.iter().all(|check| check.expression != new.expression)
    };
    let stays = |old: &&Check| {
        // On MariaDB, a column has at most one check, and `json_valid` is part of its type.
        let is_redefined = old.column.as_ref().is_some_and(|name| {
            own_check(desired, name).is_some() || old.expression.starts_with("json_valid(")
        });
        !is_redefined
            && columns(old).iter().all(|name| desired.column(name).is_some())
            && !desired.checks.iter().any(|new| replaces(new, old))
    };
    let checks: Vec<Check> = actual.checks.iter().filter(stays).cloned().collect();
    for check in checks {
        let reason = Kept::undeclared("check", check.name.as_ref().unwrap_or(&check.expression));
        kept.push(Kept { table: pair.desired.name.clone(), reason });
        pair.desired.checks.push(check);
    }
}

pub(super) fn keep_foreign_keys(pair: &mut Pair<'_>, kept: &mut Vec<Kept>) {
    let Pair { desired, actual, .. } = &*pair;
    let replaces = |new: &ForeignKey, old: &ForeignKey| {
        same_name(&new.name, &old.name)
            || new.columns == old.columns
                && !actual.foreign_keys.iter().any(|key| same_name(&key.name, &new.name))
    };
    let stays = |old: &&ForeignKey| {
        let uses = |name: &str| old.columns.iter().any(|own| same_name(own, name));
        old.columns.iter().all(|name| desired.column(name).is_some())
            && !pair.is_replaced(KeyKind::Foreign, uses)
            && !desired.foreign_keys.iter().any(|new| replaces(new, old))
    };
    let keys: Vec<ForeignKey> = actual.foreign_keys.iter().filter(stays).cloned().collect();
    for key in keys {
        let reason = Kept::undeclared("foreign key", &key.name);
        kept.push(Kept { table: pair.desired.name.clone(), reason });
        pair.desired.foreign_keys.push(key);
    }
}
