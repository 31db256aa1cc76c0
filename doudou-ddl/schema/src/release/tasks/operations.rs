//! Turns a task on a trigger, view or backfill into a list of operations. A sync runs that list,
//! and a plan displays it.

use super::backfill::Backfill;
use crate::declared::{Column, Table, TableName, Type};
use crate::dialect::trigger::{Filling, Formula, Trigger, ValueOrigin, any};
use crate::dialect::{Dialect, Health};
use crate::release::model::transition::{Action, Stage, Task, Transition};

/// An SQL condition that every row meets.
const ALL_ROWS: &str = "1 = 1";

/// An SQL condition that no row meets. A trial with it only shows whether the server accepts the
/// expression.
const NO_ROWS: &str = "1 = 0";

/// One step of a task. A task's last operation always updates or deletes the record of its transition.
pub(crate) enum Operation {
    /// Runs SQL that removes a trigger, changes a view, or ends a backfill.
    Run(String),
    /// Creates a trigger.
    CreateTrigger(String),
    /// Replaces a trigger that is in use, which must keep all writers out meanwhile.
    ReplaceTrigger(String),
    /// Updates the existing rows in batches.
    Update(Backfill),
    /// Runs `query`, and fails with the message `problem` if it returns a row.
    ExpectNone { query: String, problem: String },
    /// Runs `query` only to see whether it fails. `doing` describes the work in the error message.
    Try { query: String, doing: String },
    /// Updates the record of the transition.
    Store(Transition),
    /// Deletes the record of the transition.
    Forget,
}

impl Operation {
    /// Returns the SQL as it is shown, unless the operation only changes doudou's own records.
    pub(crate) fn statement(&self, dialect: &dyn Dialect, table: &Table) -> Option<String> {
        match self {
            Self::Run(sql)
            | Self::CreateTrigger(sql)
            | Self::ReplaceTrigger(sql)
            | Self::Try { query: sql, .. } => Some(sql.clone()),
            Self::Update(backfill) => Some(backfill.statement(dialect, table)),
            Self::ExpectNone { query, .. } => Some(format!("/* must find no row */ {query}")),
            Self::Store(_) | Self::Forget => None,
        }
    }
}

impl Task {
    /// Qualifies `name` with the namespace of the task's table.
    pub(crate) fn qualify(&self, name: &str) -> TableName {
        TableName { namespace: self.table.namespace.clone(), name: name.to_owned() }
    }

    /// Returns the operations that carry out this task. `table` is the table's definition when they
    /// run.
    pub(crate) fn operations(&self, dialect: &dyn Dialect, table: &Table) -> Vec<Operation> {
        use Operation::{Forget, Run};
        let builder = OperationBuilder { task: self, dialect, table };
        // A table's rename has a view with the new name. When the table takes that name, some
        // databases leave the view under a spare one.
        let view = self.qualify(&self.transition.target);
        let spare = self.qualify(&self.transition.name());
        let drop_view = |view| Run(format!("DROP VIEW IF EXISTS {}", dialect.table(view)));

        match &self.action {
            Action::Copy => builder.copy(),
            Action::Prove(filling) => builder.prove(filling),
            Action::Fill(filling) => builder.fill(&filling.strict(dialect)),
            Action::RepairTwins { health, is_required } => {
                builder.repair_twins(*health, *is_required)
            }
            Action::RepairFill { health, filling } => {
                builder.repair_fill(*health, &filling.strict(dialect))
            }
            Action::Alias => {
                vec![Run(dialect.alias(table, &view)), builder.store_stage(Stage::Open)]
            }
            Action::ReplaceAlias => vec![
                Run(dialect.replace_alias(&self.table, &view, &spare)),
                builder.store_stage(Stage::Closed),
            ],
            Action::Abandon => builder.abandon(),
            Action::Close => {
                vec![builder.expect_equal_twins(), builder.store_stage(Stage::Closing)]
            }
            Action::Detach => vec![builder.remove_trigger(), builder.store_stage(Stage::Closed)],
            Action::Forget if self.transition.is_alias() => vec![drop_view(&spare), Forget],
            Action::DropAlias => vec![drop_view(&view), Forget],
            Action::Forget
                if self.transition.has_trigger && self.transition.stage != Stage::Closed =>
            {
                vec![builder.remove_trigger(), Forget]
            }
            Action::Forget => vec![Forget],
        }
    }

    /// Returns the SQL of the task's operations, for a displayed plan or the migration history.
    pub(crate) fn statements(&self, dialect: &dyn Dialect, table: &Table) -> Vec<String> {
        let operations = self.operations(dialect, table);
        operations.iter().filter_map(|operation| operation.statement(dialect, table)).collect()
    }

    /// Returns an operation that test-evaluates `formula` on the rows of `table` that match
    /// `condition`.
    ///
    /// It runs before the trigger is created, because a faulty expression in a trigger would make
    /// other versions' writes fail.
    pub(crate) fn trial(
        &self,
        dialect: &dyn Dialect,
        table: &TableName,
        formula: &Formula,
        condition: &str,
    ) -> Operation {
        // The query has a row if a required column would get `NULL`. For an optional column it
        // never has one, because no count is negative, but it still fails if the expression does.
        let nulls = format!("count(*) - count({})", formula.enclosed());
        let operator = if formula.is_required { ">" } else { "<" };
        let query = format!(
            "SELECT count(*) FROM {} AS {} WHERE {condition} HAVING {nulls} {operator} 0",
            dialect.table(table),
            dialect.identifier(&self.table.name)
        );

        let attribute = self.attribute(formula);
        let problem = format!(
            "the `{attribute}` of `{}` is NULL for some rows; put it in `coalesce(…, …)`, or make the field an `Option`",
            formula.column
        );
        Operation::ExpectNone { query, problem }
    }

    /// Returns the name of the attribute that `formula` comes from: `fill` or `down`.
    pub(crate) fn attribute(&self, formula: &Formula) -> &'static str {
        if formula.column == self.transition.target { "fill" } else { "down" }
    }

    /// Returns the SQL condition for the rows to backfill: all rows for a new column, and otherwise
    /// those in which the column is `NULL`.
    pub(crate) fn unfilled(&self, dialect: &dyn Dialect) -> String {
        if self.transition.fills_new_column() {
            ALL_ROWS.to_owned()
        } else {
            format!("{} IS NULL", dialect.identifier(&self.transition.target))
        }
    }
}

/// Builds the operations of one task, in the SQL of one database.
struct OperationBuilder<'a> {
    task: &'a Task,
    dialect: &'a dyn Dialect,
    /// The table's definition when the operations run.
    table: &'a Table,
}

impl OperationBuilder<'_> {
    /// Returns the operations that begin a column rename. The trigger is created before the values
    /// are copied, so that no write during the copy is missed.
    fn copy(&self) -> Vec<Operation> {
        let mut operations = vec![
            self.store_stage(Stage::Filling),
            self.create_trigger(ValueOrigin::Twin(self.old_name())),
            update(self.new_name(), &self.quoted_old_name(), self.twins_differ()),
            self.expect_equal_twins(),
        ];
        if let Some(after_fill) = self.after_fill() {
            operations.push(after_fill);
        }
        operations.push(self.store_stage(Stage::Open));
        operations
    }

    /// Returns the operations that backfill a column from its `fill`, and create its trigger if
    /// other versions need one.
    fn fill(&self, filling: &Filling) -> Vec<Operation> {
        let Self { task, dialect, .. } = *self;
        let transition = &task.transition;

        let column = dialect.identifier(&transition.target);
        let value = filling.value.enclosed();
        let mut condition = format!("{column} IS NULL");
        if transition.fills_new_column() {
            // No version has written to a new column yet, so it is safe to overwrite differing
            // values that an earlier backfill attempt has left.
            condition +=
                &format!(" OR {}", dialect.disagrees(&column, &value, filling.value.is_text));
        }

        let mut operations = self.trials(filling, &task.unfilled(dialect));
        if transition.has_trigger {
            // Add the `down` expressions to the trigger only after the backfill. Otherwise the
            // backfill's updates would make the trigger overwrite the old columns.
            let one_way = Filling { down: Vec::new(), siblings: Vec::new(), ..filling.clone() };
            operations.push(self.store_stage(Stage::Filling));
            operations.push(self.create_trigger(ValueOrigin::Fill(&one_way)));
        } else {
            // An earlier attempt may have needed a trigger, and left it behind.
            operations.push(self.remove_trigger());
            operations.push(self.store_stage(Stage::Filling));
        }

        operations.push(update(&transition.target, &value, condition));
        if let Some(after_fill) = self.after_fill() {
            operations.push(after_fill);
        }
        if !filling.down.is_empty() {
            operations.push(self.replace_trigger(ValueOrigin::Fill(filling)));
        }

        // Without a trigger, nothing remains that needs a record.
        if transition.has_trigger {
            operations.push(self.store_stage(Stage::Open));
        } else {
            operations.push(Operation::Forget);
        }
        operations
    }

    /// Returns the operations that compare a backfilled column with the columns that it replaces,
    /// before its trigger is removed.
    fn prove(&self, filling: &Filling) -> Vec<Operation> {
        let mut operations = Vec::new();
        if let Some(check) = self.expect_fill_or_down(filling) {
            operations.push(check);
        }
        // The `Forget` task that follows removes the trigger. It runs only if the check passes.
        operations.push(self.store_stage(Stage::Open));
        operations
    }

    /// Returns the operations that give up a rename or a backfill after a rollback.
    fn abandon(&self) -> Vec<Operation> {
        let transition = &self.task.transition;
        let mut operations = Vec::new();

        // The new column is given up, so it must hold no write that the old one lacks.
        if transition.stage == Stage::Open && transition.twin().is_some() {
            operations.push(self.expect_equal_twins());
        }

        // Mark the transition as unfilled before its trigger is removed. If the version with the
        // rename is deployed again, it must then repeat the backfill.
        operations.push(self.store_stage(Stage::Filling));
        operations.push(self.remove_trigger());
        operations.push(self.store_stage(Stage::Abandoned));
        operations
    }

    /// Returns the operations that recreate the trigger of a column rename. `is_required` means
    /// that no version writes `NULL` to either column.
    fn repair_twins(&self, health: Health, is_required: bool) -> Vec<Operation> {
        let mut catch_up = Vec::new();
        if is_required {
            // If one of the two columns is `NULL`, the trigger missed a write, and the other column
            // has the right value.
            let new = self.quoted_new_name();
            let old = self.quoted_old_name();
            catch_up.push(update(self.new_name(), &old, format!("{new} IS NULL")));
            catch_up.push(update(self.old_name(), &new, format!("{old} IS NULL")));
        }
        catch_up.push(self.expect_equal_twins());

        self.repair(health, ValueOrigin::Twin(self.old_name()), catch_up)
    }

    /// Returns the operations that recreate the trigger of a backfill, because it is faulty or its
    /// expression has changed.
    fn repair_fill(&self, health: Health, filling: &Filling) -> Vec<Operation> {
        // `NULL` in a required column, new or old, shows a write that the trigger missed.
        let mut catch_up = Vec::new();
        for formula in std::iter::once(&filling.value).chain(&filling.down) {
            if formula.is_required {
                let is_missing = format!("{} IS NULL", self.dialect.identifier(&formula.column));
                catch_up.push(update(&formula.column, &formula.enclosed(), is_missing));
            }
        }
        if let Some(check) = self.expect_fill_or_down(filling) {
            catch_up.push(check);
        }

        // A trigger without a fault is recreated only for a changed expression, which hasn't been
        // tried on the rows yet.
        let is_new_expression = health == Health::Sound && !self.task.transition.is_suspect;
        let trial_rows = if is_new_expression { ALL_ROWS } else { NO_ROWS };

        let mut operations = self.trials(filling, trial_rows);
        operations.extend(self.repair(health, ValueOrigin::Fill(filling), catch_up));
        operations
    }

    /// Returns the operations that recreate a trigger.
    ///
    /// If writes may have bypassed the trigger, the transition is marked as suspect until the `catch_up`
    /// operations, which repair and verify the rows, have succeeded.
    fn repair(
        &self,
        health: Health,
        source: ValueOrigin<'_>,
        catch_up: Vec<Operation>,
    ) -> Vec<Operation> {
        let transition = &self.task.transition;
        let is_lost = health == Health::Lost;
        let is_suspect = transition.is_suspect || is_lost;

        let mut operations = Vec::new();
        if is_suspect {
            operations.push(Operation::Store(Transition { is_suspect, ..transition.clone() }));
        }
        if is_lost {
            operations.push(self.create_trigger(source));
        } else {
            operations.push(self.replace_trigger(source));
        }
        if is_suspect {
            operations.extend(catch_up);
        }
        operations.push(self.store_stage(Stage::Open));
        operations
    }

    /// Returns the queries that test the expressions of a backfill before a trigger uses them. The
    /// `fill` is tried on the rows that match `condition`, and each `down` on no row.
    fn trials(&self, filling: &Filling, condition: &str) -> Vec<Operation> {
        let Self { task, dialect, .. } = *self;
        let mut trials = Vec::new();
        for down in &filling.down {
            trials.push(task.trial(dialect, &task.table, down, NO_ROWS));
        }
        trials.push(task.trial(dialect, &task.table, &filling.value, condition));
        trials
    }

    /// Returns a check that, in every row, either the new column equals its `fill` expression or
    /// the old columns equal their `down` expressions. Returns `None` if there is no `down`.
    fn expect_fill_or_down(&self, Filling { value, down, .. }: &Filling) -> Option<Operation> {
        let first_old_column = &down.first()?.column;
        let new_disagrees = disagrees(self.dialect, self.table, value);
        let old_disagrees =
            any(down.iter().map(|formula| disagrees(self.dialect, self.table, formula)));
        Some(
            self.expect_agreement(
                first_old_column,
                &format!("{new_disagrees} AND {old_disagrees}"),
            ),
        )
    }

    /// Returns the SQL condition that the old and the new column of a rename differ.
    fn twins_differ(&self) -> String {
        let is_text = self.table.column(self.new_name()).is_some_and(Column::is_text);
        self.dialect.disagrees(&self.quoted_new_name(), &self.quoted_old_name(), is_text)
    }

    /// Returns a check that the old and the new column of a rename are equal in every row.
    fn expect_equal_twins(&self) -> Operation {
        self.expect_agreement(self.old_name(), &self.twins_differ())
    }

    /// Returns a check that no row meets the SQL condition `differ`. Its error says that the new
    /// column and the column `old` disagree, and gives the query for those rows.
    fn expect_agreement(&self, old: &str, differ: &str) -> Operation {
        let rows = format!("FROM {} WHERE {differ}", self.dialect.table(&self.task.table));
        let problem = format!(
            "`{}` and `{old}` disagree in some rows, because some writes bypassed their trigger \
             or another trigger changes one of them; correct the wrong column in each row of \
             `SELECT * {}`, and run again",
            self.new_name(),
            rows.replace('\n', " ")
        );
        Operation::ExpectNone { query: format!("SELECT 1 {rows} LIMIT 1"), problem }
    }

    /// Returns the name of the column that the task renames to, or backfills.
    fn new_name(&self) -> &str {
        &self.task.transition.target
    }

    /// Returns the old name of the renamed column. It is empty if the task is no column rename.
    fn old_name(&self) -> &str {
        self.task.transition.twin().unwrap_or_default()
    }

    fn quoted_new_name(&self) -> String {
        self.dialect.identifier(self.new_name())
    }

    fn quoted_old_name(&self) -> String {
        self.dialect.identifier(self.old_name())
    }

    /// Returns the operation that records the transition as being in `stage`, and no longer
    /// suspect.
    fn store_stage(&self, stage: Stage) -> Operation {
        Operation::Store(Transition { stage, is_suspect: false, ..self.task.transition.clone() })
    }

    fn create_trigger(&self, source: ValueOrigin<'_>) -> Operation {
        Operation::CreateTrigger(self.dialect.create(&self.trigger(source)))
    }

    /// Returns the operation that replaces a trigger which is in use, so that no write passes
    /// between the old and the new one.
    fn replace_trigger(&self, source: ValueOrigin<'_>) -> Operation {
        let trigger = Trigger { replaces: true, ..self.trigger(source) };
        Operation::ReplaceTrigger(self.dialect.create(&trigger))
    }

    /// Describes the task's trigger, which takes the values of its column from `source`.
    fn trigger<'s>(&'s self, source: ValueOrigin<'s>) -> Trigger<'s> {
        let Task { table, transition, precedes, .. } = self.task;
        Trigger {
            name: transition.name(),
            table,
            key: self.table.key_columns().collect(),
            column: &transition.target,
            source,
            replaces: false,
            precedes: precedes.as_deref(),
        }
    }

    /// Returns the operation that removes the task's trigger if it exists.
    fn remove_trigger(&self) -> Operation {
        Operation::Run(self.dialect.remove(&self.task.transition.name(), &self.task.table))
    }

    /// Returns the operation that gives a backfilled column its statistics and, in a rename, the
    /// grants of the old column. Returns `None` if the database needs none.
    fn after_fill(&self) -> Option<Operation> {
        let Task { table, transition, .. } = self.task;
        self.dialect.after_fill(table, &transition.target, transition.twin()).map(Operation::Run)
    }
}

/// Returns the backfill that sets `column` to the SQL `value` in the rows that match `condition`.
fn update(column: &str, value: &str, condition: String) -> Operation {
    Operation::Update(Backfill { column: column.to_owned(), value: value.to_owned(), condition })
}

/// Returns the SQL condition that a column's value differs from the result of its formula.
/// Numbers are compared numerically, because equal numbers can have different texts.
pub(crate) fn disagrees(dialect: &dyn Dialect, table: &Table, formula: &Formula) -> String {
    use Type::{BigDecimal, Decimal, Double, Float, Int};
    let column = dialect.identifier(&formula.column);
    let value = formula.enclosed();

    let differs = match table.column(&formula.column).map(|column| &column.ty) {
        // The server rounds a result when it stores it in an integer column, so allow a
        // difference of 0.5.
        Some(Int { .. }) => format!("{column} NOT BETWEEN {value} - 0.5 AND {value} + 0.5"),
        Some(Float | Double | Decimal | BigDecimal) => format!("{column} <> {value}"),
        _ => return dialect.disagrees(&column, &value, formula.is_text),
    };
    // A comparison with `NULL` is `NULL`. The two then differ if only one of them is `NULL`.
    format!("coalesce({differs}, ({column} IS NULL) <> ({value} IS NULL))")
}
