//! Predicts the SQL that a sync will run after its first plan, without changing the database.

use std::collections::{BTreeMap, BTreeSet};

use crate::Connection;
use crate::declared::{Column, Table};
use crate::naming::{Naming, TableKey};
use crate::plan::options::Revision;
use crate::plan::{
    Allow, Change, Cost, Edit, Effect, Error, Kept, Object, Options, Plan, Statement, Work,
    refused, split_alter,
};
use crate::release::bridge::{Bridge, Late};
use crate::release::facts::Facts;
use crate::release::model::expression::mentions;
use crate::release::model::transition::Action;
use crate::release::model::usage::without_history;
use crate::release::tasks::operations::Operation;
use crate::release::{Pass, Release, Survey};

/// The maximum number of passes that a forecast simulates.
const HORIZON: usize = 24;

/// The part of a sync that follows its first plan.
#[derive(Debug, Default)]
pub struct Forecast {
    /// The SQL, in order. A statement may begin with its cost in a comment.
    pub statements: Vec<String>,
    /// The names of the triggers, by the position of each statement that has their bodies.
    pub triggers: BTreeMap<usize, String>,
    /// The number of the first statements that work on triggers, views and rows.
    pub(crate) task_statements: usize,
    /// The changes from the present tables to the final ones.
    pub(crate) whole: Plan,
    /// The final key of each table that a later pass renames, by its present one.
    renamed: BTreeMap<TableKey, TableKey>,
    /// The changes that the first plan lacks, with their tables.
    pub changes: Vec<(String, Change)>,
    /// Those among them that lose values, need a permission or end a constraint.
    pub losses: Vec<(String, Change)>,
    /// The statements that copy their table or block its writes for a scan, each with that cost.
    pub heavy: Vec<(Statement, String)>,
}

impl Forecast {
    /// Whether a difference that the first plan keeps is still there at the end.
    #[must_use]
    pub fn keeps(&self, naming: &Naming, kept: &Kept) -> bool {
        let present = naming.parse(&kept.table);
        let last = self.renamed.get(&present).unwrap_or(&present);
        let is_its = |table: &str| naming.parse(table) == *last;
        self.whole.kept.iter().any(|other| is_its(&other.table) && other.reason == kept.reason)
            || !self.changes.iter().any(|(table, _)| is_its(table))
    }
}

impl Release {
    /// Returns the SQL that would follow the first plan.
    ///
    /// First come the statements for triggers, views and backfills of all passes. Then come the
    /// remaining schema changes, planned as a single step from the current state of the database.
    ///
    /// # Errors
    /// As [`Connection::plan`].
    pub async fn forecast(
        &self,
        connection: &mut Connection,
        pass: &Pass,
    ) -> Result<Forecast, Error> {
        // A plan that only lacks a flag is reviewed, and then applied with it.
        let is_hopeless = pass.has_refusals() || !refused(&pass.plan, Allow::ALL).is_empty();
        if pass.survey.has_only_statements() || is_hopeless {
            return Ok(Forecast::default());
        }

        let Simulation { statements, triggers, end, facts, renamed, replaced_views } =
            self.simulate(connection, &pass.survey);
        let mut forecast = Forecast {
            task_statements: statements.len(),
            statements,
            triggers,
            renamed,
            ..Forecast::default()
        };

        // Plan the way from the present tables to the final ones, and keep the part of it that the
        // first plan doesn't make.
        let follows_additions =
            !self.options.saved_revision.is_some_and(Revision::stops_at_random_defaults);
        let options = Options { follows_additions, replaced_views, ..self.options(&end, &facts) };
        match connection.plan(&end.tables, &options).await {
            Ok(plan) => {
                let bridge = Bridge { tables: end.tables, stale: end.stale, ..Bridge::default() };
                let survey =
                    Survey { facts: pass.survey.facts.clone(), bridge, has_started: false };
                let mut last = Pass { plan, ..Pass::new(survey, &pass.allow) };
                forecast.add_statements(connection, &pass.plan, &last, &options.replaced_views);
                Box::pin(self.review_drops(connection, &mut last)).await?;
                forecast.add_changes(&pass.plan, last, &self.learned.late);
            }
            Err(error) => {
                forecast
                    .statements
                    .push(format!("-- the later changes can't be planned yet: {error}"));
            }
        }

        // Plan the first pass again: the connection remembers statement costs only for its latest
        // plan, and the caller needs those of the first pass.
        let Survey { bridge, facts, .. } = &pass.survey;
        connection.plan(&bridge.tables, &self.options(bridge, facts)).await?;
        connection.take_warnings();
        Ok(forecast)
    }

    /// Simulates the pass of the survey `first` and those after it, until one has no tasks. It runs
    /// no SQL.
    fn simulate(&self, connection: &Connection, first: &Survey) -> Simulation {
        let dialect = connection.dialect();
        let naming = first.naming();
        let mut release = self.clone();
        let mut facts = first.facts.clone();
        let mut bridge = release.decide(&facts);
        release.learned.late = Late::default();

        let mut statements = Vec::new();
        let mut triggers = BTreeMap::new();
        let mut stale = bridge.stale.clone();
        let mut replaced_views = BTreeSet::new();
        for _ in 0..HORIZON {
            // Assume that the statements of the pass have run, and that its tasks repair all faults.
            let mut actual: Vec<_> = bridge.tables.iter().map(without_history).collect();
            facts.faults.clear();
            for (task, table) in bridge.due_tasks(naming) {
                let mut operations = task.operations(dialect, table);
                for operation in &operations {
                    if let Operation::CreateTrigger(_) | Operation::ReplaceTrigger(_) = operation {
                        triggers.insert(statements.len(), task.transition.name());
                    }
                    statements.extend(operation.statement(dialect, table));
                }

                // A transition keeps a record only if the last operation of its task stores one.
                let transitions = &mut facts.records.transitions;
                transitions.retain(|transition| transition.number != task.transition.number);
                if let Some(Operation::Store(transition)) = operations.pop() {
                    transitions.push(transition);
                }

                let target = &task.transition.target;
                match task.action {
                    Action::Fill(_) => {
                        release.learned.filled.insert((task.key.clone(), target.clone()));
                    }
                    Action::ReplaceAlias => {
                        rename_table(naming, &mut actual, &task.key, target);
                        replaced_views.insert(task.transition.view_key(naming));
                    }
                    Action::DropAlias => {
                        replaced_views.insert(task.transition.view_key(naming));
                    }
                    _ => {}
                }
            }

            // Decide on the next pass from the simulated state.
            facts.set_actual(actual);
            bridge = release.decide(&facts);
            stale.extend(bridge.stale.clone());
            if bridge.tasks.is_empty() {
                break;
            }
        }

        // The planner starts from the database as it is, so it must be told the present names.
        let mut renamed = BTreeMap::new();
        for (last, present) in bridge.tables.iter_mut().zip(&first.bridge.tables) {
            if facts.is_same(last, present) {
                last.renamed_from.clone_from(&present.renamed_from);
                continue;
            }
            last.renamed_from = Some(present.name.clone());
            renamed.insert(naming.of(present), naming.of(last));
        }
        let under_final_name =
            |(table, column)| (renamed.get(&table).cloned().unwrap_or(table), column);
        let end = Bridge { stale: stale.into_iter().map(under_final_name).collect(), ..bridge };
        Simulation { statements, triggers, end, facts, renamed, replaced_views }
    }
}

/// The result of [`Release::simulate`].
struct Simulation {
    /// The SQL of all tasks.
    statements: Vec<String>,
    /// See [`Forecast::triggers`].
    triggers: BTreeMap<usize, String>,
    /// The final tables, and the old columns of all finished renames.
    end: Bridge,
    /// The facts of the last pass.
    facts: Facts,
    /// See [`Forecast::renamed`].
    renamed: BTreeMap<TableKey, TableKey>,
    /// The views that are gone, because their tables have taken their names or are to be dropped.
    replaced_views: BTreeSet<TableKey>,
}

/// Renames a table as the server does, also in the foreign keys that refer to it.
fn rename_table(naming: &Naming, tables: &mut [Table], old: &TableKey, new: &str) {
    for table in tables {
        if naming.of(table) == *old {
            new.clone_into(&mut table.name);
        }
        for key in table.foreign_keys.iter_mut().filter(|key| naming.key(&key.parent) == *old) {
            new.clone_into(&mut key.parent.name);
        }
    }
}

impl Forecast {
    /// Adds the statements of `last` that neither the plan `first` nor a task makes.
    fn add_statements(
        &mut self,
        connection: &Connection,
        first: &Plan,
        last: &Pass,
        replaced_views: &BTreeSet<TableKey>,
    ) {
        let naming = last.survey.naming();
        for later in &last.plan.statements {
            let key = naming.parse(&later.table);
            // The task that replaces the view renames the table too.
            if later.effect() == Effect::Rename && replaced_views.contains(&key) {
                continue;
            }
            let Some(rest) = remainder(connection, later, first, last.survey.planned(&key)) else {
                continue;
            };
            let comment = rest.cost.as_ref().map(|cost| format!("/* {cost} */ "));
            self.statements.push(comment.unwrap_or_default() + &rest.sql);

            if rest.is_heavy
                && let Some(cost) = rest.cost
            {
                self.heavy.push((with_changes_of(later, &rest.sql), cost));
            }
        }
    }

    /// Adds the reviewed changes of `last` that the plan `first` lacks.
    fn add_changes(&mut self, first: &Plan, last: Pass, late: &Late) {
        let naming = last.survey.naming();
        self.changes = later_changes(first, &last);
        self.losses.clone_from(&self.changes);
        self.losses.retain(|(table, change)| is_loss(&last, late, &naming.parse(table), change));
        self.whole = last.plan;
    }
}

/// Returns a copy of a statement without the changes of the named objects that `sql` doesn't
/// mention. It keeps all changes if none would be left, because a statement needs one.
fn with_changes_of(statement: &Statement, sql: &str) -> Statement {
    let mut reduced = statement.clone();
    reduced.changes.retain(|change| {
        let name = change.object().kind_and_name().1;
        name.is_none_or(|name| mentions(sql, name))
    });
    if reduced.changes.is_empty() { statement.clone() } else { reduced }
}

/// Returns the changes that `last` has and `first` lacks.
fn later_changes(first: &Plan, last: &Pass) -> Vec<(String, Change)> {
    let naming = last.survey.naming();
    let planned = naming.index(&last.survey.bridge.tables);
    let mut later = Vec::new();
    for (table, change) in last.plan.changes_by_table() {
        let own = planned.get(&naming.parse(table)).copied();
        let is_in_first_plan = first.changes_by_table().any(|(earlier_table, earlier)| {
            is_one_table(naming, earlier_table, table, own) && is_one_change(earlier, change)
        });
        if !is_in_first_plan {
            later.push((table.to_owned(), change.clone()));
        }
    }
    later
}

/// Whether a change of the first plan is the change `later` of the same table.
fn is_one_change(earlier: &Change, later: &Change) -> bool {
    // The first plan adds a column in a provisional form, so two additions may differ.
    let are_additions = matches!((&earlier.edit, &later.edit), (Edit::Add(_), Edit::Add(_)));
    earlier.object == later.object && (are_additions || earlier.edit == later.edit)
}

/// Whether the table `earlier` of the first plan is the table `later`, whose definition is `own`.
fn is_one_table(naming: &Naming, earlier: &str, later: &str, own: Option<&Table>) -> bool {
    let earlier = naming.parse(earlier);
    earlier == naming.parse(later) || own.and_then(|own| naming.former(own).next()) == Some(earlier)
}

/// Whether a later change is a loss. The old column of a rename has a copy, and the `NULL`s of a
/// backfilled column will be gone.
fn is_loss(last: &Pass, late: &Late, table: &TableKey, change: &Change) -> bool {
    if let Object::Column(name) = change.object() {
        if last.survey.bridge.is_stale(table, name) {
            return false;
        }
        // A change that waits for a `fill` isn't in the first plan, so its refusal shows only here.
        let mut late_fields = late.values.iter().chain(&late.names);
        let is_late = late_fields.any(|(own, field)| own == table && field == name);
        if is_late && change.is_refused(&[]) {
            return true;
        }
    }
    change.allow == Some(Allow::Drop) || !change.lost_constraints.is_empty()
}

/// The part of a later statement that the first plan doesn't already do.
struct Remainder {
    sql: String,
    /// The cost as text, if rows are read or written.
    cost: Option<String>,
    /// See [`Cost::is_heavy`].
    is_heavy: bool,
}

/// Returns `None` if the plan `first` leaves nothing of the statement `later`.
fn remainder(
    connection: &Connection,
    later: &Statement,
    first: &Plan,
    table: Option<&Table>,
) -> Option<Remainder> {
    let dialect = connection.dialect();
    let naming = connection.naming();
    let earlier: Vec<&Statement> = first
        .statements
        .iter()
        .filter(|statement| is_one_table(&naming, &statement.table, &later.table, table))
        .collect();
    if earlier.iter().any(|statement| statement.sql == later.sql) {
        return None;
    }

    let mut new_edits = Vec::new();
    for change in &later.changes {
        let mut done = earlier.iter().flat_map(|statement| &statement.changes);
        if !done.any(|done| done.object == change.object && done.edit == change.edit) {
            new_edits.push(&change.edit);
        }
    }
    let cost = remaining_cost(connection, later, &new_edits);
    let mut is_heavy = cost.is_some_and(|cost| cost.is_heavy());
    let mut cost = cost.map(|cost| cost.to_string());

    // Only an `ALTER TABLE` can be reduced to some of its clauses.
    let Some((head, clauses)) = split_alter(&later.sql) else {
        return Some(Remainder { sql: later.sql.clone(), cost, is_heavy });
    };
    let added = added_columns(&earlier, table);
    let done_clauses: Vec<&str> = earlier
        .iter()
        .filter_map(|statement| split_alter(&statement.sql))
        .flat_map(|(_, clauses)| clauses)
        .collect();

    let mut sets_not_null =
        new_edits.iter().any(|edit| matches!(edit, Edit::NotNull { is_required: true, .. }));
    let mut rest = Vec::new();
    for clause in clauses.into_iter().filter(|clause| !done_clauses.contains(clause)) {
        let added_column = added.iter().find(|column| {
            clause.starts_with(&format!("ADD COLUMN {} ", dialect.identifier(&column.name)))
        });
        if let Some(column) = added_column {
            // The first plan has added the column in a provisional form, so this clause is rewritten.
            rest.extend(dialect.redefine(column, &clause["ADD COLUMN ".len()..]));
            sets_not_null |= !column.nullable;
        } else {
            rest.push(clause.to_owned());
        }
    }
    if rest.is_empty() {
        return None;
    }

    // Making a column required reads or copies all rows, even if `later` as a whole wouldn't.
    if sets_not_null && !is_heavy {
        is_heavy = !dialect.requires_in_place();
        let work = if is_heavy { "copies" } else { "scans" };
        cost = Some(format!("{work} the table (an estimate)"));
    }
    Some(Remainder { sql: format!("{head} {}", rest.join(", ")), cost, is_heavy })
}

/// Returns the cost of `later` if only its `new_edits` are left to make. `None` if they need no
/// work on the rows, or are only drops and `NOT NULL`s that the database makes in place.
fn remaining_cost(connection: &Connection, later: &Statement, new_edits: &[&Edit]) -> Option<Cost> {
    // The cost of `later` includes the first plan's changes, and the `NULL`s before the backfill.
    let is_in_place = connection.dialect().requires_in_place();
    let has_only_light_edits = new_edits
        .iter()
        .all(|edit| is_in_place && matches!(edit, Edit::NotNull { .. } | Edit::Drop(_)));
    if has_only_light_edits && later.effect() != Effect::Rebuild {
        return None;
    }

    let mut cost = connection.cost(later)?;
    if cost.work == Work::None {
        return None;
    }
    cost.is_estimate |= new_edits.len() < later.changes.len();
    Some(cost)
}

/// Returns the columns that `statements` add, as their final `table` defines them.
fn added_columns<'a>(statements: &[&Statement], table: Option<&'a Table>) -> Vec<&'a Column> {
    let Some(table) = table else { return Vec::new() };
    let mut added = Vec::new();
    for change in statements.iter().flat_map(|statement| &statement.changes) {
        if let (Object::Column(name), Edit::Add(_)) = (change.object(), &change.edit) {
            added.extend(table.column(name));
        }
    }
    added
}
