//! Orders the statements of a plan: referenced tables first, dropped tables last. Foreign keys are
//! dropped temporarily while their columns change.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::drops::Dropped;
use super::key_moves::{KeyMoves, key_moves, touched, uses_any};
use super::statements::{add_key, create, rename_table};
use super::table::{self, Delta, Pair};
use super::table_plan::TablePlan;
use super::{Conflict, Options, renames, undeclared};
use crate::matching::Rename;
use crate::mysql::model::{ForeignKey, Index, Server, Table, same_name};
use crate::mysql::naming;
use crate::parallel;
use crate::plan::{Kept, Plan};

pub(super) fn plan(
    declared: &[Cow<'_, Table>],
    desired: Vec<Table>,
    actual: &[Table],
    server: &Server,
    options: &Options,
    conflicts: &mut Vec<Conflict>,
) -> Plan {
    let mut plan = Plan::default();
    let paired = renames::of_tables(&desired, actual);
    plan.statements.extend(paired.renames.iter().map(rename_table));
    let existing = actual;
    let mut actual = under_new_names(existing, &paired.renames, server);

    let mut tables = Vec::with_capacity(desired.len());
    for (declared, desired) in declared.iter().zip(desired) {
        let Some((mut current, original)) = actual.remove(&desired.name) else {
            tables.push(TablePlan::New(declared, Box::new(desired)));
            continue;
        };
        // A generated key stays unless the struct has a primary key, an auto column or partitions.
        if desired.primary_key.is_none()
            && !desired.is_partitioned()
            && !desired.columns.iter().any(|column| column.auto_increment)
        {
            current.to_mut().remove_generated_key(server);
        }
        match renames::of_columns(&desired, &current) {
            Err(conflict) => conflicts.push(conflict),
            Ok((renames, done)) => {
                plan.kept.extend(done);
                let actual = if renames.is_empty() {
                    current
                } else {
                    Cow::Owned(renames::renamed(current.into_owned(), &renames))
                };
                let mut pair =
                    Pair { declared, desired, actual, original, renames, server, options };
                if options.keep_undeclared {
                    undeclared::keep_checks(&mut pair, &mut plan.kept);
                }
                tables.push(TablePlan::Existing(Box::new(pair), Delta::default()));
            }
        }
    }
    let deltas = parallel::map(&tables, |entry| match entry {
        TablePlan::Existing(pair, _) => table::delta(pair),
        TablePlan::New(..) => Delta::default(),
    });
    for (entry, found) in tables.iter_mut().zip(deltas) {
        if let TablePlan::Existing(_, delta) = entry {
            *delta = found;
        }
    }
    follow_column_renames(&mut tables);
    for entry in tables.iter_mut().filter(|_| options.keep_undeclared) {
        if let TablePlan::Existing(pair, _) = entry {
            undeclared::keep_foreign_keys(pair, &mut plan.kept);
        }
    }

    // The remaining tables have no struct.
    let outside: Vec<&Table> = actual.values().map(|(current, _)| &**current).collect();
    let is_managed = |at: usize| server.has_prefix(&existing[at].name, &options.prefix);
    let pruned = paired.prune(is_managed, &naming(server), options, &mut plan.kept, conflicts);
    let pruned: BTreeSet<&str> = pruned.into_iter().map(|at| &*existing[at].name).collect();
    let dropped = Dropped::new(
        outside.iter().copied().filter(|table| pruned.contains(&*table.name)).collect(),
    );
    conflicts.extend(external_conflicts(&tables, &outside, &dropped));
    let mut moves = key_moves(&tables);

    // The tables are locked while a key is missing, and no table can be created under that lock.
    let creates_first = moves.values().any(KeyMoves::drops_and_adds);
    for entry in tables.iter().filter(|_| creates_first) {
        if let TablePlan::New(declared, _) = entry {
            plan.statements.push(create(declared, Vec::new(), server));
        }
    }
    for entry in &tables {
        if let TablePlan::Existing(pair, delta) = entry
            && !delta.clauses.is_empty()
        {
            plan.statements.extend(dropped.drop_keys_to(&pair.desired.name));
        }
    }
    for entry in &tables {
        let name = &entry.desired().name;
        let early = moves.get_mut(name).map(|moves| std::mem::take(&mut moves.early));
        plan.statements.extend(table::alter(name, early.unwrap_or_default()));
    }
    let mut late = Vec::new();
    let mut done: BTreeSet<String> = BTreeSet::new();
    for at in parents_first(&tables) {
        let entry = &tables[at];
        let name = entry.desired().name.clone();
        done.insert(name.clone());
        let mut moves = moves.remove(&name).unwrap_or_default();
        let is_ready = |key: &ForeignKey| {
            let known = done.contains(&key.table) || actual.contains_key(&key.table);
            key.database.is_some() || known && !waits_for_its_table(entry, key)
        };
        let (ready, waiting): (Vec<_>, Vec<_>) =
            moves.add.into_iter().partition(|(key, _)| is_ready(key));
        moves.late.extend(waiting.into_iter().map(|(key, change)| add_key(&key, change)));
        match entry {
            TablePlan::New(..) if creates_first => {
                moves.late.extend(ready.into_iter().map(|(key, change)| add_key(&key, change)));
            }
            TablePlan::New(declared, _) => {
                let keys: Vec<ForeignKey> = ready.into_iter().map(|(key, _)| key).collect();
                plan.statements.push(create(declared, keys, server));
            }
            TablePlan::Existing(pair, delta) => {
                plan.statements.extend(delta.before.clone());
                let mut clauses = delta.clauses.clone();
                clauses.extend(moves.inline);
                clauses.extend(ready.into_iter().map(|(key, change)| add_key(&key, change)));
                plan.statements.extend(table::alter(&name, clauses));
                plan.statements.extend(delta.after.iter().cloned());
                let kept = delta.kept.iter().cloned();
                plan.kept
                    .extend(kept.map(|reason| Kept { table: pair.desired.name.clone(), reason }));
            }
        }
        late.extend(table::alter(&name, moves.late));
    }
    plan.statements.extend(late);
    plan.statements.extend(dropped.into_statements());
    paired.report_swaps(&mut plan, conflicts);
    parallel::discard(tables.into_iter().map(TablePlan::into_desired).collect());
    plan
}

/// Whether a foreign key must be added after its own table's `ALTER TABLE`. MySQL 9 crashes if the
/// same statement renames one of its columns. A self-reference needs its index to exist already,
/// and its referenced columns to have their new type.
fn waits_for_its_table(entry: &TablePlan<'_>, key: &ForeignKey) -> bool {
    let TablePlan::Existing(pair, delta) = entry else { return false };
    let itself = key.table == pair.desired.name && key.database.is_none();
    let is_renamed = |name: &String| pair.renames.iter().any(|rename| same_name(&rename.to, name));
    if key.columns.iter().any(is_renamed) || itself && key.references.iter().any(is_renamed) {
        return true;
    }
    let other_engine = pair.desired.options.engine != pair.actual.options.engine;
    let mut indexes = pair.actual.primary_key.iter().chain(&pair.actual.indexes);
    let leads = |index: &Index| {
        let mut columns = index.columns();
        key.references
            .iter()
            .all(|name| columns.next().is_some_and(|column| same_name(column, name)))
    };
    let is_touched = |name: &String| delta.touched.contains(&name.to_lowercase());
    let is_new = other_engine || !indexes.any(leads);
    itself && (is_new || key.references.iter().any(is_touched))
}

/// Maps each table's new name to its renamed and its original definition.
fn under_new_names<'a>(
    actual: &'a [Table],
    renamed: &[Rename],
    server: &Server,
) -> BTreeMap<String, (Cow<'a, Table>, &'a Table)> {
    let new_names: HashMap<_, _> =
        renamed.iter().rev().map(|rename| (&*rename.from, &*rename.to)).collect();
    let new_name = |name: &str| new_names.get(name).copied().unwrap_or(name).to_owned();
    let renamed = |table: &'a Table| {
        if renamed.is_empty() {
            return (table.name.clone(), (Cow::Borrowed(table), table));
        }
        let mut current = table.clone();
        current.name = new_name(&table.name);
        // Server-generated constraint names follow the table name.
        let follow = |name: &mut String, kind: &str| {
            if let Some(number) = name.strip_prefix(&(server.table_key(&table.name) + kind)) {
                *name = format!("{}{kind}{number}", server.table_key(&new_name(&table.name)));
            }
        };
        current.foreign_keys.iter_mut().for_each(|key| follow(&mut key.name, "_ibfk_"));
        if !server.is_mariadb() {
            current
                .checks
                .iter_mut()
                .filter_map(|check| check.name.as_mut())
                .for_each(|name| follow(name, "_chk_"));
        }
        for key in current.foreign_keys.iter_mut().filter(|key| key.database.is_none()) {
            key.table = new_name(&key.table);
        }
        (current.name.clone(), (Cow::Owned(current), table))
    };
    actual.iter().map(renamed).collect()
}

/// Applies column renames to the foreign keys that reference those columns.
fn follow_column_renames(tables: &mut [TablePlan<'_>]) {
    let renames: BTreeMap<String, Vec<Rename>> = tables
        .iter()
        .filter_map(|entry| match entry {
            TablePlan::Existing(pair, _) if !pair.renames.is_empty() => {
                Some((pair.desired.name.clone(), pair.renames.clone()))
            }
            _ => None,
        })
        .collect();
    for entry in tables.iter_mut().filter(|_| !renames.is_empty()) {
        let TablePlan::Existing(pair, _) = entry else { continue };
        let own = pair.desired.name.clone();
        for key in pair.actual.to_mut().foreign_keys.iter_mut().filter(|key| key.table != own) {
            let Some(renames) = renames.get(&key.table) else { continue };
            for column in &mut key.references {
                if let Some(rename) = renames.iter().find(|rename| same_name(&rename.from, column))
                {
                    column.clone_from(&rename.to);
                }
            }
        }
    }
}

/// Sorts the tables topologically, referenced tables first. Cycles are broken arbitrarily.
fn parents_first(tables: &[TablePlan<'_>]) -> Vec<usize> {
    let places: HashMap<&str, usize> =
        tables.iter().enumerate().map(|(at, entry)| (&*entry.desired().name, at)).collect();
    let parents = |at: usize| {
        let keys = tables[at].desired().foreign_keys.iter();
        keys.filter_map(|key| places.get(&*key.table).copied()).collect::<Vec<_>>()
    };
    let mut order = Vec::with_capacity(tables.len());
    let mut collected = vec![false; tables.len()];
    for start in 0..tables.len() {
        // Depth first, without recursion: a chain may be as long as there are tables.
        let mut path = vec![(start, false)];
        while let Some((at, parents_done)) = path.pop() {
            if parents_done {
                order.push(at);
            } else if !std::mem::replace(&mut collected[at], true) {
                path.push((at, true));
                path.extend(
                    parents(at)
                        .into_iter()
                        .rev()
                        .filter(|parent| !collected[*parent])
                        .map(|parent| (parent, false)),
                );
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
