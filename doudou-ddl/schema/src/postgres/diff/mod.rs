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
        if !facts.learn(session).await.map_err(|fault| fault.during("counting the rows"))? {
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
    positions: HashMap<Name, usize>,
    states: Vec<State>,
    /// The enum types that are created, replaced or extended, so that no query can use them yet.
    unsettled_enums: HashSet<&'a Name>,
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
        let names = compared.pairs.iter().map(|pair| &pair.new).flat_map(|table| {
            table
                .indexes
                .iter()
                .map(|index| table.name.beside(&index.name))
                .chain([table.name.clone()])
        });
        Self {
            compared,
            options,
            facts,
            positions: compared.positions(),
            states: Vec::with_capacity(compared.pairs.len()),
            unsettled_enums: HashSet::new(),
            replaced_enums: HashSet::new(),
            wanted_names: names.collect(),
            dropped_indexes: HashMap::new(),
            moved: HashSet::new(),
            steps: Vec::new(),
            kept: compared.kept.clone(),
            conflicts: Vec::new(),
            refusals: Vec::new(),
            warnings: Vec::new(),
        }
    }

    fn run(mut self) -> Result<Planned, Error> {
        self.namespaces();
        self.plan_enums();
        self.rename_tables();
        self.drop_tables();
        self.place_tables();
        for at in 0..self.compared.pairs.len() {
            self.states.push(self.inherited_state(at));
            self.plan_table(at);
            self.plan_checks(at);
            self.plan_indexes(at);
        }
        (0..self.compared.pairs.len()).for_each(|at| self.plan_foreign_keys(at));
        self.join_unused_labels();
        let most = self.most_statements();
        step::arrange(&mut self.steps, most);

        let statements = self.steps.iter().map(|step| step.statement.clone()).collect();
        let mut plan = Plan { statements, kept: self.kept };
        self.compared.matched.report_swaps(&mut plan, &mut self.conflicts);
        match (self.conflicts.is_empty(), self.refusals.is_empty()) {
            (false, _) => Err(Error::Conflicts(self.conflicts)),
            (_, false) => Err(Error::Definitions(self.refusals)),
            _ => Ok(Planned { plan, steps: self.steps, warnings: self.warnings }),
        }
    }

    /// Returns the number of statements that the server has locks for. A new table takes about six.
    fn most_statements(&mut self) -> usize {
        const QUERY: &str = "SELECT current_setting('max_locks_per_transaction')::int \
                             * current_setting('max_connections')::int / 6";
        let answer = (!self.steps.is_empty()).then(|| self.facts.ask(QUERY)).flatten();
        answer
            .and_then(|rows| rows.as_ref().ok()?.first()?.value().parse().ok())
            .unwrap_or(usize::MAX)
    }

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
        match self.pair(at) {
            // Attaching a table builds its missing indexes at once.
            (new, Some(old)) if new.parents != old.parents || new.bound != old.bound => {
                State { depth: state.depth, is_locked: true, ..State::default() }
            }
            _ => state,
        }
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

    /// Returns the wanted parents of a table.
    fn parents(&self, at: usize) -> impl Iterator<Item = usize> {
        self.wanted_table(at).parents.iter().filter_map(|name| self.positions.get(name).copied())
    }

    fn label(&self, name: &Name) -> String {
        name.label(&self.compared.home)
    }

    fn keep(&mut self, name: &Name, reason: String) {
        self.kept.push(Kept { table: self.label(name), reason });
    }

    /// Adds a step on a wanted table.
    fn add(&mut self, at: usize, step: Step) {
        let (new, old) = self.pair(at);
        self.add_on(old.unwrap_or(new), step);
    }

    fn add_on(&mut self, table: &Table, mut step: Step) {
        step.statement.table = self.label(&table.name);
        step.statement.estimate = table.estimate;
        if table.oid == 0 {
            // No other session can see the new table.
            step.cost.work = Work::None;
            step.cost.lock.take_if(|_| step.tables.is_empty());
        } else {
            step.tables.push(table.oid);
        }
        if step.cost.work != Work::None && step.cost.blocks_writes() {
            let changes = &mut step.statement.changes;
            changes.iter_mut().for_each(|change| change.risk = change.risk.max(Risk::Rebuild));
        }
        self.steps.push(step);
    }
}

/// Tells whether a wanted key can be made from an existing one.
type Rule<'a, T> = &'a dyn Fn(&T, &T) -> bool;

/// Pairs each wanted key with an existing one. `rules` are tried in order.
fn pair_keys<T>(new: &[T], old: &[T], rules: &[Rule<'_, T>]) -> Vec<Option<usize>> {
    let mut sources = vec![None; new.len()];
    for rule in rules {
        for (at, key) in new.iter().enumerate() {
            if sources[at].is_none() {
                let is_free = |old| !sources.contains(&Some(old));
                sources[at] = (0..old.len())
                    .find(|position| rule(key, &old[*position]) && is_free(*position));
            }
        }
    }
    sources
}
