//! Tests a backfill's SQL expressions before its column is added, so that errors are found while
//! the table is still unchanged.

use super::operations::Operation;
use crate::capacity::Capacity;
use crate::declared::{Column, Table, Type};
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

        // Unless the column is new, the rows to fill are those in which it is `NULL`. They can't be
        // selected before the column has its name.
        let can_select_rows =
            task.transition.fills_new_column() || actual.column(&value.column).is_some();
        let can_evaluate = can_select_rows
            && !self.reads_unfinished_table()
            && value.inputs.iter().all(|input| self.has_values(input));
        if !can_evaluate {
            operations.extend(self.compile(value));
            return operations;
        }

        let unfilled_rows = task.unfilled(dialect);
        operations.push(task.trial(dialect, &actual.full_name(), value, &unfilled_rows));
        operations.extend(self.expect_fit(value));
        operations.extend(self.explain(value));
        operations
    }

    /// Returns an `EXPLAIN UPDATE` that tests a formula with a subquery. It detects subqueries that
    /// read the updated table, which MySQL rejects.
    fn explain(&self, formula: &Formula) -> Option<Operation> {
        if !mentions(&formula.sql, "select") {
            return None;
        }

        // The formula's own column may not exist yet, so the statement sets any writable one.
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
        Some(Operation::Try { query, doing })
    }

    /// Whether the `fill` reads a column of another table that this pass has yet to add, rename or
    /// backfill. Such a `fill` can't be tested in advance, only just before its trigger is created.
    fn reads_unfinished_table(&self) -> bool {
        let bridge = &self.survey.bridge;

        // A `fill` that may read any column may read the result of any other task.
        if self.task.reads_unnamed && bridge.tasks.len() > 1 {
            return true;
        }
        if self.task.subquery().is_none() {
            return false;
        }

        bridge.tables.iter().any(|table| self.reads_missing_column(table))
            || bridge.tasks.iter().any(|other| {
                self.task.reads(&other.key, &other.table.name, &other.transition.target)
            })
    }

    /// Whether the `fill` reads a column of the planned `table` that doesn't exist yet under its
    /// planned table and column name.
    fn reads_missing_column(&self, table: &Table) -> bool {
        let facts = &self.survey.facts;
        let existing = facts.table_of(table).filter(|existing| facts.is_same(existing, table));
        let key = facts.naming.of(table);
        table.columns.iter().any(|column| {
            self.task.reads(&key, &table.name, &column.name)
                && existing.is_none_or(|existing| existing.column(&column.name).is_none())
        })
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
        if mentions(&formula.sql, "select") {
            return None;
        }

        // A derived table without rows stands in for the planned one, with a value of the right
        // type for each input.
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
        Some(Operation::Try { query, doing })
    }

    /// Returns a check that the formula's result fits the column in every row: no number out of
    /// range, no text that is too long, no unknown enum label and no invalid UUID.
    fn expect_fit(&self, formula: &Formula) -> Option<Operation> {
        let Self { task, dialect, planned, .. } = *self;
        let column = planned.column(&formula.column)?;
        let exceeds = self.misfit_condition(column, &formula.enclosed())?;

        // With `CASE`, the formula is evaluated only for the rows that are to be filled.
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

    /// Returns the SQL condition that `value` doesn't fit the planned `column`, or `None` if its
    /// type has no limit to check.
    fn misfit_condition(&self, column: &Column, value: &str) -> Option<String> {
        let Self { dialect, planned, .. } = *self;
        if column.ty == Type::Uuid && column.sql_type.is_none() {
            return Some(dialect.is_no_uuid(value));
        }

        // When storing a value, the servers round numbers and cut off trailing spaces, so the check
        // tolerates both. Decimals and texts of a larger size than in these patterns count as
        // unlimited.
        let text = format!("rtrim(concat({value}))");
        let condition = match self.survey.facts.kind.capacity(planned, column) {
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
        Some(condition)
    }
}
