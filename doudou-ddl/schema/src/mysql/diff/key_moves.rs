//! Decides which foreign keys are dropped and added, and in which phase of a plan.
//!
//! A key's default name has its columns and its parent in it, and the servers can't rename a key.
//! So a rename of either drops the key and adds it again, without a look at the rows.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::clause::{Clause, Group};
use super::counts::{Parent, orphans};
use super::keys::{describe, same_foreign_key};
use super::pair::Pair;
use super::statements::{add_key, drop_key, object};
use super::table::Delta;
use super::table_plan::TablePlan;
use crate::matching::Rename;
use crate::mysql::model::{ForeignKey, same_name};
use crate::plan::options::Revision;
use crate::plan::{Attribute, Change, Edit, Object, Risk};

/// The foreign key changes of a table, by phase.
#[derive(Default)]
pub(super) struct KeyMoves {
    /// Dropped before any other change.
    pub(super) early: Vec<Clause>,
    /// Dropped together with the table's other changes.
    pub(super) inline: Vec<Clause>,
    /// Added in the table's own statement if possible. A key that must wait, for example for the
    /// referenced table, is moved to `late` when the statements are ordered.
    pub(super) add: Vec<(ForeignKey, Option<Change>)>,
    /// Added after all other changes.
    pub(super) late: Vec<Clause>,
}

impl KeyMoves {
    pub(super) fn drops_and_adds(&self) -> bool {
        let drops = !self.early.is_empty() || !self.inline.is_empty();
        let adds = !self.add.is_empty() || !self.late.is_empty();
        drops && adds
    }
}

/// Returns the moves of each declared table, by its name.
pub(super) fn key_moves(tables: &[TablePlan<'_>]) -> BTreeMap<String, KeyMoves> {
    let planner = KeyPlanner::new(tables);
    let mut by_table = BTreeMap::new();
    for entry in tables {
        let moves = match entry {
            TablePlan::Existing(pair, delta) => planner.of_existing(entry, pair, delta),
            TablePlan::New(_, desired) => {
                let keys = desired.foreign_keys.iter();
                let add = keys.map(|key| (as_declared(entry, key), Some(added(key)))).collect();
                KeyMoves { add, ..KeyMoves::default() }
            }
        };
        by_table.insert(entry.desired().name.clone(), moves);
    }
    by_table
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

    /// Returns the moves of a table that exists already. Its keys are paired by their names.
    fn of_existing(&self, entry: &TablePlan<'_>, pair: &Pair<'_>, delta: &Delta) -> KeyMoves {
        let Pair { desired, actual, .. } = pair;
        let mut new_keys: Vec<&ForeignKey> = desired.foreign_keys.iter().collect();
        new_keys.retain(|key| actual.foreign_key(&key.name).is_none());
        let mut gone_keys: Vec<&ForeignKey> = actual.foreign_keys.iter().collect();
        gone_keys.retain(|key| desired.foreign_key(&key.name).is_none());

        let mut moves = KeyMoves::default();
        for old in &actual.foreign_keys {
            let Some(new) = desired.foreign_key(&old.name) else {
                let is_renamed = new_keys.iter().any(|new| self.has_held(pair, old, new));
                let change = Change::new(object(old), Edit::Drop(describe(old)));
                let clause = drop_key(old).with(Change { follows_rename: is_renamed, ..change });
                if self.goes_early(pair, delta, old, is_renamed) {
                    moves.early.push(clause);
                } else {
                    moves.inline.push(clause);
                }
                continue;
            };

            if !same_foreign_key(new, old) {
                // The key gets another definition under the same name.
                let suspend = Edit::Suspend(Some([describe(old), describe(new)]));
                moves.early.push(drop_key(old).with(Change::new(object(old), suspend)));

                let edit = Edit::Restore(Some(describe(new)));
                let change = Change { edit, ..self.counted(pair, new) };
                moves.add.push((as_declared(entry, new), Some(change)));
            } else if uses_any(&self.touched, &desired.name, old) {
                // The key stays as it is, but must be absent while its columns change on either side.
                // In the late phase, both tables have their new columns.
                let has_held = self.has_held(pair, old, new);
                let suspend = Change::new(object(old), Edit::Suspend(None));
                moves
                    .early
                    .push(drop_key(old).with(Change { follows_rename: has_held, ..suspend }));

                let change = if has_held { renamed(new) } else { self.counted(pair, new) };
                let change = Change { edit: Edit::Restore(None), ..change };
                moves.late.push(add_key(&as_declared(entry, new), Some(change)));
            }
        }

        for new in new_keys {
            let is_renamed = gone_keys.iter().any(|old| self.has_held(pair, old, new));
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
        } else if is_renamed
            && !pair.options.saved_revision.is_some_and(Revision::has_first_renames)
        {
            // Its successor needs the same index. The parent then changes without a lock.
            false
        } else {
            self.changing.contains(&*key.table)
        };
        let has_touched_column = uses_any(&self.touched, &pair.desired.name, key);
        let changes_engine = pair.desired.options.engine != pair.actual.options.engine;
        // Names are unique in the database, so another table's key can take this one only afterwards.
        let name_is_needed = self.declared_names.contains(&key.name.to_lowercase());
        may_lose_index || has_touched_column || changes_engine || name_is_needed
    }

    /// Returns the addition of a key, with the query for the rows that would violate it.
    fn counted(&self, pair: &Pair<'_>, key: &ForeignKey) -> Change {
        let parent = if key.database.is_none() { self.parents.get(&*key.table) } else { None };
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

/// Returns the addition of a key that the rows satisfy already, because only names change.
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
    // MySQL copies a table that has checks in order to rename a column.
    let copies = !pair.server.is_mariadb() && !pair.actual.checks.is_empty();
    // Each rename has one clause.
    let has_other_clauses = delta.clauses.len() > pair.renames.len();
    let takes_used_name =
        |rename: &Rename| pair.renames.iter().any(|other| same_name(&other.from, &rename.to));
    let keys = &pair.desired.foreign_keys;
    !copies
        && !has_other_clauses
        && !pair.renames.iter().any(takes_used_name)
        && keys.iter().all(|key| pair.actual.foreign_key(&key.name).is_some())
}

/// Whether a foreign key of `table` uses a column in `touched`.
pub(super) fn uses_any(touched: &BTreeSet<(&str, String)>, table: &str, key: &ForeignKey) -> bool {
    let hit = |table: &str, column: &String| touched.contains(&(table, column.to_lowercase()));
    key.columns.iter().any(|column| hit(table, column))
        || (key.database.is_none() && key.references.iter().any(|column| hit(&key.table, column)))
}
