//! Predicts the SQL that a sync will run after its first plan, without changing the database.

use std::collections::{BTreeMap, BTreeSet};

use crate::Connection;
use crate::declared::Table;
use crate::naming::{Naming, TableKey};
use crate::plan::{
    Allow, Change, Edit, Effect, Error, Kept, Object, Options, Plan, Statement, Work, refused,
    split_alter,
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

    /// Whether a later change drops or renames anything.
    #[must_use]
    pub fn drops_or_renames(&self) -> bool {
        self.whole.drops_or_renames()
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

        let Simulation { statements, end, facts, renamed, replaced_views } =
            self.simulate(connection, &pass.survey);
        let mut forecast = Forecast {
            task_statements: statements.len(),
            statements,
            renamed,
            ..Forecast::default()
        };
        let options = Options { replaced_views, ..self.options(&end, &facts) };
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

    /// Takes the passes after the survey `first` without a database, until one has no tasks.
    fn simulate(&self, connection: &Connection, first: &Survey) -> Simulation {
        let dialect = connection.dialect();
        let naming = first.naming();
        let mut release = self.clone();
        let mut facts = first.facts.clone();
        let mut bridge = release.decide(&facts);
        release.learned.late = Late::default();

        let mut statements = Vec::new();
        let mut stale = bridge.stale.clone();
        let mut replaced_views = BTreeSet::new();
        for _ in 0..HORIZON {
            let mut actual: Vec<_> = bridge.tables.iter().map(without_history).collect();
            facts.faults.clear();
            for (task, table) in bridge.due_tasks(naming) {
                statements.extend(task.statements(dialect, table));
                let transitions = &mut facts.records.transitions;
                transitions.retain(|transition| transition.number != task.transition.number);
                if let Some(Operation::Store(transition)) = task.operations(dialect, table).pop() {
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
                    _ => {}
                }
            }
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
        Simulation { statements, end, facts, renamed, replaced_views }
    }
}

/// The result of [`Release::simulate`].
struct Simulation {
    /// The SQL of all tasks.
    statements: Vec<String>,
    /// The final tables, and the old columns of all finished renames.
    end: Bridge,
    /// The facts of the last pass.
    facts: Facts,
    /// See [`Forecast::renamed`].
    renamed: BTreeMap<TableKey, TableKey>,
    /// The views whose tables have taken their names.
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
            if later.effect() == Effect::Rename && replaced_views.contains(&key) {
                continue;
            }
            let Some(rest) = remainder(connection, later, first, last.survey.planned(&key)) else {
                continue;
            };
            let comment = rest.cost.as_ref().map(|cost| format!("/* {cost} */ "));
            self.statements.push(comment.unwrap_or_default() + &rest.sql);

            if let Some(cost) = rest.cost.filter(|_| rest.is_heavy) {
                let mut statement = later.clone();
                statement.changes.retain(|change| {
                    let name = change.object().kind_and_name().1;
                    name.is_none_or(|name| mentions(&rest.sql, name))
                });
                let is_named = !statement.changes.is_empty();
                self.heavy.push((if is_named { statement } else { later.clone() }, cost));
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

/// Returns the changes that `last` has and `first` lacks.
fn later_changes(first: &Plan, last: &Pass) -> Vec<(String, Change)> {
    let naming = last.survey.naming();
    let planned = naming.index(&last.survey.bridge.tables);
    let is_later = |(table, change): &(&str, &Change)| {
        let own = planned.get(&naming.parse(table)).copied();
        // The first plan adds a column in a provisional form.
        let is_same = |(name, other): (&str, &Change)| {
            is_one_table(naming, name, table, own)
                && other.object == change.object
                && (other.edit == change.edit
                    || matches!((&other.edit, &change.edit), (Edit::Add(_), Edit::Add(_))))
        };
        !first.changes_by_table().any(is_same)
    };
    let changes = last.plan.changes_by_table().filter(is_later);
    changes.map(|(table, change)| (table.to_owned(), change.clone())).collect()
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
        let is_late = |(own, field): &(TableKey, String)| own == table && field == name;
        if last.survey.bridge.is_stale(table, name) {
            return false;
        }
        if late.values.iter().chain(&late.names).any(is_late) && change.is_refused(&[]) {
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
    /// See [`Cost::is_heavy`](crate::plan::Cost::is_heavy).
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
    let earlier = first
        .statements
        .iter()
        .filter(|one| is_one_table(&naming, &one.table, &later.table, table));
    if earlier.clone().any(|first| first.sql == later.sql) {
        return None;
    }
    // The cost of `later` includes the first plan's changes, and the `NULL`s before the backfill.
    let is_new = |change: &&Change| {
        let mut done = earlier.clone().flat_map(|first| &first.changes);
        !done.any(|done| done.object == change.object && done.edit == change.edit)
    };
    let new: Vec<_> = later.changes.iter().filter(is_new).map(|change| &change.edit).collect();
    let is_light = |edit: &&Edit| {
        dialect.requires_in_place() && matches!(edit, Edit::NotNull { .. } | Edit::Drop(_))
    };
    let is_spared = later.effect() != Effect::Rebuild && new.iter().all(is_light);
    let mut cost = connection.cost(later).filter(|cost| cost.work != Work::None && !is_spared);
    cost.iter_mut().for_each(|cost| cost.is_estimate |= new.len() < later.changes.len());
    let mut is_heavy = cost.is_some_and(|cost| cost.is_heavy());
    let mut cost = cost.map(|cost| cost.to_string());
    let mut requires =
        new.iter().any(|edit| matches!(edit, Edit::NotNull { is_required: true, .. }));
    let Some((head, clauses)) = split_alter(&later.sql) else {
        return Some(Remainder { sql: later.sql.clone(), cost, is_heavy });
    };
    let changes = earlier.clone().flat_map(|first| &first.changes);
    let added: Vec<_> = changes
        .filter_map(|change| {
            let (Object::Column(name), Edit::Add(_)) = (change.object(), &change.edit) else {
                return None;
            };
            table?.column(name)
        })
        .collect();
    let done: Vec<_> = earlier
        .filter_map(|first| split_alter(&first.sql))
        .flat_map(|(_, clauses)| clauses)
        .collect();
    let mut rest = Vec::new();
    for clause in clauses.into_iter().filter(|clause| !done.contains(clause)) {
        // The first plan has added the column in a provisional form, so this clause is rewritten.
        let is_its_clause =
            |name| clause.starts_with(&format!("ADD COLUMN {} ", dialect.identifier(name)));
        let Some(column) = added.iter().find(|column| is_its_clause(&column.name)) else {
            rest.push(clause.to_owned());
            continue;
        };
        rest.extend(dialect.redefine(column, &clause["ADD COLUMN ".len()..]));
        requires |= !column.nullable;
    }
    if requires && !is_heavy {
        is_heavy = !dialect.requires_in_place();
        let work = if is_heavy { "copies" } else { "scans" };
        cost = Some(format!("{work} the table (an estimate)"));
    }
    (!rest.is_empty()).then(|| Remainder {
        sql: format!("{head} {}", rest.join(", ")),
        cost,
        is_heavy,
    })
}
