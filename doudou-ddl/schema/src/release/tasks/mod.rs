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
        let Some(planned) = survey.bridge.table(&self.table) else { return Ok(()) };
        let Some(actual) = survey.facts.table_of(planned) else {
            return Ok(());
        };
        let name = actual.full_name();
        self.check_rights(connection, &name).await?;
        let target = &self.transition.target;
        match &self.action {
            Action::Alias
                if !survey.facts.records.has_transition(&self.transition)
                    && connection.exists(&self.qualify(target)).await? =>
            {
                Err(self.conflict(format!("it can't be renamed to `{target}`, which exists")))
            }
            Action::Fill(filling) => {
                let dialect = connection.dialect();
                let trials =
                    Rehearsal { task: self, survey, dialect, actual, planned }.operations(filling);
                for trial in trials {
                    let reads_rows = matches!(trial, Operation::ExpectNone { .. });
                    self.perform(connection, actual, trial, &Replicas::default(), &mut ()).await?;
                    if reads_rows {
                        self.check_warnings(connection).await?;
                    }
                }
                Ok(())
            }
            Action::Close => {
                check_drop(connection, actual, self.transition.twin().unwrap_or_default()).await
            }
            _ => Ok(()),
        }
    }

    /// Fails if the last test query caused a warning about an invalid number or time. A query only
    /// warns about such a value, but the backfill's `UPDATE` would fail.
    async fn check_warnings(&self, connection: &mut Connection) -> Result<(), Error> {
        let Some(query) = connection.dialect().warnings() else { return Ok(()) };
        for row in connection.query("reading the warnings", query).await? {
            if let [Some("Warning"), Some("1292" | "1366" | "1411"), Some(text)] =
                [0, 1, 2].map(|at| row[at].as_deref())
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

    async fn check_rights(
        &self,
        connection: &mut Connection,
        table: &TableName,
    ) -> Result<(), Error> {
        use Right::{CreateTrigger, CreateView, ReplaceTrigger};
        let rights: &[Right] = match &self.action {
            Action::Alias => &[CreateView],
            Action::Fill(filling) if !filling.down.is_empty() => &[CreateTrigger, ReplaceTrigger],
            Action::Copy | Action::Fill(_) if self.transition.has_trigger => &[CreateTrigger],
            Action::RepairTwins { health, .. } | Action::RepairFill { health, .. } => {
                match health {
                    Health::Lost => &[CreateTrigger],
                    Health::Sound | Health::Broken => &[CreateTrigger, ReplaceTrigger],
                }
            }
            _ => &[],
        };
        let dialect = connection.dialect();
        let doing = format!("checking the rights for {}", self.describe().unwrap_or_default());
        for right in rights {
            let Some(probe) = dialect.right_probe(*right, table) else { continue };
            match connection.query(&doing, &probe.sql).await {
                Err(Error::Server { code: Some(code), .. }) if probe.codes.contains(&code) => {}
                result => _ = result?,
            }
        }
        Ok(())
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
            started.extend(operation.statement(dialect, table));
            result = self.perform(connection, table, operation, replicas, progress).await;
            if !matches!(result, Ok(true)) {
                break;
            }
        }
        if result.is_err() && matches!(self.action, Action::Copy | Action::Fill(_)) {
            // Remove the trigger after a failed backfill, because the same error could make other
            // versions' writes fail in it.
            let _ = connection
                .query("removing a trigger", &dialect.remove(&self.transition.name(), &self.table))
                .await;
        }
        result
    }

    async fn perform(
        &self,
        connection: &mut Connection,
        table: &Table,
        operation: Operation,
        replicas: &Replicas,
        progress: &mut dyn Progress,
    ) -> Result<bool, Error> {
        let subject = format!("`{}`.`{}`", self.table, self.transition.target);
        if let Operation::ReplaceTrigger(_) = operation {
            connection.admit_table_lock("replacing a trigger")?;
        }
        match operation {
            Operation::Run(sql) | Operation::ReplaceTrigger(sql) => {
                let sql = connection.with_clock(sql);
                connection
                    .query(&format!("changing the trigger or view for {subject}"), &sql)
                    .await?;
            }
            Operation::Update(backfill) => {
                return backfill.run(connection, table, replicas, progress).await;
            }
            Operation::ExpectNone { query, problem } => {
                let query = connection.with_clock(query);
                let doing = if self.transition.twin().is_some() {
                    "comparing"
                } else {
                    "trying the `fill` of"
                };
                if !connection.query(&format!("{doing} {subject}"), &query).await?.is_empty() {
                    return Err(self.conflict(problem));
                }
            }
            Operation::Try { query, doing } => _ = connection.query(&doing, &query).await?,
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
    let mut table = actual.clone();
    remove_column(&mut table, old);
    let options = Options { ignore_order: true, keep_undeclared: true, ..Options::default() };
    let plan = connection.plan(&[table], &options).await?;
    let refusals: Vec<_> = plan
        .changes_by_table()
        .filter(|(_, change)| {
            change.is_refused(&[])
                && (change.allow.is_none() || change.object() != Object::Column(old))
        })
        .collect();
    match refusals.first() {
        None => Ok(()),
        Some(&(table, change)) if change.allow.is_some() => {
            let message = format!(
                "`{old}` is used by the {}; move that to the new name, or drop it",
                change.object()
            );
            Err(Error::Conflicts(vec![Conflict { table: table.to_owned(), message }]))
        }
        Some(_) => Err(Error::Refused(refused(&plan, &[Allow::Drop]))),
    }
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
        connection.like_writers(),
        dialect.table(&table.full_name()),
        connection.with_clock(disagrees(dialect, table, formula))
    );
    Ok(connection.count(&query).await?.unwrap_or(0))
}
