//! Decides which foreign keys are dropped and added, and in which phase of a plan.
//!
//! A key's default name has its columns and its parent in it, and the servers can't rename a key.
//! So a rename of either drops the key and adds it again, without a look at the rows.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::counts::{Parent, orphans};
use super::keys::{describe, same_foreign_key};
use super::statements::{add_key, drop_key, object};
use super::table::{Clause, Delta, Group, Pair};
use super::table_plan::TablePlan;
use crate::matching::Rename;
use crate::mysql::model::{ForeignKey, same_name};
use crate::plan::{Attribute, Change, Edit, Object, Risk};

/// The foreign key changes of a table, by phase.
#[derive(Default)]
pub(super) struct KeyMoves {
    /// Dropped before any other change.
    pub(super) early: Vec<Clause>,
    /// Dropped together with the table's other changes.
    pub(super) inline: Vec<Clause>,
    /// Added with the table, or as soon as the referenced table is ready.
    pub(super) add: Vec<(ForeignKey, Option<Change>)>,
    /// Added after all other changes.
    pub(super) late: Vec<Clause>,
}

impl KeyMoves {
    pub(super) fn drops_and_adds(&self) -> bool {
        self.early.len() + self.inline.len() > 0 && self.add.len() + self.late.len() > 0
    }
}

/// Returns the moves of each declared table, by its name.
pub(super) fn key_moves(tables: &[TablePlan<'_>]) -> BTreeMap<String, KeyMoves> {
    let planner = KeyPlanner::new(tables);
    let mut all = BTreeMap::new();
    for entry in tables {
        let moves = match entry {
            TablePlan::Existing(pair, delta) => planner.of_existing(entry, pair, delta),
            TablePlan::New(_, desired) => {
                let keys = desired.foreign_keys.iter();
                let add = keys.map(|key| (as_declared(entry, key), Some(added(key)))).collect();
                KeyMoves { add, ..KeyMoves::default() }
            }
        };
        all.insert(entry.desired().name.clone(), moves);
    }
    all
}

/// The facts about all tables on which the moves of one depend.
struct KeyPlanner<'a> {
    /// See [`touched`].
    touched: BTreeSet<(&'a str, String)>,
    /// See [`redefined`].
    redefined: BTreeSet<(&'a str, String)>,
    parents: HashMap<&'a str, Parent<'a>>,
    /// The tables that may lose an index which a foreign key references.
    changing: BTreeSet<&'a str>,
    /// The names of all declared keys, in lower case.
    declared_names: BTreeSet<String>,
}

impl<'a> KeyPlanner<'a> {
    fn new(tables: &'a [TablePlan<'_>]) -> Self {
        let mut parents = HashMap::new();
        let mut changing = BTreeSet::new();
        for entry in tables {
            let name = &*entry.desired().name;
            let TablePlan::Existing(pair, delta) = entry else {
                parents.insert(name, Parent::New);
                continue;
            };
            parents.insert(name, Parent::Existing(pair));
            if !delta.clauses.is_empty() {
                changing.insert(name);
            }
        }
        let keys = tables.iter().flat_map(|entry| &entry.desired().foreign_keys);
        let declared_names = keys.map(|key| key.name.to_lowercase()).collect();
        Self {
            touched: touched(tables),
            redefined: redefined(tables),
            parents,
            changing,
            declared_names,
        }
    }

    fn of_existing(&self, entry: &TablePlan<'_>, pair: &Pair<'_>, delta: &Delta) -> KeyMoves {
        let Pair { desired, actual, .. } = pair;
        let mut moves = KeyMoves::default();
        let new_keys =
            || desired.foreign_keys.iter().filter(|key| actual.foreign_key(&key.name).is_none());
        let gone_keys =
            || actual.foreign_keys.iter().filter(|key| desired.foreign_key(&key.name).is_none());

        for old in &actual.foreign_keys {
            let drop = |edit, follows_rename| {
                drop_key(old).with(Change { follows_rename, ..Change::new(object(old), edit) })
            };
            match desired.foreign_key(&old.name) {
                Some(new) if !same_foreign_key(new, old) => {
                    moves.early.push(drop(Edit::Suspend(Some([old, new].map(describe))), false));
                    let change = Change {
                        edit: Edit::Restore(Some(describe(new))),
                        ..self.counted(pair, new)
                    };
                    moves.add.push((as_declared(entry, new), Some(change)));
                }
                Some(new) if uses_any(&self.touched, &desired.name, old) => {
                    let has_held = self.has_held(pair, old, new);
                    moves.early.push(drop(Edit::Suspend(None), has_held));
                    let change = if has_held { renamed(new) } else { self.counted(pair, new) };
                    let change = Change { edit: Edit::Restore(None), ..change };
                    moves.late.push(add_key(&as_declared(entry, new), Some(change)));
                }
                Some(_) => {}
                None => {
                    let is_renamed = new_keys().any(|new| self.has_held(pair, old, new));
                    let clause = drop(Edit::Drop(describe(old)), is_renamed);
                    if self.goes_early(pair, delta, old, is_renamed) {
                        moves.early.push(clause);
                    } else {
                        moves.inline.push(clause);
                    }
                }
            }
        }

        for new in new_keys() {
            let is_renamed = gone_keys().any(|old| self.has_held(pair, old, new));
            let change = if is_renamed { renamed(new) } else { self.counted(pair, new) };
            moves.add.push((as_declared(entry, new), Some(change)));
        }
        moves
    }

    /// Whether the key `old` proves that the rows satisfy `new`: only names differ.
    fn has_held(&self, pair: &Pair<'_>, old: &ForeignKey, new: &ForeignKey) -> bool {
        same_foreign_key(new, old) && !uses_any(&self.redefined, &pair.desired.name, old)
    }

    /// Whether a key that loses its name must be dropped before any table changes.
    fn goes_early(
        &self,
        pair: &Pair<'_>,
        delta: &Delta,
        key: &ForeignKey,
        is_renamed: bool,
    ) -> bool {
        let may_lose_index = if key.table == pair.desired.name {
            delta.clauses.iter().any(|clause| clause.group == Group::DropIndex)
        } else if is_renamed && !pair.options.has_former_statements {
            // Its successor needs the same index. The parent then changes without a lock.
            false
        } else {
            self.changing.contains(&*key.table)
        };
        may_lose_index
            || uses_any(&self.touched, &pair.desired.name, key)
            || pair.desired.options.engine != pair.actual.options.engine
            || self.declared_names.contains(&key.name.to_lowercase())
    }

    /// Returns the addition of a key, with the query for the rows that would violate it.
    fn counted(&self, pair: &Pair<'_>, key: &ForeignKey) -> Change {
        let parent = self.parents.get(&*key.table).filter(|_| key.database.is_none());
        let at_stake = orphans(pair, key, parent.copied().unwrap_or(Parent::External));
        Change { at_stake, ..added(key) }
    }
}

/// Returns a desired key as its struct states it.
fn as_declared(entry: &TablePlan<'_>, key: &ForeignKey) -> ForeignKey {
    let declared = entry.declared().foreign_key(&key.name).unwrap_or(key);
    ForeignKey { table: key.table.clone(), ..declared.clone() }
}

fn added(key: &ForeignKey) -> Change {
    Change { risk: Risk::MayFail, ..Change::new(object(key), Edit::Add(describe(key))) }
}

/// Returns the addition of a key that has held under other names.
fn renamed(key: &ForeignKey) -> Change {
    Change { follows_rename: true, risk: Risk::Safe, ..added(key) }
}

/// Returns the (table, column) pairs whose values may change, or may compare differently.
fn redefined<'a>(tables: &'a [TablePlan<'_>]) -> BTreeSet<(&'a str, String)> {
    let mut redefined = BTreeSet::new();
    for entry in tables {
        let TablePlan::Existing(pair, delta) = entry else { continue };
        for change in delta.clauses.iter().flat_map(|clause| &clause.changes) {
            let keeps_values = matches!(
                change.edit,
                Edit::Rename { .. }
                    | Edit::Move { .. }
                    | Edit::Default { .. }
                    | Edit::Attribute(Attribute::Comment(_))
            );
            if let Object::Column(name) = change.object()
                && !keeps_values
            {
                redefined.insert((&*pair.desired.name, name.to_lowercase()));
            }
        }
    }
    redefined
}

/// Returns the (table, column) pairs whose foreign keys must be dropped during the change.
pub(super) fn touched<'a>(tables: &'a [TablePlan<'_>]) -> BTreeSet<(&'a str, String)> {
    let mut touched = BTreeSet::new();
    for entry in tables {
        if let TablePlan::Existing(pair, delta) = entry {
            let name = &*pair.desired.name;
            touched.extend(delta.touched.iter().map(|column| (name, column.clone())));
            if !renames_alone(pair, delta) {
                let renamed = pair.renames.iter().map(|rename| (name, rename.to.to_lowercase()));
                touched.extend(renamed);
            }
        }
    }
    touched
}

/// Whether the only changes are renames to unused names. Only then can the server rename foreign
/// key columns.
fn renames_alone(pair: &Pair<'_>, delta: &Delta) -> bool {
    let trade =
        |rename: &Rename| pair.renames.iter().any(|other| same_name(&other.from, &rename.to));
    let keys = &pair.desired.foreign_keys;
    // MySQL copies a table that has checks in order to rename a column.
    let copies = !pair.server.is_mariadb() && !pair.actual.checks.is_empty();
    !copies
        && delta.clauses.len() <= pair.renames.len()
        && !pair.renames.iter().any(trade)
        && keys.iter().all(|key| pair.actual.foreign_key(&key.name).is_some())
}

/// Whether a foreign key of `table` uses a column in `touched`.
pub(super) fn uses_any(touched: &BTreeSet<(&str, String)>, table: &str, key: &ForeignKey) -> bool {
    let hit = |table: &str, column: &String| touched.contains(&(table, column.to_lowercase()));
    key.columns.iter().any(|column| hit(table, column))
        || (key.database.is_none() && key.references.iter().any(|column| hit(&key.table, column)))
}
