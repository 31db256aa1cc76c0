//! Predicts the SQL that a sync will run after its first plan, without changing the database.

use crate::Connection;
use crate::declared::Table;
use crate::naming::{Naming, TableKey};
use crate::plan::{
    Allow, Change, Edit, Effect, Error, Kept, Object, Plan, Statement, Work, refused, split_alter,
};
use crate::release::bridge::{Bridge, Late};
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
    /// The changes from the present tables to the final ones.
    pub(crate) whole: Plan,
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
    pub fn keeps(&self, kept: &Kept) -> bool {
        self.whole.kept.contains(kept) || self.changes.iter().all(|(table, _)| *table != kept.table)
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
        let mut statements = Vec::new();
        let mut whole = Plan::default();
        let mut changes = Vec::new();
        let mut losses = Vec::new();
        let mut heavy = Vec::new();
        // A plan that only lacks a flag is reviewed, and then applied with it.
        let is_hopeless = pass.has_refusals() || !refused(&pass.plan, Allow::ALL).is_empty();
        if pass.survey.has_only_statements() || is_hopeless {
            return Ok(Forecast::default());
        }
        let dialect = connection.dialect();
        let naming = pass.survey.naming();
        let mut release = self.clone();
        let mut facts = pass.survey.facts.clone();
        let mut bridge = release.decide(&facts);
        let mut stale = bridge.stale.clone();
        let late = std::mem::take(&mut release.learned.late);
        for _ in 0..HORIZON {
            let mut actual: Vec<_> = bridge.tables.iter().map(without_history).collect();
            facts.faults.clear();
            for (task, table) in bridge.due_tasks(naming) {
                statements.extend(task.statements(dialect, table));
                facts
                    .records
                    .transitions
                    .retain(|transition| transition.number != task.transition.number);
                if let Some(Operation::Store(transition)) = task.operations(dialect, table).pop() {
                    facts.records.transitions.push(transition);
                }
                let target = task.transition.target.clone();
                match task.action {
                    Action::Fill(_) => {
                        _ = release.learned.filled.insert((task.key.clone(), target));
                    }
                    Action::ReplaceAlias => {
                        let renamed =
                            actual.iter_mut().filter(|table| naming.of(table) == task.key);
                        renamed.for_each(|table| table.name.clone_from(&target));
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
        let present = &pass.survey.bridge.tables;
        let under_present_name = |(last, first): (&Table, &Table)| {
            let named = if late.tables.contains(&naming.of(last)) { last } else { first };
            Table {
                name: named.name.clone(),
                renamed_from: named.renamed_from.clone(),
                ..last.clone()
            }
        };
        let tables: Vec<_> = bridge.tables.iter().zip(present).map(under_present_name).collect();
        match connection.plan(&tables, &release.options(&bridge, &facts)).await {
            Ok(plan) => {
                let planned = naming.index(&tables);
                for later in &plan.statements {
                    let table = planned.get(&naming.parse(&later.table)).copied();
                    let Some(rest) = remainder(connection, later, &pass.plan, table) else {
                        continue;
                    };
                    let comment = rest.cost.as_ref().map(|cost| format!("/* {cost} */ "));
                    statements.push(comment.unwrap_or_default() + &rest.sql);
                    if let Some(cost) = rest.cost.filter(|_| rest.is_heavy) {
                        let mut statement = later.clone();
                        statement.changes.retain(|change| {
                            let name = change.object().kind_and_name().1;
                            name.is_none_or(|name| mentions(&rest.sql, name))
                        });
                        let is_named = !statement.changes.is_empty();
                        heavy.push((if is_named { statement } else { later.clone() }, cost));
                    }
                }
                let bridge = Bridge { tables, stale, ..Bridge::default() };
                let survey =
                    Survey { facts: pass.survey.facts.clone(), bridge, has_started: false };
                let mut last = Pass { plan, ..Pass::new(survey, &pass.allow) };
                Box::pin(self.review_drops(connection, &mut last)).await?;
                changes = later_changes(&pass.plan, &last);
                losses.clone_from(&changes);
                losses
                    .retain(|(table, change)| is_loss(&last, &late, &naming.parse(table), change));
                whole = last.plan;
            }
            Err(error) => {
                statements.push(format!("-- the later changes can't be planned yet: {error}"));
            }
        }
        // Plan the first pass again: the connection remembers statement costs only for its latest
        // plan, and the caller needs those of the first pass.
        connection.plan(present, &self.options(&pass.survey.bridge, &pass.survey.facts)).await?;
        connection.take_warnings();
        Ok(Forecast { statements, whole, changes, losses, heavy })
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
