//! Groups the statements of a plan by the existing table that they change.

use std::collections::BTreeMap;

use super::Pass;
use crate::Connection;
use crate::declared::{Table, TableName};
use crate::naming::{TableKey, parse_name};
use crate::plan::{Change, Effect, Error, Plan};
use crate::release::model::usage::{former_name, without_history};

/// The statements of a plan for one existing table.
pub(crate) struct TableStatements {
    /// The table's name before the plan runs.
    pub(crate) stored: TableName,
    /// The key of that name.
    pub(crate) key: TableKey,
    /// The table's definition after the plan has run, or `None` if the plan drops it.
    pub(crate) planned: Option<Table>,
    /// The table's present definition, if the review of drops has needed it.
    pub(crate) actual: Option<Table>,
    /// The indexes of this table's statements in the plan.
    pub(crate) statement_indexes: Vec<usize>,
}

impl TableStatements {
    /// Groups the statements of a pass, in the order of the tables' keys. New tables are left out.
    pub(crate) fn all(Pass { plan, survey, .. }: &Pass) -> Vec<Self> {
        let naming = survey.naming();
        let mut groups = BTreeMap::<TableKey, Vec<usize>>::new();
        for (at, statement) in plan.statements.iter().enumerate() {
            groups.entry(naming.parse(&statement.table)).or_default().push(at);
        }

        let planned_tables = naming.index(&survey.bridge.tables);
        let mut all = Vec::new();
        for (key, statement_indexes) in groups {
            let effects: Vec<_> =
                statement_indexes.iter().map(|&at| plan.statements[at].effect()).collect();
            let mut planned = None;
            let stored = if effects.contains(&Effect::Drop) {
                parse_name(&plan.statements[statement_indexes[0]].table)
            } else if let Some(&table) = planned_tables.get(&key)
                && !effects.contains(&Effect::Create)
            {
                planned = Some(table.clone());
                match former_name(table) {
                    Some(former) if effects.contains(&Effect::Rename) => former,
                    _ => table.full_name(),
                }
            } else {
                continue;
            };
            all.push(Self {
                key: naming.key(&stored),
                stored,
                planned,
                actual: None,
                statement_indexes,
            });
        }
        all
    }

    /// Returns the changes of this table in `plan`.
    pub(crate) fn changes<'a>(&self, plan: &'a Plan) -> impl Iterator<Item = &'a Change> {
        self.statement_indexes.iter().flat_map(|at| &plan.statements[*at].changes)
    }
}

/// Reads the current definitions of existing tables. Where a definition is equivalent to the
/// planned one, it is expressed in the same way, so that the two can be compared.
pub(crate) async fn describe(
    connection: &mut Connection,
    tables: &[(&TableStatements, &Table)],
) -> Result<Vec<Table>, Error> {
    let named: Vec<_> = tables
        .iter()
        .map(|(changed_table, planned)| Table {
            name: changed_table.stored.name.clone(),
            ..without_history(planned)
        })
        .collect();
    Ok(connection.describe_quietly(&named, None).await?.tables)
}
