//! Tests a backfill's SQL expressions before its column is added, so that errors are found while
//! the table is still unchanged.

use super::operations::Operation;
use crate::capacity::Capacity;
use crate::declared::{Table, Type};
use crate::dialect::Dialect;
use crate::dialect::trigger::{Filling, Formula};
use crate::release::model::expression::mentions;
use crate::release::model::transition::Task;
use crate::release::survey::Survey;
use crate::storage::Storage as _;

/// A dry run of a backfill, on a table that the pass hasn't changed yet.
pub(crate) struct Rehearsal<'a> {
    pub(crate) task: &'a Task,
    pub(crate) survey: &'a Survey,
    pub(crate) dialect: &'a dyn Dialect,
    pub(crate) actual: &'a Table,
    pub(crate) planned: &'a Table,
}

impl Rehearsal<'_> {
    /// Returns the queries that test a backfill's expressions for errors.
    pub(crate) fn operations(&self, filling: &Filling) -> Vec<Operation> {
        let Self { task, dialect, actual, .. } = *self;
        let Filling { value, down, .. } = &filling.strict(dialect);
        let mut operations: Vec<_> = down.iter().filter_map(|old| self.compile(old)).collect();
        let finds_rows =
            task.transition.fills_new_column() || actual.column(&value.column).is_some();
        if finds_rows
            && !self.reads_unfinished_table()
            && value.inputs.iter().all(|input| self.has_values(input))
        {
            operations.push(task.trial(
                dialect,
                &actual.full_name(),
                value,
                &task.unfilled(dialect),
            ));
            operations.extend(self.expect_fit(value));
            operations.extend(self.explain(value));
        } else {
            operations.extend(self.compile(value));
        }
        operations
    }

    /// Returns an `EXPLAIN UPDATE` that tests a formula with a subquery. It detects subqueries that
    /// read the updated table, which MySQL rejects.
    fn explain(&self, formula: &Formula) -> Option<Operation> {
        let Self { dialect, actual, planned, .. } = *self;
        let column = actual
            .columns
            .iter()
            .find(|column| column.generated.is_none() && column.auto.is_none())?;
        let query = format!(
            "EXPLAIN UPDATE {} AS {} SET {2} = CASE WHEN {3} IS NULL THEN {2} END",
            dialect.table(&actual.full_name()),
            dialect.identifier(&planned.name),
            dialect.identifier(&column.name),
            formula.enclosed()
        );
        let doing = format!("trying the `fill` of `{}`.`{}`", self.task.table, formula.column);
        mentions(&formula.sql, "select").then_some(Operation::Try { query, doing })
    }

    /// Whether the `fill` reads a column of another table that this pass has yet to add,
    /// rename or backfill. Such a `fill` can't be tested in advance, only just before its trigger is created.
    fn reads_unfinished_table(&self) -> bool {
        let Survey { bridge, facts, .. } = self.survey;
        let reads_new_name = |table: &Table| {
            let old = facts.table_of(table).filter(|old| facts.is_same(old, table));
            let key = facts.naming.of(table);
            table.columns.iter().any(|column| {
                self.task.reads(&key, &table.name, &column.name)
                    && old.is_none_or(|old| old.column(&column.name).is_none())
            })
        };
        let is_read =
            |other: &Task| self.task.reads(&other.key, &other.table.name, &other.transition.target);
        self.task.reads_unnamed && bridge.tasks.len() > 1
            || self.task.subquery().is_some()
                && (bridge.tables.iter().any(reads_new_name) || bridge.tasks.iter().any(is_read))
    }

    /// Whether the column `input`, which the `fill` reads, already exists and isn't waiting for
    /// another task to backfill it.
    fn has_values(&self, input: &str) -> bool {
        let Task { key, transition, .. } = self.task;
        let mut tasks = self.survey.bridge.tasks.iter().filter(|task| task.key == *key);
        self.actual.column(input).is_some()
            && (input == transition.target || !tasks.any(|task| task.transition.writes(input)))
    }

    /// Returns a query that makes the database check a formula's syntax, names and types without
    /// reading rows. Returns `None` if the formula may need a table or type that the pass has yet
    /// to create.
    fn compile(&self, formula: &Formula) -> Option<Operation> {
        let Self { dialect, planned, .. } = *self;
        let mut inputs = String::new();
        for input in &formula.inputs {
            let value = dialect.placeholder(planned, planned.column(input)?)?;
            inputs += &format!("{value} AS {}, ", dialect.identifier(input));
        }
        let query = format!(
            "SELECT {} FROM (SELECT {inputs}0 AS doudou_row LIMIT 0) AS {}",
            formula.enclosed(),
            dialect.identifier(&planned.name)
        );
        let doing = format!(
            "trying the `{}` of `{}`.`{}`",
            self.task.attribute(formula),
            self.task.table,
            formula.column
        );
        (!mentions(&formula.sql, "select")).then_some(Operation::Try { query, doing })
    }

    /// Returns a check that the formula's result fits the column in every row: no number out of
    /// range, no text that is too long, no unknown enum label and no invalid UUID.
    fn expect_fit(&self, formula: &Formula) -> Option<Operation> {
        let Self { task, dialect, planned, .. } = *self;
        let column = planned.column(&formula.column)?;
        let holds = self.survey.facts.kind.capacity(planned, column);
        let value = formula.enclosed();
        // When storing a value, the servers round numbers and cut off trailing spaces, so the check
        // tolerates both.
        let text = format!("rtrim(concat({value}))");
        let exceeds = match &holds {
            _ if column.ty == Type::Uuid && column.sql_type.is_none() => dialect.is_no_uuid(&value),
            Capacity::Decimal(whole @ ..100, _) => format!("abs({value} + 0.0) > 1e{whole}"),
            Capacity::Integer(min, max) => {
                format!("{value} + 0.0 NOT BETWEEN {min} - 0.5 AND {max} + 0.5")
            }
            Capacity::Text(length @ ..0x7fff_ffff) => format!("substr({text}, {length} + 1) <> ''"),
            Capacity::Labels(labels) => {
                // MySQL also accepts an enum label in another letter case, or the label's position
                // as a number.
                let forms = labels.iter().zip(1..).map(|(label, position)| {
                    format!("lower({}), '{position}'", dialect.string(label.trim_end()))
                });
                let forms = forms.collect::<Vec<_>>().join(", ");
                format!("{value} IS NOT NULL AND lower({text}) NOT IN ({forms})")
            }
            _ => return None,
        };
        let query = format!(
            "SELECT 1 FROM {} AS {} WHERE CASE WHEN {} THEN {exceeds} END LIMIT 1",
            dialect.table(&self.actual.full_name()),
            dialect.identifier(&planned.name),
            task.unfilled(dialect)
        );
        let problem = format!(
            "the `fill` of `{}` doesn't fit {} for some rows; correct it or those rows, or widen the field",
            formula.column,
            self.survey.facts.kind.type_name(planned, column)
        );
        Some(Operation::ExpectNone { query, problem })
    }
}
