//! Plans the statements that turn the existing tables into the wanted ones.

pub(super) mod blocking;
mod columns;
pub(super) mod compare;
mod constraints;
mod conversion;
mod counters;
mod dependents;
mod enums;
mod facts;
mod indexes;
mod placement;
mod rows;
mod step;
mod tables;
mod zone;

use std::collections::{HashMap, HashSet};

use compare::Compared;

use super::model::{Column, Name, Oid, Table};
use super::session::Session;
use crate::naming::TableKey;
use crate::plan::{Conflict, Error, Kept, Options, Plan, Refusal, Risk, Work};
use facts::Facts;
use step::Slot;

pub(super) use step::Step;

/// A plan, with what is needed to run it.
#[derive(Debug)]
pub(super) struct Planned {
    pub(super) plan: Plan,
    /// One for each statement of the plan.
    pub(super) steps: Vec<Step>,
    pub(super) warnings: Vec<String>,
}

/// Plans the changes, and counts the rows at stake.
///
/// An attempt doesn't wait for the server: it notes its queries in [`Facts`]. Planning is repeated
/// with their results until an attempt has no new query.
pub(super) async fn plan(
    session: &mut Session,
    compared: &Compared,
    options: &Options,
) -> Result<Planned, Error> {
    if !compared.conflicts.is_empty() {
        return Err(Error::Conflicts(compared.conflicts.clone()));
    }
    if !compared.refusals.is_empty() {
        return Err(Error::Definitions(compared.refusals.clone()));
    }

    let mut facts = Facts::default();
    loop {
        let planned = Diff::new(compared, options, &mut facts).run();
        let had_questions =
            facts.learn(session).await.map_err(|fault| fault.during("counting the rows"))?;
        if !had_questions {
            return planned;
        }
    }
}

/// The effects of the plan on one wanted table. A child starts with those on its parents.
#[derive(Debug, Default, Clone)]
struct State {
    /// The number of ancestors.
    depth: isize,
    /// For each new or changed column: SQL for its future value in terms of the present columns,
    /// or `None` if that can't be computed in advance.
    values: HashMap<String, Option<String>>,
    /// The columns that are dropped, even if they are added again.
    dropped: HashSet<String>,
    /// The columns that get another type, not only other modifiers.
    retyped: HashSet<String>,
    /// The columns whose values may change, or may become equal.
    converted: HashSet<String>,
    /// The columns whose default or nullability is set, which sets those of the children too.
    passed_on: HashMap<String, Column>,
    /// Whether the first transaction keeps the table locked for long anyway.
    is_locked: bool,
    /// Whether a unique index comes or goes after the first transaction.
    has_late_keys: bool,
}

/// One attempt at a plan. Tables are addressed by their position in [`Compared::pairs`].
struct Diff<'a> {
    compared: &'a Compared,
    options: &'a Options,
    facts: &'a mut Facts,
    /// The position of each wanted table.
    positions: HashMap<Name, usize>,
    /// One for each table that has been planned so far.
    states: Vec<State>,
    /// The enum types that are created, replaced or extended, so that no query can use them yet.
    unsettled_enums: HashSet<&'a Name>,
    /// The enum types that a new type of the same name replaces.
    replaced_enums: HashSet<&'a Name>,
    /// The names of the wanted tables and indexes, and of new sequences.
    wanted_names: HashSet<Name>,
    /// The indexes that go, with the time at which they do.
    dropped_indexes: HashMap<Oid, Slot>,
    /// The existing tables whose rows move to the workers of Citus.
    moved: HashSet<usize>,
    steps: Vec<Step>,
    kept: Vec<Kept>,
    conflicts: Vec<Conflict>,
    refusals: Vec<Refusal>,
    warnings: Vec<String>,
}

impl<'a> Diff<'a> {
    fn new(compared: &'a Compared, options: &'a Options, facts: &'a mut Facts) -> Self {
        let mut wanted_names = HashSet::new();
        for table in compared.pairs.iter().map(|pair| &pair.new) {
            wanted_names.insert(table.name.clone());
            wanted_names.extend(table.indexes.iter().map(|index| table.name.beside(&index.name)));
        }

        Self {
            compared,
            options,
            facts,
            positions: compared.positions(),
            states: Vec::with_capacity(compared.pairs.len()),
            unsettled_enums: HashSet::new(),
            replaced_enums: HashSet::new(),
            wanted_names,
            dropped_indexes: HashMap::new(),
            moved: HashSet::new(),
            steps: Vec::new(),
            kept: compared.kept.clone(),
            conflicts: Vec::new(),
            refusals: Vec::new(),
            warnings: Vec::new(),
        }
    }

    /// Makes the plan from the facts that are known so far. The steps are sorted by their [`Slot`]
    /// at the end.
    fn run(mut self) -> Result<Planned, Error> {
        self.create_namespaces();
        self.plan_enums();
        self.rename_tables();
        self.drop_tables();
        self.place_tables();

        // Parents come before their children, which start from their state.
        let table_count = self.compared.pairs.len();
        for at in 0..table_count {
            self.states.push(self.inherited_state(at));
            self.plan_table(at);
            self.plan_checks(at);
            self.plan_indexes(at);
        }
        // A foreign key also depends on the state of the table that it references.
        for at in 0..table_count {
            self.plan_foreign_keys(at);
        }

        self.join_unused_labels();
        let max_statements = self.max_statements_per_transaction();
        step::arrange(&mut self.steps, max_statements);

        let statements = self.steps.iter().map(|step| step.statement.clone()).collect();
        let mut plan = Plan { statements, kept: self.kept };
        self.compared.matched.report_swaps(&mut plan, &mut self.conflicts);

        if !self.conflicts.is_empty() {
            return Err(Error::Conflicts(self.conflicts));
        }
        if !self.refusals.is_empty() {
            return Err(Error::Definitions(self.refusals));
        }
        Ok(Planned { plan, steps: self.steps, warnings: self.warnings })
    }

    /// Returns the number of statements that the server has locks for, or `usize::MAX` if that is
    /// unknown. A new table takes about six locks.
    fn max_statements_per_transaction(&mut self) -> usize {
        const QUERY: &str = "SELECT current_setting('max_locks_per_transaction')::int \
                             * current_setting('max_connections')::int / 6";
        // An empty plan needs no query.
        if self.steps.is_empty() {
            return usize::MAX;
        }
        let Some(Ok(rows)) = self.facts.ask(QUERY) else { return usize::MAX };
        rows.first().and_then(|row| row.value().parse().ok()).unwrap_or(usize::MAX)
    }

    /// Returns the state with which a table starts. A change of a parent's column also changes that
    /// of its children.
    fn inherited_state(&self, at: usize) -> State {
        let mut state = State { is_locked: self.moved.contains(&at), ..State::default() };
        for parent in self.parents(at).map(|parent| self.states[parent].clone()) {
            state.depth = state.depth.max(parent.depth + 1);
            state.values.extend(parent.values);
            state.dropped.extend(parent.dropped);
            state.retyped.extend(parent.retyped);
            state.converted.extend(parent.converted);
            state.passed_on.extend(parent.passed_on);
            state.is_locked |= parent.is_locked;
        }

        if self.changes_parents(at) {
            // The table is attached only after its new parents have changed, so those changes don't
            // reach it. It stays locked, because attaching it builds its missing indexes at once.
            return State { depth: state.depth, is_locked: true, ..State::default() };
        }
        state
    }

    /// Whether an existing table gets other parents, or another partition bound.
    fn changes_parents(&self, at: usize) -> bool {
        let (new, Some(old)) = self.pair(at) else { return false };
        new.parents != old.parents || new.bound != old.bound
    }

    /// Returns the wanted table and the existing one.
    fn pair(&self, at: usize) -> (&'a Table, Option<&'a Table>) {
        let pair = &self.compared.pairs[at];
        (&pair.new, pair.old.as_ref())
    }

    fn wanted_table(&self, at: usize) -> &'a Table {
        &self.compared.pairs[at].new
    }

    /// Returns the existing table, or `None` if the plan creates it.
    fn existing_table(&self, at: usize) -> Option<&'a Table> {
        self.compared.pairs[at].old.as_ref()
    }

    /// Returns the positions of a table's wanted parents. A parent outside the plan has none.
    fn parents(&self, at: usize) -> impl Iterator<Item = usize> {
        self.wanted_table(at).parents.iter().filter_map(|name| self.positions.get(name).copied())
    }

    /// Returns a name as plans and messages show it: without the connection's own namespace.
    fn label(&self, name: &Name) -> String {
        name.label(&self.compared.home)
    }

    fn key(&self, name: &Name) -> TableKey {
        self.compared.naming.key_in(Some(&name.namespace), &name.name)
    }

    /// Reports a difference in a table or a type that the plan leaves unchanged.
    fn keep(&mut self, name: &Name, reason: String) {
        self.kept.push(Kept { table: self.label(name), reason });
    }

    /// Adds a step on a wanted table.
    fn add(&mut self, at: usize, step: Step) {
        let (new, old) = self.pair(at);
        self.add_on(old.unwrap_or(new), step);
    }

    /// Adds a step on any table, and completes its cost and the risk of its changes.
    ///
    /// `table` is the existing one if there is one. Only that has an identifier and a size estimate.
    fn add_on(&mut self, table: &Table, mut step: Step) {
        step.statement.table = self.label(&table.name);
        step.statement.estimate = table.estimate;

        let is_new_table = table.oid == 0;
        if is_new_table {
            // No other session can see the new table, so only a lock on another table counts.
            step.cost.work = Work::None;
            if step.tables.is_empty() {
                step.cost.lock = None;
            }
        } else {
            step.tables.push(table.oid);
        }

        // Writes wait while the statement reads or rewrites all rows.
        if step.cost.work != Work::None && step.cost.blocks_writes() {
            for change in &mut step.statement.changes {
                change.risk = change.risk.max(Risk::Rebuild);
            }
        }
        self.steps.push(step);
    }
}

/// Returns the existing keys that [`pair_keys`] has given to no wanted one.
fn unpaired_keys<'k, T>(old: &'k [T], sources: &[Option<usize>]) -> Vec<&'k T> {
    let mut unpaired = Vec::new();
    for (position, key) in old.iter().enumerate() {
        if !sources.contains(&Some(position)) {
            unpaired.push(key);
        }
    }
    unpaired
}

/// Tells whether a wanted key (the first argument) can be made from an existing one.
type Rule<'a, T> = &'a dyn Fn(&T, &T) -> bool;

/// Pairs each wanted index or constraint with an existing one that no other has taken. Returns for
/// each wanted key the position in `old`, or `None` if it must be created.
///
/// Each rule is tried on all keys before the next one, so that a loose match never takes the exact
/// match of another key.
fn pair_keys<T>(new: &[T], old: &[T], rules: &[Rule<'_, T>]) -> Vec<Option<usize>> {
    let mut sources: Vec<Option<usize>> = vec![None; new.len()];
    for rule in rules {
        for (at, key) in new.iter().enumerate() {
            if sources[at].is_some() {
                continue;
            }
            let source = (0..old.len())
                .find(|&position| rule(key, &old[position]) && !sources.contains(&Some(position)));
            sources[at] = source;
        }
    }
    sources
}
