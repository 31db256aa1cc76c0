//! Finds pending renames and applies them to the model.

use std::collections::{BTreeMap, BTreeSet};

use super::Conflict;
use super::columns::sequence;
use crate::mysql::model::{IndexKey, Table, same_name};
use crate::mysql::sql::{identifier, replace_names};
use crate::plan::{Kept, Plan, Statement};

/// A rename of a table or column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rename {
    pub(super) from: String,
    pub(super) to: String,
}

/// Returns the pending column renames, and a note on swaps that appear to be done.
///
/// A rename is pending if the old column exists and the new name is unused or freed by another
/// rename. A swap is pending if it brings the table closer to the desired one.
pub(super) fn of_columns(
    desired: &Table,
    actual: &Table,
) -> Result<(Vec<Rename>, Option<String>), Conflict> {
    let mut requested: Vec<Rename> = Vec::new();
    for column in &desired.columns {
        let old = column.renamed_from.as_ref().and_then(|name| actual.column(name));
        requested.extend(old.map(|old| Rename { from: old.name.clone(), to: column.name.clone() }));
    }
    let mut pending = free(&requested, |name| actual.column(name).is_some(), str::to_lowercase);
    let mut rest = requested;
    rest.retain(|rename| !pending.contains(rename));
    let mut done = None;
    while let Some(cycle) = take_cycle(&mut rest) {
        if is_swap_pending(desired, actual, &cycle)? {
            pending.extend(cycle);
        } else {
            let names = names(&cycle);
            done =
                Some(format!("{names} appear to be swapped already: remove their `rename_from`"));
        }
    }
    // Names that differ only in case.
    for (at, column) in desired.columns.iter().enumerate() {
        let unmoved = actual.columns.get(at).filter(|old| old.name == column.name);
        let Some(old) = unmoved.or_else(|| actual.column(&column.name)) else { continue };
        let is_renamed = |rename: &Rename| rename.from == old.name || rename.to == column.name;
        if old.name != column.name && !pending.iter().any(is_renamed) {
            pending.push(Rename { from: old.name.clone(), to: column.name.clone() });
        }
    }
    Ok((pending, done))
}

/// Returns the pending table renames, in execution order.
pub(super) fn of_tables(desired: &[Table], actual: &[Table]) -> Vec<Rename> {
    let names: BTreeSet<&str> = actual.iter().map(|table| &*table.name).collect();
    let exists = |name: &str| names.contains(name);
    let mut requested = Vec::new();
    for table in desired {
        let old = table.renamed_from.as_ref().filter(|name| exists(name));
        requested.extend(old.map(|old| Rename { from: old.clone(), to: table.name.clone() }));
    }
    free(&requested, exists, str::to_owned)
}

/// Returns the names that trade places. `previous` maps each new name to a different old one.
pub(crate) fn in_cycles(mut previous: BTreeMap<String, String>) -> BTreeSet<String> {
    let mut members = BTreeSet::new();
    // Each rename is followed once: a chain ends where an earlier one has passed.
    while let Some((first, mut old)) = previous.pop_first() {
        let mut chain = vec![first];
        while let Some((new, older)) = previous.remove_entry(&old) {
            chain.push(new);
            old = older;
        }
        members.extend(chain.into_iter().skip_while(|name| *name != old));
    }
    members
}

/// Returns the tables whose `rename_from` names form cycles.
pub(super) fn swapped_tables(desired: &[Table]) -> BTreeSet<String> {
    let renames = desired.iter().filter_map(|it| Some((it.name.clone(), it.renamed_from.clone()?)));
    in_cycles(renames.filter(|(new, old)| new != old).collect())
}

/// Notes that the `swapped` tables count as renamed already, because nothing shows whether they
/// are. If they aren't, the plan changes the wrong tables, so it must not lose values.
pub(super) fn report_swaps(
    swapped: &BTreeSet<String>,
    plan: &mut Plan,
    conflicts: &mut Vec<Conflict>,
) {
    const ADVICE: &str = "tables aren't swapped in one run: rename through a third name, or remove \
                          the `rename_from` if that is done";
    let is_lossy = |it: &&Statement| it.changes.iter().any(|change| change.allow.is_some());
    let lossy: BTreeSet<&String> =
        plan.statements.iter().filter(is_lossy).map(|it| &it.table).collect();
    for table in swapped.iter().cloned() {
        if lossy.contains(&table) {
            conflicts.push(Conflict { table, message: ADVICE.to_owned() });
        } else {
            plan.kept.push(Kept { table, reason: ADVICE.to_owned() });
        }
    }
}

/// Returns the renames whose new name is unused or freed by an earlier one of the result. `key`
/// gives the form in which names are compared.
fn free(
    requested: &[Rename],
    exists: impl Fn(&str) -> bool,
    key: fn(&str) -> String,
) -> Vec<Rename> {
    let (mut ready, mut waiting) = (BTreeSet::new(), BTreeMap::<_, Vec<_>>::new());
    for (at, rename) in requested.iter().enumerate() {
        if exists(&rename.to) {
            waiting.entry(key(&rename.to)).or_default().push(at);
        } else {
            ready.insert(at);
        }
    }
    let mut pending = Vec::new();
    while let Some(at) = ready.pop_first() {
        ready.extend(waiting.remove(&key(&requested[at].from)).unwrap_or_default());
        pending.push(requested[at].clone());
    }
    pending
}

/// Removes and returns one cycle of renames.
fn take_cycle(rest: &mut Vec<Rename>) -> Option<Vec<Rename>> {
    for start in 0..rest.len() {
        let mut cycle = vec![start];
        let mut at = start;
        while let Some(next) = rest.iter().position(|other| same_name(&other.from, &rest[at].to)) {
            if next == start {
                let members: Vec<Rename> = cycle.iter().map(|at| rest[*at].clone()).collect();
                rest.retain(|rename| !members.contains(rename));
                return Some(members);
            }
            if cycle.contains(&next) {
                break;
            }
            cycle.push(next);
            at = next;
        }
    }
    None
}

/// Whether applying the cycle brings the table closer to the desired one.
fn is_swap_pending(desired: &Table, actual: &Table, cycle: &[Rename]) -> Result<bool, Conflict> {
    let swapped = renamed(actual.clone(), cycle);
    let (as_is, after) = (distance(desired, actual, cycle), distance(desired, &swapped, cycle));
    if as_is != after {
        return Ok(after < as_is);
    }
    Err(Conflict {
        table: desired.name.clone(),
        message: format!(
            "can't tell whether {} are swapped already: put each field at its old column's \
             position",
            names(cycle)
        ),
    })
}

fn names(cycle: &[Rename]) -> String {
    let names: Vec<_> = cycle.iter().map(|rename| format!("`{}`", rename.to)).collect();
    names.join(" and ")
}

/// Counts the columns of the cycle that differ from the desired ones, plus 1 if the order differs.
fn distance(desired: &Table, actual: &Table, cycle: &[Rename]) -> usize {
    let differs = |rename: &&Rename| match (desired.column(&rename.to), actual.column(&rename.to)) {
        (Some(new), Some(old)) => {
            let mut old = old.clone();
            old.renamed_from.clone_from(&new.renamed_from);
            old != *new
        }
        _ => true,
    };
    let (order, was) = (sequence(desired, actual), sequence(actual, desired));
    cycle.iter().filter(differs).count() + usize::from(order != was)
}

/// Returns the table with the column renames applied.
pub(super) fn renamed(mut table: Table, renames: &[Rename]) -> Table {
    let new_name = |name: &mut String| {
        if let Some(rename) = renames.iter().find(|rename| same_name(&rename.from, name)) {
            name.clone_from(&rename.to);
        }
    };
    let in_sql = |sql: &mut String| *sql = rename_in_sql(sql, renames);
    for column in &mut table.columns {
        new_name(&mut column.name);
        if let Some(generated) = &mut column.generated {
            in_sql(&mut generated.expression);
        }
    }
    for index in table.primary_key.iter_mut().chain(&mut table.indexes) {
        for part in &mut index.parts {
            match &mut part.key {
                IndexKey::Column(name) => new_name(name),
                IndexKey::Expression(sql) => in_sql(sql),
            }
        }
    }
    for key in &mut table.foreign_keys {
        key.columns.iter_mut().for_each(new_name);
        if key.table == table.name && key.database.is_none() {
            key.references.iter_mut().for_each(new_name);
        }
    }
    for check in &mut table.checks {
        check.column.iter_mut().for_each(new_name);
        in_sql(&mut check.expression);
    }
    table
}

/// Applies renames to a canonical expression.
fn rename_in_sql(sql: &str, renames: &[Rename]) -> String {
    let renamed = replace_names(sql, |name| {
        let rename = renames.iter().find(|rename| same_name(&rename.from, name));
        Some(identifier(rename.map_or(name, |rename| &rename.to)))
    });
    renamed.unwrap_or_else(|| sql.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mysql::model::{Column, ColumnType, IntegerKind};

    fn table(columns: &[(&str, Option<&str>)]) -> Table {
        let column = |(name, from): &(&str, Option<&str>)| Column {
            renamed_from: from.map(str::to_owned),
            ..Column::new(*name, ColumnType::integer(IntegerKind::Int, false))
        };
        Table { columns: columns.iter().map(column).collect(), ..Table::default() }
    }

    fn pending(desired: &[(&str, Option<&str>)], actual: &[&str]) -> Vec<(String, String)> {
        let actual: Vec<_> = actual.iter().map(|name| (*name, None)).collect();
        let (renames, _) = of_columns(&table(desired), &table(&actual)).unwrap();
        renames.into_iter().map(|rename| (rename.from, rename.to)).collect()
    }

    fn pair(from: &str, to: &str) -> (String, String) {
        (from.to_owned(), to.to_owned())
    }

    #[test]
    fn a_rename_is_done_once() {
        assert_eq!(pending(&[("b", Some("a"))], &["a"]), [pair("a", "b")]);
        assert_eq!(pending(&[("b", Some("a"))], &["b"]), []);
        assert_eq!(pending(&[("b", Some("a"))], &["a", "b"]), []);
    }

    #[test]
    fn chained_renames_apply_together_and_only_once() {
        let desired = [("b", Some("a")), ("c", Some("b"))];
        assert_eq!(pending(&desired, &["a", "b"]), [pair("b", "c"), pair("a", "b")]);
        assert_eq!(pending(&desired, &["b", "c"]), []);
    }

    #[test]
    fn a_table_rename_waits_until_exactly_its_new_name_is_free() {
        let table = |name: &str, from: Option<&str>| Table {
            name: name.to_owned(),
            renamed_from: from.map(str::to_owned),
            ..Table::default()
        };
        let actual = ["a", "b", "c", "A", "d"].map(|name| table(name, None));
        let desired = [("b", "a"), ("c", "b"), ("x", "c"), ("A", "d")];
        let renames = of_tables(&desired.map(|(to, from)| table(to, Some(from))), &actual);
        assert_eq!(renames.iter().map(|it| &it.to).collect::<Vec<_>>(), ["x", "c", "b"]);
    }

    #[test]
    fn only_the_members_of_a_cycle_trade_places() {
        let previous = ["ab", "bc", "cb", "dc", "ef", "fg", "xy", "yz", "zx"];
        let previous = previous.map(|names| pair(&names[..1], &names[1..]));
        assert_eq!(String::from_iter(in_cycles(previous.into())), "bcxyz");
    }

    #[test]
    fn a_swap_is_detected_by_column_order() {
        let desired = [("b", Some("a")), ("a", Some("b"))];
        assert_eq!(pending(&desired, &["a", "b"]).len(), 2);
        assert_eq!(pending(&desired, &["b", "a"]), []);
        assert_eq!(pending(&[("a", Some("b")), ("b", Some("a"))], &["a", "b"]), []);
        let unclear = table(&[("a", Some("b")), ("c", None), ("b", Some("a"))]);
        let actual = table(&[("c", None), ("a", None), ("b", None)]);
        assert!(of_columns(&unclear, &actual).is_err());
    }

    #[test]
    fn a_case_change_is_a_rename() {
        assert_eq!(pending(&[("Name", None)], &["name"]), [pair("name", "Name")]);
    }

    #[test]
    fn renames_change_identifiers_but_not_string_literals() {
        let rename = [Rename { from: "a".into(), to: "z".into() }];
        assert_eq!(
            rename_in_sql("`a` + length('`a`''`a`') + `ab`", &rename),
            "`z` + length('`a`''`a`') + `ab`"
        );
    }
}
