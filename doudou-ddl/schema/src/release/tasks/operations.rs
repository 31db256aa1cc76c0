//! Turns a task on a trigger, view or backfill into a list of operations. A sync runs that list,
//! and a plan displays it.

use super::backfill::Backfill;
use crate::declared::{Column, Table, TableName, Type};
use crate::dialect::trigger::{Filling, Formula, Source, Trigger, any};
use crate::dialect::{Dialect, Health};
use crate::release::model::transition::{Action, Stage, Task, Transition};

/// One step of a task. A task's last operation always updates or deletes the record of its transition.
pub(crate) enum Operation {
    Run(String),
    /// Replaces a trigger that is in use, which must keep all writers out meanwhile.
    ReplaceTrigger(String),
    Update(Backfill),
    /// Runs `query`, and fails with the message `problem` if it returns a row.
    ExpectNone {
        query: String,
        problem: String,
    },
    /// Runs `query` only to see whether it fails. `doing` describes the work in the error message.
    Try {
        query: String,
        doing: String,
    },
    Store(Transition),
    Forget,
}

impl Operation {
    /// Returns the SQL as it is shown, unless the operation only changes doudou's own records.
    pub(crate) fn statement(&self, dialect: &dyn Dialect, table: &Table) -> Option<String> {
        match self {
            Self::Run(sql) | Self::ReplaceTrigger(sql) | Self::Try { query: sql, .. } => {
                Some(sql.clone())
            }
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
        let writer = Writer { task: self, dialect, table };
        let view = self.qualify(&self.transition.target);
        let spare = self.qualify(&self.transition.name());
        let drop_view = |view| Run(format!("DROP VIEW IF EXISTS {}", dialect.table(view)));
        match &self.action {
            Action::Copy => writer.copy(),
            Action::Prove(filling) => writer
                .expect_way_back(filling)
                .into_iter()
                .chain([writer.stage(Stage::Open)])
                .collect(),
            Action::Fill(filling) => writer.fill(&filling.strict(dialect)),
            Action::RepairTwins { health, is_required } => {
                writer.repair_twins(*health, *is_required)
            }
            Action::RepairFill { health, filling } => {
                writer.repair_fill(*health, &filling.strict(dialect))
            }
            Action::Alias => {
                vec![Run(dialect.alias(table, &view)), writer.stage(Stage::Open)]
            }
            Action::ReplaceAlias => vec![
                Run(dialect.replace_alias(&self.table, &view, &spare)),
                writer.stage(Stage::Closed),
            ],
            // Mark the transition as unfilled before its trigger is removed. If the version with the
            // rename is deployed again, it must then repeat the backfill.
            Action::Abandon => {
                let proof = (self.transition.stage == Stage::Open
                    && self.transition.twin().is_some())
                .then(|| writer.expect_equal());
                let steps =
                    [writer.stage(Stage::Filling), writer.remove(), writer.stage(Stage::Abandoned)];
                proof.into_iter().chain(steps).collect()
            }
            Action::Close => vec![writer.expect_equal(), writer.stage(Stage::Closing)],
            Action::Detach => vec![writer.remove(), writer.stage(Stage::Closed)],
            Action::Forget if self.transition.is_alias() => vec![drop_view(&spare), Forget],
            Action::DropAlias => vec![drop_view(&view), Forget],
            Action::Forget
                if self.transition.has_trigger && self.transition.stage != Stage::Closed =>
            {
                vec![writer.remove(), Forget]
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
        let nulls = format!("count(*) - count({})", formula.enclosed());
        let query = format!(
            "SELECT count(*) FROM {} AS {} WHERE {condition} HAVING {nulls} {} 0",
            dialect.table(table),
            dialect.identifier(&self.table.name),
            if formula.is_required { ">" } else { "<" }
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
            "1 = 1".to_owned()
        } else {
            format!("{} IS NULL", dialect.identifier(&self.transition.target))
        }
    }
}

struct Writer<'a> {
    task: &'a Task,
    dialect: &'a dyn Dialect,
    table: &'a Table,
}

impl Writer<'_> {
    fn copy(&self) -> Vec<Operation> {
        let [_, old] = self.twins();
        let mut operations = vec![
            self.stage(Stage::Filling),
            self.create(Source::Twin(self.twin()), false),
            update(&self.task.transition.target, &old, self.twins_differ()),
            self.expect_equal(),
        ];
        operations.extend(self.after_fill());
        operations.push(self.stage(Stage::Open));
        operations
    }

    fn fill(&self, filling: &Filling) -> Vec<Operation> {
        let Self { task, dialect, .. } = *self;
        let Transition { target, has_trigger, .. } = &task.transition;
        let column = dialect.identifier(target);
        let value = filling.value.enclosed();
        let mut condition = format!("{column} IS NULL");
        if task.transition.fills_new_column() {
            // No version has written to a new column yet, so it is safe to overwrite differing
            // values that an earlier backfill attempt has left.
            condition +=
                &format!(" OR {}", dialect.disagrees(&column, &value, filling.value.is_text));
        }
        // Add the `down` expressions to the trigger only after the backfill. Otherwise the
        // backfill's updates would make the trigger overwrite the old columns.
        let one_way = Filling { down: Vec::new(), siblings: Vec::new(), ..filling.clone() };
        let mut operations = self.trials(filling, &task.unfilled(dialect));
        operations.extend(if *has_trigger {
            [self.stage(Stage::Filling), self.create(Source::Fill(&one_way), false)]
        } else {
            [self.remove(), self.stage(Stage::Filling)]
        });
        operations.push(update(target, &value, condition));
        operations.extend(self.after_fill());
        operations
            .extend((!filling.down.is_empty()).then(|| self.create(Source::Fill(filling), true)));
        operations.push(if *has_trigger { self.stage(Stage::Open) } else { Operation::Forget });
        operations
    }

    fn repair_twins(&self, health: Health, is_required: bool) -> Vec<Operation> {
        let [new, old] = self.twins();
        let mut catch_up = Vec::new();
        if is_required {
            // No version writes `NULL` here. If one of the two columns is `NULL`, the trigger
            // missed a write, and the other column has the right value.
            catch_up.push(update(&self.task.transition.target, &old, format!("{new} IS NULL")));
            catch_up.push(update(self.twin(), &new, format!("{old} IS NULL")));
        }
        catch_up.push(self.expect_equal());
        self.repair(health, Source::Twin(self.twin()), catch_up)
    }

    fn repair_fill(&self, health: Health, filling: &Filling) -> Vec<Operation> {
        let Filling { value, down, .. } = filling;
        let required = std::iter::once(value).chain(down).filter(|formula| formula.is_required);
        let mut catch_up: Vec<_> = required
            .map(|formula| {
                let is_missing = format!("{} IS NULL", self.dialect.identifier(&formula.column));
                update(&formula.column, &formula.enclosed(), is_missing)
            })
            .collect();
        catch_up.extend(self.expect_way_back(filling));
        let is_corrected = health == Health::Sound && !self.task.transition.is_suspect;
        let mut operations = self.trials(filling, if is_corrected { "1 = 1" } else { "1 = 0" });
        operations.extend(self.repair(health, Source::Fill(filling), catch_up));
        operations
    }

    /// Returns the operations that recreate a trigger.
    ///
    /// If writes may have bypassed the trigger, the transition is marked as suspect until the `catch_up`
    /// operations, which repair and verify the rows, have succeeded.
    fn repair(
        &self,
        health: Health,
        source: Source<'_>,
        catch_up: Vec<Operation>,
    ) -> Vec<Operation> {
        let transition = &self.task.transition;
        let is_suspect = transition.is_suspect || health == Health::Lost;
        let mut operations: Vec<_> = is_suspect
            .then(|| Operation::Store(Transition { is_suspect, ..transition.clone() }))
            .into_iter()
            .collect();
        operations.push(self.create(source, health != Health::Lost));
        operations.extend(catch_up.into_iter().filter(|_| is_suspect));
        operations.push(self.stage(Stage::Open));
        operations
    }

    fn trials(&self, filling: &Filling, condition: &str) -> Vec<Operation> {
        let trial = |formula, condition| {
            self.task.trial(self.dialect, &self.task.table, formula, condition)
        };
        let down = filling.down.iter().map(|formula| trial(formula, "1 = 0"));
        down.chain([trial(&filling.value, condition)]).collect()
    }

    /// Returns a check that, in every row, either the new column equals its `fill` expression or
    /// the old columns equal their `down` expressions. Returns `None` if there is no `down`.
    fn expect_way_back(&self, Filling { value, down, .. }: &Filling) -> Option<Operation> {
        let old_disagrees =
            any(down.iter().map(|formula| disagrees(self.dialect, self.table, formula)));
        Some(self.expect_agreement(
            &down.first()?.column,
            &format!("{} AND {old_disagrees}", disagrees(self.dialect, self.table, value)),
        ))
    }

    fn twins_differ(&self) -> String {
        let [new, old] = self.twins();
        self.dialect.disagrees(
            &new,
            &old,
            self.table.column(&self.task.transition.target).is_some_and(Column::is_text),
        )
    }

    fn expect_equal(&self) -> Operation {
        self.expect_agreement(self.twin(), &self.twins_differ())
    }

    fn expect_agreement(&self, old: &str, differ: &str) -> Operation {
        let rows = format!("FROM {} WHERE {differ}", self.dialect.table(&self.task.table));
        let problem = format!(
            "`{}` and `{old}` disagree in some rows, because some writes bypassed their trigger \
             or another trigger changes one of them; correct the wrong column in each row of \
             `SELECT * {}`, and run again",
            self.task.transition.target,
            rows.replace('\n', " ")
        );
        Operation::ExpectNone { query: format!("SELECT 1 {rows} LIMIT 1"), problem }
    }

    fn twin(&self) -> &str {
        self.task.transition.twin().unwrap_or_default()
    }

    /// Returns the quoted new and old name of a renamed column.
    fn twins(&self) -> [String; 2] {
        [&self.task.transition.target, self.twin()].map(|name| self.dialect.identifier(name))
    }

    fn stage(&self, stage: Stage) -> Operation {
        Operation::Store(Transition { stage, is_suspect: false, ..self.task.transition.clone() })
    }

    fn create(&self, source: Source<'_>, replaces: bool) -> Operation {
        let Task { table, transition, .. } = self.task;
        let key = self.table.key_columns().collect();
        let operation = if replaces { Operation::ReplaceTrigger } else { Operation::Run };
        operation(self.dialect.create(&Trigger {
            name: transition.name(),
            table,
            key,
            column: &transition.target,
            source,
            replaces,
            precedes: self.task.precedes.as_deref(),
        }))
    }

    fn remove(&self) -> Operation {
        Operation::Run(self.dialect.remove(&self.task.transition.name(), &self.task.table))
    }

    fn after_fill(&self) -> Option<Operation> {
        let Task { table, transition, .. } = self.task;
        self.dialect.after_fill(table, &transition.target, transition.twin()).map(Operation::Run)
    }
}

fn update(column: &str, value: &str, condition: String) -> Operation {
    Operation::Update(Backfill { column: column.to_owned(), value: value.to_owned(), condition })
}

/// Returns the SQL condition that a column's value differs from the result of its formula.
/// Numbers are compared numerically, because equal numbers can have different texts.
pub(crate) fn disagrees(dialect: &dyn Dialect, table: &Table, formula: &Formula) -> String {
    use Type::{BigDecimal, Decimal, Double, Float, Int};
    let column = dialect.identifier(&formula.column);
    let value = formula.enclosed();
    match table.column(&formula.column).map(|column| &column.ty) {
        Some(ty @ (Int { .. } | Float | Double | Decimal | BigDecimal)) => {
            // The server rounds a result when it stores it in an integer column, so allow a
            // difference of 0.5.
            let differs = match ty {
                Int { .. } => format!("{column} NOT BETWEEN {value} - 0.5 AND {value} + 0.5"),
                _ => format!("{column} <> {value}"),
            };
            format!("coalesce({differs}, ({column} IS NULL) <> ({value} IS NULL))")
        }
        _ => dialect.disagrees(&column, &value, formula.is_text),
    }
}
