//! Orders the statements of a plan: referenced tables first, dropped tables last. Foreign keys are
//! dropped temporarily while their columns change.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::clause::alter;
use super::drops::Dropped;
use super::key_moves::{KeyMoves, key_moves, touched, uses_any};
use super::pair::Pair;
use super::statements::{add_key, create, rename_table};
use super::table::{self, Delta};
use super::table_plan::TablePlan;
use super::{Conflict, Options, renames, undeclared};
use crate::matching::Rename;
use crate::mysql::model::{ForeignKey, Index, Server, Table, same_name};
use crate::mysql::naming;
use crate::parallel;
use crate::plan::{Kept, Plan};

/// A table of the database, in canonical form.
struct ExistingTable<'a> {
    /// Its definition after the renames of tables.
    current: Cow<'a, Table>,
    /// Its definition before the plan.
    original: &'a Table,
}

/// Returns the plan that turns the `actual` tables into the `desired` ones, and adds the obstacles
/// to `conflicts`. `desired` has the canonical form of each `declared` table, in the same order.
pub(super) fn plan(
    declared: &[Cow<'_, Table>],
    desired: Vec<Table>,
    actual: &[Table],
    server: &Server,
    options: &Options,
    conflicts: &mut Vec<Conflict>,
) -> Plan {
    // Tables are renamed first, so all other statements use the new names.
    let mut plan = Plan::default();
    let paired = renames::of_tables(&desired, actual);
    plan.statements.extend(paired.renames.iter().map(rename_table));

    let mut unclaimed = under_new_names(actual, &paired.renames, server);
    let mut tables = Vec::with_capacity(desired.len());
    for (declared, desired) in declared.iter().zip(desired) {
        let Some(existing) = unclaimed.remove(&desired.name) else {
            tables.push(TablePlan::New(declared, Box::new(desired)));
            continue;
        };
        match pair_up(declared, desired, existing, server, options, &mut plan.kept) {
            Ok(pair) => tables.push(TablePlan::Existing(Box::new(pair), Delta::default())),
            Err(conflict) => conflicts.push(conflict),
        }
    }

    compute_deltas(&mut tables);
    follow_column_renames(&mut tables);
    if options.keep_undeclared {
        for entry in &mut tables {
            if let TablePlan::Existing(pair, _) = entry {
                undeclared::keep_foreign_keys(pair, &mut plan.kept);
            }
        }
    }

    // The tables that are still unclaimed have no struct.
    let outside: Vec<&Table> = unclaimed.values().map(|table| &*table.current).collect();
    let is_managed = |at: usize| server.has_prefix(&actual[at].name, &options.prefix);
    let pruned = paired.prune(is_managed, &naming(server), options, &mut plan.kept, conflicts);
    let pruned: BTreeSet<&str> = pruned.into_iter().map(|at| &*actual[at].name).collect();
    let dropped = Dropped::new(
        outside.iter().copied().filter(|table| pruned.contains(&*table.name)).collect(),
    );
    conflicts.extend(external_conflicts(&tables, &outside, &dropped));

    // The tables are locked while a key is missing, and no table can be created under that lock.
    let mut moves = key_moves(&tables);
    let creates_first = moves.values().any(KeyMoves::drops_and_adds);
    if creates_first {
        for entry in &tables {
            if let TablePlan::New(declared, _) = entry {
                plan.statements.push(create(declared, Vec::new(), server));
            }
        }
    }
    drop_blocking_keys(&mut plan, &tables, &dropped, &mut moves);
    create_and_alter(&mut plan, &tables, moves, &unclaimed, creates_first, server);
    plan.statements.extend(dropped.into_statements());

    paired.report_swaps(&mut plan, conflicts);
    parallel::discard(tables.into_iter().map(TablePlan::into_desired).collect());
    plan
}

/// Prepares the comparison of a declared table with its existing one: applies the pending renames
/// of columns, and leaves out the differences that stay. Notes on those are added to `kept`.
fn pair_up<'a>(
    declared: &'a Table,
    desired: Table,
    existing: ExistingTable<'a>,
    server: &'a Server,
    options: &'a Options,
    kept: &mut Vec<Kept>,
) -> Result<Pair<'a>, Conflict> {
    let ExistingTable { current: mut actual, original } = existing;
    // A generated key stays unless the struct has a primary key, an auto column or partitions.
    // Hiding it from the comparison keeps it.
    if desired.primary_key.is_none()
        && !desired.is_partitioned()
        && !desired.columns.iter().any(|column| column.auto_increment)
    {
        actual.to_mut().remove_generated_key(server);
    }

    let (renames, finished_swaps) = renames::of_columns(&desired, &actual)?;
    kept.extend(finished_swaps);
    if !renames.is_empty() {
        actual = Cow::Owned(renames::renamed(actual.into_owned(), &renames));
    }

    let mut pair = Pair { declared, desired, actual, original, renames, server, options };
    if options.keep_undeclared {
        undeclared::keep_checks(&mut pair, kept);
    }
    Ok(pair)
}

/// Compares the existing tables in parallel, and stores the [`Delta`] of each.
fn compute_deltas(tables: &mut [TablePlan<'_>]) {
    let deltas = parallel::map(&*tables, |entry| match entry {
        TablePlan::Existing(pair, _) => table::delta(pair),
        TablePlan::New(..) => Delta::default(),
    });
    for (entry, found) in tables.iter_mut().zip(deltas) {
        if let TablePlan::Existing(_, delta) = entry {
            *delta = found;
        }
    }
}

/// Drops the foreign keys that could block the change of a table. The early ones are taken out of
/// `moves`.
fn drop_blocking_keys(
    plan: &mut Plan,
    tables: &[TablePlan<'_>],
    dropped: &Dropped<'_>,
    moves: &mut BTreeMap<String, KeyMoves>,
) {
    // Tables are dropped last, so their keys would still exist while the parents change.
    for entry in tables {
        if let TablePlan::Existing(pair, delta) = entry
            && !delta.clauses.is_empty()
        {
            plan.statements.extend(dropped.drop_keys_to(&pair.desired.name));
        }
    }

    for entry in tables {
        let name = &entry.desired().name;
        if let Some(moves) = moves.get_mut(name) {
            plan.statements.extend(alter(name, std::mem::take(&mut moves.early)));
        }
    }
}

/// Creates or alters each declared table, parents first. A new foreign key is part of its table's
/// statement if its parent is ready by then. The others are added after all tables.
///
/// With `creates_first`, the plan has created the new tables already, without their keys.
fn create_and_alter(
    plan: &mut Plan,
    tables: &[TablePlan<'_>],
    mut moves: BTreeMap<String, KeyMoves>,
    without_struct: &BTreeMap<String, ExistingTable<'_>>,
    creates_first: bool,
    server: &Server,
) {
    let mut late_statements = Vec::new();
    let mut done: BTreeSet<String> = BTreeSet::new();
    for at in parents_first(tables) {
        let entry = &tables[at];
        let name = &entry.desired().name;
        done.insert(name.clone());

        let KeyMoves { inline, add, mut late, .. } = moves.remove(name).unwrap_or_default();
        let mut ready = Vec::new();
        for (key, change) in add {
            let has_parent = done.contains(&key.table) || without_struct.contains_key(&key.table);
            if key.database.is_some() || (has_parent && !waits_for_its_table(entry, &key)) {
                ready.push((key, change));
            } else {
                late.push(add_key(&key, change));
            }
        }

        match entry {
            TablePlan::New(..) if creates_first => {
                late.extend(ready.into_iter().map(|(key, change)| add_key(&key, change)));
            }
            TablePlan::New(declared, _) => {
                let keys: Vec<ForeignKey> = ready.into_iter().map(|(key, _)| key).collect();
                plan.statements.push(create(declared, keys, server));
            }
            TablePlan::Existing(_, delta) => {
                let mut clauses = delta.clauses.clone();
                clauses.extend(inline);
                clauses.extend(ready.into_iter().map(|(key, change)| add_key(&key, change)));

                plan.statements.extend(delta.before.iter().cloned());
                plan.statements.extend(alter(name, clauses));
                plan.statements.extend(delta.after.iter().cloned());
                for reason in &delta.kept {
                    plan.kept.push(Kept { table: name.clone(), reason: reason.clone() });
                }
            }
        }
        late_statements.extend(alter(name, late));
    }
    plan.statements.extend(late_statements);
}

/// Whether a foreign key must be added after its own table's `ALTER TABLE`.
fn waits_for_its_table(entry: &TablePlan<'_>, key: &ForeignKey) -> bool {
    let TablePlan::Existing(pair, delta) = entry else { return false };
    let is_self_reference = key.table == pair.desired.name && key.database.is_none();

    // MySQL 9 crashes if the same statement renames one of the key's columns.
    let is_renamed = |name: &String| pair.renames.iter().any(|rename| same_name(&rename.to, name));
    if key.columns.iter().any(is_renamed) {
        return true;
    }
    if !is_self_reference {
        return false;
    }
    if key.references.iter().any(is_renamed) {
        return true;
    }

    // A self-reference needs its index to exist already, and its referenced columns to have their
    // new type.
    let changes_engine = pair.desired.options.engine != pair.actual.options.engine;
    let mut indexes = pair.actual.primary_key.iter().chain(&pair.actual.indexes);
    let has_index = indexes.any(|index| starts_with_columns(index, &key.references));
    let is_touched = |name: &String| delta.touched.contains(&name.to_lowercase());
    changes_engine || !has_index || key.references.iter().any(is_touched)
}

/// Whether the first columns of an index are `names`, in this order.
fn starts_with_columns(index: &Index, names: &[String]) -> bool {
    let mut columns = index.columns();
    names.iter().all(|name| columns.next().is_some_and(|column| same_name(column, name)))
}

/// Returns the existing tables by the names that they have after the renames.
fn under_new_names<'a>(
    actual: &'a [Table],
    renames: &[Rename],
    server: &Server,
) -> BTreeMap<String, ExistingTable<'a>> {
    let new_names: HashMap<&str, &str> =
        renames.iter().rev().map(|rename| (&*rename.from, &*rename.to)).collect();

    let mut tables = BTreeMap::new();
    for original in actual {
        let current = if renames.is_empty() {
            Cow::Borrowed(original)
        } else {
            Cow::Owned(after_table_renames(original, &new_names, server))
        };
        tables.insert(current.name.clone(), ExistingTable { current, original });
    }
    tables
}

/// Returns a table as the server has it once the table itself and its parents are renamed.
fn after_table_renames(
    original: &Table,
    new_names: &HashMap<&str, &str>,
    server: &Server,
) -> Table {
    let new_name = |name: &str| new_names.get(name).copied().unwrap_or(name).to_owned();
    let mut table = original.clone();
    table.name = new_name(&original.name);
    for key in table.foreign_keys.iter_mut().filter(|key| key.database.is_none()) {
        key.table = new_name(&key.table);
    }

    // Server-generated constraint names follow the table name.
    let old_owner = server.table_key(&original.name);
    let new_owner = server.table_key(&table.name);
    let follow = |name: &mut String, kind: &str| {
        if let Some(number) = name.strip_prefix(&format!("{old_owner}{kind}")) {
            *name = format!("{new_owner}{kind}{number}");
        }
    };
    for key in &mut table.foreign_keys {
        follow(&mut key.name, "_ibfk_");
    }
    if !server.is_mariadb() {
        for name in table.checks.iter_mut().filter_map(|check| check.name.as_mut()) {
            follow(name, "_chk_");
        }
    }
    table
}

/// Applies column renames to the foreign keys that reference those columns.
fn follow_column_renames(tables: &mut [TablePlan<'_>]) {
    let mut by_table: BTreeMap<String, Vec<Rename>> = BTreeMap::new();
    for entry in &*tables {
        if let TablePlan::Existing(pair, _) = entry
            && !pair.renames.is_empty()
        {
            by_table.insert(pair.desired.name.clone(), pair.renames.clone());
        }
    }
    if by_table.is_empty() {
        return;
    }

    for entry in tables {
        let TablePlan::Existing(pair, _) = entry else { continue };
        // A self-reference has got the new names together with its table's columns.
        let own = pair.desired.name.clone();
        for key in pair.actual.to_mut().foreign_keys.iter_mut().filter(|key| key.table != own) {
            let Some(parent_renames) = by_table.get(&key.table) else { continue };
            for column in &mut key.references {
                renames::rename_column(column, parent_renames);
            }
        }
    }
}

/// A step of the search in [`parents_first`], with the position of its table.
enum Visit {
    /// Visits the table's parents, unless the table has been entered before.
    Enter(usize),
    /// Appends the table to the order, after its parents.
    Leave(usize),
}

/// Sorts the tables topologically, referenced tables first. Cycles are broken arbitrarily.
fn parents_first(tables: &[TablePlan<'_>]) -> Vec<usize> {
    let places: HashMap<&str, usize> =
        tables.iter().enumerate().map(|(at, entry)| (&*entry.desired().name, at)).collect();

    let mut order = Vec::with_capacity(tables.len());
    let mut is_entered = vec![false; tables.len()];
    for start in 0..tables.len() {
        // Depth first, without recursion: a chain may be as long as there are tables.
        let mut stack = vec![Visit::Enter(start)];
        while let Some(visit) = stack.pop() {
            match visit {
                Visit::Leave(at) => order.push(at),
                Visit::Enter(at) if is_entered[at] => {}
                Visit::Enter(at) => {
                    is_entered[at] = true;
                    stack.push(Visit::Leave(at));
                    // In reverse, so that the parent of the first key is visited first.
                    for key in tables[at].desired().foreign_keys.iter().rev() {
                        if let Some(&parent) = places.get(&*key.table) {
                            stack.push(Visit::Enter(parent));
                        }
                    }
                }
            }
        }
    }
    order
}

/// Returns the conflicts with foreign keys of undeclared tables.
fn external_conflicts(
    tables: &[TablePlan<'_>],
    outside: &[&Table],
    dropped: &Dropped<'_>,
) -> Vec<Conflict> {
    let touched = touched(tables);
    let mut conflicts = Vec::new();
    for table in outside.iter().filter(|table| !dropped.contains(&table.name)) {
        for key in &table.foreign_keys {
            let name = &key.name;
            let other = &table.name;
            // An undeclared table doesn't change, so only the referenced columns are looked up.
            if uses_any(&touched, "", key) {
                conflicts.push(Conflict {
                    table: key.table.clone(),
                    message: format!(
                        "its columns can't change while the foreign key `{name}` of `{other}`, \
                         which no struct declares, refers to them: drop that key first"
                    ),
                });
            }
            if dropped.contains(&key.table) {
                conflicts.push(Conflict {
                    table: key.table.clone(),
                    message: format!(
                        "it can't be dropped while the foreign key `{name}` of `{other}` \
                         refers to it"
                    ),
                });
            }
        }
    }
    conflicts
}
