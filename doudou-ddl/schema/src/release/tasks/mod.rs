//! Checks and runs tasks: the work on a migration's triggers, views and backfills.

mod backfill;
pub(crate) mod operations;
mod rehearsal;
pub(crate) mod replicas;
mod status;

use doudou_connect::Replicas;

use self::operations::{Operation, disagrees};
use self::rehearsal::Rehearsal;
use crate::Connection;
use crate::declared::{Table, TableName};
use crate::dialect::trigger::Formula;
use crate::dialect::{Health, Right};
use crate::plan::{Allow, Conflict, Error, Object, Options, Progress, refused};
use crate::release::Survey;
use crate::release::model::rule::remove_column;
use crate::release::model::transition::{Action, Task};
use crate::release::records::store;

impl Task {
    /// Returns an error with `message` about the task's table.
    pub(crate) fn conflict(&self, message: String) -> Error {
        Error::Conflicts(vec![Conflict { table: self.table.to_string(), message }])
    }

    /// Checks the task for problems that can be found before the table is changed, such as missing
    /// privileges or an invalid `fill` expression.
    pub(crate) async fn check(
        &self,
        connection: &mut Connection,
        survey: &Survey,
    ) -> Result<(), Error> {
        let Some(planned) = survey.planned(&self.key) else { return Ok(()) };
        let Some(actual) = survey.facts.table_of(planned) else { return Ok(()) };
        let name = actual.full_name();
        self.check_rights(connection, &name).await?;

        match &self.action {
            Action::Alias => {
                // If the rename is recorded already, an object with the new name is its own view.
                let is_new = !survey.facts.records.has_transition(&self.transition);
                let target = &self.transition.target;
                if is_new && connection.exists(&self.qualify(target)).await? {
                    return Err(
                        self.conflict(format!("it can't be renamed to `{target}`, which exists"))
                    );
                }
                Ok(())
            }
            Action::Fill(filling) => {
                let dialect = connection.dialect();
                let trials =
                    Rehearsal { task: self, survey, dialect, actual, planned }.operations(filling);
                for trial in trials {
                    let reads_rows = matches!(trial, Operation::ExpectNone { .. });
                    // A trial only reads, so it has no replicas to wait for and no progress to
                    // report.
                    self.perform(connection, actual, trial, &Replicas::default(), &mut ()).await?;
                    if reads_rows {
                        self.check_warnings(connection).await?;
                    }
                }
                Ok(())
            }
            Action::Close => {
                let old_column = self.transition.twin().unwrap_or_default();
                check_drop(connection, actual, old_column).await
            }
            _ => Ok(()),
        }
    }

    /// Fails if the last test query caused a warning about an invalid number or time. A query only
    /// warns about such a value, but the backfill's `UPDATE` would fail.
    async fn check_warnings(&self, connection: &mut Connection) -> Result<(), Error> {
        let Some(query) = connection.dialect().warnings() else { return Ok(()) };
        for row in connection.query("reading the warnings", query).await? {
            let level = row[0].as_deref();
            let code = row[1].as_deref();
            let text = row[2].as_deref();
            // These codes mean a truncated value, or an incorrect one for a column or a function.
            let is_invalid_value = matches!(code, Some("1292" | "1366" | "1411"));
            if level == Some("Warning")
                && is_invalid_value
                && let Some(text) = text
            {
                // Cut the message at the colon, because the rest quotes data from a row.
                let cause = text.split(':').next().unwrap_or_default();
                return Err(self.conflict(format!(
                    "the `fill` of `{}` fails for some rows ({cause}); correct it or those rows",
                    self.transition.target
                )));
            }
        }
        Ok(())
    }

    /// Fails if the account lacks a privilege that the task needs on `table`.
    async fn check_rights(
        &self,
        connection: &mut Connection,
        table: &TableName,
    ) -> Result<(), Error> {
        let dialect = connection.dialect();
        let doing = format!("checking the rights for {}", self.describe().unwrap_or_default());
        for right in self.required_rights() {
            let Some(probe) = dialect.right_probe(*right, table) else { continue };
            match connection.query(&doing, &probe.sql).await {
                // A probe changes nothing, and is expected to fail with one of its own codes. Any
                // other error means that the privilege is missing.
                Err(Error::Server { code: Some(code), .. }) if probe.codes.contains(&code) => {}
                Err(error) => return Err(error),
                Ok(_) => {}
            }
        }
        Ok(())
    }

    /// Returns the privileges that the task needs beyond those for changing columns.
    fn required_rights(&self) -> &'static [Right] {
        use Right::{CreateTrigger, CreateView, ReplaceTrigger};
        match &self.action {
            Action::Alias => &[CreateView],
            // After the backfill, the trigger is replaced by one that has the `down` expressions.
            Action::Fill(filling) if !filling.down.is_empty() => &[CreateTrigger, ReplaceTrigger],
            Action::Copy | Action::Fill(_) if self.transition.has_trigger => &[CreateTrigger],
            Action::RepairTwins { health, .. } | Action::RepairFill { health, .. } => {
                match health {
                    Health::Lost => &[CreateTrigger],
                    Health::Sound | Health::Broken => &[CreateTrigger, ReplaceTrigger],
                }
            }
            _ => &[],
        }
    }

    /// Runs the task, and adds each statement that it starts to `started`. `table` is the table's
    /// current definition. Returns `false` if it was interrupted.
    pub(crate) async fn run(
        &self,
        connection: &mut Connection,
        table: &Table,
        replicas: &Replicas,
        progress: &mut dyn Progress,
        started: &mut Vec<String>,
    ) -> Result<bool, Error> {
        let dialect = connection.dialect();
        let mut result = Ok(true);
        for operation in self.operations(dialect, table) {
            if let Some(statement) = operation.statement(dialect, table) {
                started.push(statement);
            }
            result = self.perform(connection, table, operation, replicas, progress).await;
            if !matches!(result, Ok(true)) {
                break;
            }
        }

        if result.is_err() && matches!(self.action, Action::Copy | Action::Fill(_)) {
            // Remove the trigger after a failed backfill, because the same error could make other
            // versions' writes fail in it.
            let removal = dialect.remove(&self.transition.name(), &self.table);
            let _ = connection.query("removing a trigger", &removal).await;
        }
        result
    }

    /// Runs one operation of this task. Returns `false` if it is a backfill that was interrupted.
    async fn perform(
        &self,
        connection: &mut Connection,
        table: &Table,
        operation: Operation,
        replicas: &Replicas,
        progress: &mut dyn Progress,
    ) -> Result<bool, Error> {
        let target = format!("`{}`.`{}`", self.table, self.transition.target);
        if let Operation::ReplaceTrigger(_) = operation {
            connection.admit_table_lock("replacing a trigger")?;
        }

        match operation {
            Operation::Run(sql)
            | Operation::CreateTrigger(sql)
            | Operation::ReplaceTrigger(sql) => {
                let sql = connection.with_clock(sql);
                let doing = format!("changing the trigger or view for {target}");
                connection.query(&doing, &sql).await?;
            }
            Operation::Update(backfill) => {
                return backfill.run(connection, table, replicas, progress).await;
            }
            Operation::ExpectNone { query, problem } => {
                let query = connection.with_clock(query);
                let is_rename = self.transition.twin().is_some();
                let doing = if is_rename {
                    format!("comparing {target}")
                } else {
                    format!("trying the `fill` of {target}")
                };
                let rows = connection.query(&doing, &query).await?;
                if !rows.is_empty() {
                    return Err(self.conflict(problem));
                }
            }
            Operation::Try { query, doing } => {
                connection.query(&doing, &query).await?;
            }
            Operation::Store(transition) => {
                store::update_transition(connection, &transition).await?;
            }
            Operation::Forget => store::remove_transition(connection, &self.transition).await?,
        }
        Ok(true)
    }
}

/// Fails if the old column of a rename can't be dropped. This is checked before the trigger is
/// removed, because the column would otherwise stay behind with outdated values.
async fn check_drop(connection: &mut Connection, actual: &Table, old: &str) -> Result<(), Error> {
    // Plan the drop alone, without running it.
    let mut table = actual.clone();
    remove_column(&mut table, old);
    let options = Options { ignore_order: true, keep_undeclared: true, ..Options::default() };
    let plan = connection.plan(&[table], &options).await?;

    // The drop of the old column itself only lacks a permission, which a finished rename gets.
    let first_refused = plan.changes_by_table().find(|(_, change)| {
        let is_intended = change.allow.is_some() && change.object() == Object::Column(old);
        change.is_refused(&[]) && !is_intended
    });
    let Some((table_name, change)) = first_refused else { return Ok(()) };
    if change.allow.is_none() {
        return Err(Error::Refused(refused(&plan, &[Allow::Drop])));
    }

    // A permission would let this change pass, but its object would be lost with the column.
    let message = format!(
        "`{old}` is used by the {}; move that to the new name, or drop it",
        change.object()
    );
    Err(Error::Conflicts(vec![Conflict { table: table_name.to_owned(), message }]))
}

/// Counts the rows in which a column differs from the result of its formula.
pub(crate) async fn count_differing(
    connection: &mut Connection,
    table: &Table,
    formula: &Formula,
) -> Result<u64, Error> {
    let dialect = connection.dialect();
    let query = format!(
        "{}SELECT count(*) FROM {} WHERE {}",
        connection.writer_zone_settings(),
        dialect.table(&table.full_name()),
        connection.with_clock(disagrees(dialect, table, formula))
    );
    Ok(connection.count(&query).await?.unwrap_or(0))
}
