//! Predicts the SQL that a sync will run after its first plan, without changing the database.

use super::bridge::without_history;
use super::operations::Operation;
use super::transition::Action;
use super::{Pass, Release};
use crate::Connection;
use crate::declared::Table;
use crate::declared::names::same_name;
use crate::plan::{
    Allow, Change, Edit, Error, Object, Plan, Statement, Work, refused, split_alter,
};

/// The maximum number of passes that a forecast simulates.
const HORIZON: usize = 24;

/// The part of a sync that follows its first plan.
#[derive(Debug, Default)]
pub struct Forecast {
    /// The SQL, in order. A statement may begin with its cost in a comment.
    pub statements: Vec<String>,
    /// The changes from the present tables to the final ones.
    pub(super) whole: Plan,
    /// The columns that are dropped after the first plan and need a permission, with their tables.
    pub drops: Vec<(String, Change)>,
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
        let mut drops = Vec::new();
        // A plan that only lacks a flag is reviewed, and then applied with it.
        let is_hopeless =
            !pass.survey.refusals().is_empty() || !refused(&pass.plan, Allow::ALL).is_empty();
        if pass.survey.has_only_statements() || is_hopeless {
            return Ok(Forecast::default());
        }
        let dialect = connection.dialect();
        let mut release = self.clone();
        let mut facts = pass.survey.facts.clone();
        let mut bridge = release.decide(&facts);
        let mut stale = bridge.stale.clone();
        for _ in 0..HORIZON {
            facts.actual = bridge.tables.iter().map(without_history).collect();
            facts.faults.clear();
            for (task, table) in bridge.due_tasks() {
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
                        _ = release.learned.filled.insert((table.name.clone(), target));
                    }
                    Action::ReplaceAlias => {
                        let renamed =
                            facts.actual.iter_mut().filter(|table| table.full_name() == task.table);
                        renamed.for_each(|table| table.name.clone_from(&target));
                    }
                    _ => {}
                }
            }
            bridge = release.decide(&facts);
            stale.extend(bridge.stale.clone());
            if bridge.tasks.is_empty() {
                break;
            }
        }
        let present = &pass.survey.bridge.tables;
        let under_present_name = |(last, first): (&Table, &Table)| Table {
            name: first.name.clone(),
            renamed_from: first.renamed_from.clone(),
            ..last.clone()
        };
        let tables = Vec::from_iter(bridge.tables.iter().zip(present).map(under_present_name));
        match connection.plan(&tables, &release.options(&bridge, &facts)).await {
            Ok(plan) => {
                for later in &plan.statements {
                    let table = tables
                        .iter()
                        .find(|table| same_name(&table.full_name().to_string(), &later.table));
                    statements.extend(remainder(connection, later, &pass.plan, table));
                }
                for (table, change) in plan.changes_by_table() {
                    if let (Object::Column(name), Edit::Drop(_)) = (change.object(), &change.edit)
                        && change.allow == Some(Allow::Drop)
                        && !stale.contains(&(table.to_lowercase(), name.to_lowercase()))
                        && !pass.plan.changes_by_table().any(|it| {
                            it.0 == table
                                && it.1.object == change.object
                                && it.1.edit == change.edit
                        })
                    {
                        let is_permitted = self.allows_drop(table, change);
                        drops.push((table.to_owned(), Change { is_permitted, ..change.clone() }));
                    }
                }
                whole = plan;
            }
            Err(error) => {
                statements.push(format!("-- the later changes can't be planned yet: {error}"));
            }
        }
        // Plan the first pass again: the connection remembers statement costs only for its latest
        // plan, and the caller needs those of the first pass.
        connection.plan(present, &self.options(&pass.survey.bridge, &pass.survey.facts)).await?;
        connection.take_warnings();
        Ok(Forecast { statements, whole, drops })
    }
}

/// Returns the part of the statement `later` that the plan `first` doesn't already do, preceded by
/// its cost as an SQL comment. Returns `None` if nothing remains.
fn remainder(
    connection: &Connection,
    later: &Statement,
    first: &Plan,
    table: Option<&Table>,
) -> Option<String> {
    let dialect = connection.dialect();
    let earlier = first.statements.iter().filter(|first| first.table == later.table);
    if earlier.clone().any(|first| first.sql == later.sql) {
        return None;
    }
    let cost = connection.cost(later).filter(|cost| cost.work != Work::None);
    let mut cost = cost.map(|cost| format!("/* {cost} */ "));
    let Some((head, clauses)) = split_alter(&later.sql) else {
        return Some(cost.unwrap_or_default() + &later.sql);
    };
    let changes = earlier.clone().flat_map(|first| &first.changes);
    let added = Vec::from_iter(changes.filter_map(|change| {
        let (Object::Column(name), Edit::Add(_)) = (change.object(), &change.edit) else {
            return None;
        };
        table?.column(name)
    }));
    let done = Vec::from_iter(
        earlier.filter_map(|first| split_alter(&first.sql)).flat_map(|(_, clauses)| clauses),
    );
    let mut rest = Vec::new();
    for clause in clauses.into_iter().filter(|clause| !done.contains(clause)) {
        // The first plan has added the column in a provisional form, so this clause is rewritten.
        let is_its_clause =
            |name| clause.starts_with(&format!("ADD COLUMN {} ", dialect.identifier(name)));
        let Some(column) = added.iter().find(|column| is_its_clause(&column.name)) else {
            rest.push(clause.to_owned());
            continue;
        };
        if let Some((clause, work)) = dialect.redefine(column, &clause["ADD COLUMN ".len()..]) {
            rest.push(clause);
            if !column.nullable {
                cost = Some(format!("/* {work} (an estimate) */ "));
            }
        }
    }
    (!rest.is_empty()).then(|| format!("{}{head} {}", cost.unwrap_or_default(), rest.join(", ")))
}
