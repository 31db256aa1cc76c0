//! Creates and removes the triggers and views of links.

use super::backfill::Backfill;
use super::link::{Action, Filling, Link, Purpose, Stage, Task};
use super::rule::remove_column;
use super::store;
use crate::Connection;
use crate::declared::{Table, TableName};
use crate::dialect::{Source, Trigger};
use crate::plan::{Allow, Conflict, Error, Options, Progress, refused};

const SAMPLE: u32 = 1000;

impl Task {
    /// Returns a name in the namespace of the table.
    fn beside(&self, name: &str) -> TableName {
        TableName { namespace: self.table.namespace.clone(), name: name.to_owned() }
    }

    fn conflict(&self, message: String) -> Error {
        Error::Conflicts(vec![Conflict { table: self.table.to_string(), message }])
    }

    /// Finds the faults that show before the table is changed. `actual` is its present form.
    pub(super) async fn check(
        &self,
        connection: &mut Connection,
        actual: Option<&Table>,
    ) -> Result<(), Error> {
        let target = &self.link.target;
        match (&self.action, &self.link.purpose, actual) {
            (Action::Alias, ..)
                if self.link.number == 0 && connection.exists(&self.beside(target)).await? =>
            {
                Err(self.conflict(format!("it can't be renamed to `{target}`, which exists")))
            }
            (Action::Fill(filling), Purpose::Fill { inputs, .. }, Some(actual))
                if inputs.iter().all(|name| actual.column(name).is_some()) =>
            {
                self.try_out(connection, &actual.full_name(), filling).await
            }
            (Action::Close, Purpose::Rename { from }, Some(actual)) => {
                self.check_drop(connection, actual, from).await
            }
            _ => Ok(()),
        }
    }

    /// Fails if the database says that an object needs the old column, which would then go stale.
    async fn check_drop(
        &self,
        connection: &mut Connection,
        actual: &Table,
        old: &str,
    ) -> Result<(), Error> {
        let mut table = actual.clone();
        remove_column(&mut table, old);
        let options = Options { ignore_order: true, keep_undeclared: true, ..Options::default() };
        // Where our own trigger is such an object, there is no plan.
        let plan = connection.plan(&[table], &options).await.unwrap_or_default();
        let refusals = refused(&plan, &[Allow::Drop, Allow::DataLoss]);
        if refusals.is_empty() { Ok(()) } else { Err(Error::Refused(refusals)) }
    }

    /// Computes a `fill` for some rows. In a trigger, a faulty one would fail other versions' writes.
    async fn try_out(
        &self,
        connection: &mut Connection,
        table: &TableName,
        filling: &Filling,
    ) -> Result<(), Error> {
        let (dialect, target) = (connection.dialect(), &self.link.target);
        let query = format!(
            "SELECT count(*) FROM (SELECT 1 AS doudou_row, ({}\n) AS doudou_value FROM {} AS {} LIMIT {SAMPLE}) \
             AS doudou_sample WHERE doudou_value IS NULL",
            filling.sql,
            dialect.table(table),
            dialect.identifier(&self.table.name)
        );
        let rows = connection
            .query(&format!("trying the `fill` of `{}`.`{target}`", self.table), &query)
            .await?;
        let is_new = matches!(self.link.purpose, Purpose::Fill { is_new: true, .. });
        let has_null = rows.iter().flatten().any(|count| count.as_deref() != Some("0"));
        if has_null && is_new && filling.is_required { Err(self.gives_null()) } else { Ok(()) }
    }

    fn gives_null(&self) -> Error {
        self.conflict(format!(
            "the `fill` of `{}` is NULL for some rows; put it in `coalesce(…, …)`, or make the field an `Option`",
            self.link.target
        ))
    }

    /// Runs it on a table that has the form `table`. Returns `false` if it was interrupted.
    pub(super) async fn run(
        &self,
        connection: &mut Connection,
        table: &Table,
        progress: &mut dyn Progress,
    ) -> Result<bool, Error> {
        let (dialect, name) = (connection.dialect(), self.link.name());
        let doing =
            format!("changing the trigger or view for `{}`.`{}`", self.table, self.link.target);
        let (view, spare) = (self.beside(&self.link.target), self.beside(&name));
        let (sql, stage) = match &self.action {
            Action::Copy | Action::Fill(_) => {
                let filled = self.fill(connection, table, progress).await;
                if filled.is_err() {
                    // The same fault may fail the writes of other versions.
                    let _ = connection.query(&doing, &dialect.remove(&name, &self.table)).await;
                }
                return filled;
            }
            Action::Alias => (Some(dialect.alias(&self.table, &view)), Some(Stage::Open)),
            Action::ReplaceAlias => {
                (Some(dialect.replace_alias(&self.table, &view, &spare)), Some(Stage::Closed))
            }
            Action::Abandon => {
                // If the rename's version returns, it must copy the values again.
                store::update_link(
                    connection,
                    &Link { stage: Stage::Filling, ..self.link.clone() },
                )
                .await?;
                (Some(dialect.remove(&name, &self.table)), Some(Stage::Abandoned))
            }
            Action::Close => (None, Some(Stage::Closing)),
            Action::Detach => (Some(dialect.remove(&name, &self.table)), Some(Stage::Closed)),
            Action::Forget if matches!(self.link.purpose, Purpose::Alias { .. }) => {
                (Some(format!("DROP VIEW IF EXISTS {}", dialect.table(&spare))), None)
            }
            Action::Forget => {
                (self.link.has_trigger.then(|| dialect.remove(&name, &self.table)), None)
            }
        };
        if let Some(sql) = sql {
            connection.query(&doing, &sql).await?;
        }
        match stage {
            Some(stage) => {
                store::update_link(connection, &Link { stage, ..self.link.clone() }).await?;
            }
            None => store::remove_link(connection, &self.link).await?,
        }
        Ok(true)
    }

    /// Creates the trigger, and then gives all rows their values.
    async fn fill(
        &self,
        connection: &mut Connection,
        table: &Table,
        progress: &mut dyn Progress,
    ) -> Result<bool, Error> {
        let (dialect, Link { target, purpose, .. }) = (connection.dialect(), &self.link);
        let column = dialect.identifier(target);
        let missing = format!("{column} IS NULL");
        fn names(names: &[String]) -> Vec<&str> {
            names.iter().map(String::as_str).collect()
        }
        let (source, value, condition, left_over) =
            if let (Action::Fill(filling), Purpose::Fill { inputs, is_new, .. }) =
                (&self.action, purpose)
            {
                self.try_out(connection, &self.table, filling).await?;
                let Filling { sql, is_required, needs_trigger, foreign, awaited } = filling;
                let (foreign, awaited, value) =
                    (names(foreign), names(awaited), format!("({sql}\n)"));
                let source =
                    Source::Expression { sql, inputs, foreign, awaited, is_required: *is_required };
                // No version has written to a new column yet, so values of an earlier attempt are replaced.
                let condition = match is_new {
                    true => format!("{missing} OR {}", dialect.differs(&column, &value)),
                    false => missing.clone(),
                };
                (needs_trigger.then_some(source), value, condition, is_required.then_some(missing))
            } else {
                let twin = self.link.twin().unwrap_or_default();
                let value = dialect.identifier(twin);
                let differs = dialect.differs(&column, &value);
                (Some(Source::Twin(twin)), value, differs.clone(), Some(differs))
            };

        store::update_link(connection, &self.link).await?;
        let (name, has_trigger) = (self.link.name(), source.is_some());
        if let Some(source) = source {
            let key = table.key_columns().collect();
            let sql =
                dialect.create(&Trigger { name, table: &self.table, key, column: target, source });
            let doing = format!(
                "creating a trigger for `{}`.`{target}`, which running versions need",
                self.table
            );
            connection.query(&doing, &sql).await?;
        }
        let backfill = Backfill { name: &self.table, table, column: target, value, condition };
        if !backfill.run(connection, progress).await? {
            return Ok(false);
        }
        if let Some(condition) = left_over {
            let query =
                format!("SELECT 1 FROM {} WHERE {condition} LIMIT 1", dialect.table(&self.table));
            if !connection.query("checking the filled rows", &query).await?.is_empty() {
                return Err(match self.action {
                    Action::Fill(_) => self.gives_null(),
                    _ => self.conflict(format!("`{target}` differs from its old column after the copy; check the table's other triggers")),
                });
            }
        }
        match has_trigger {
            true => {
                store::update_link(connection, &Link { stage: Stage::Open, ..self.link.clone() })
                    .await?;
            }
            false => store::remove_link(connection, &self.link).await?,
        }
        Ok(true)
    }
}
