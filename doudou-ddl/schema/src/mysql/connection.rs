//! MySQL and MariaDB behind [`crate::Connection`].

use std::time::Duration;

use doudou_connect::mysql::ConnectOptions;
use sqlx::Connection as _;

use super::apply::script;
use super::describe::fresh;
use super::dialect::MySql;
use super::diff::live;
use super::inspect::reverse::view_columns;
use super::model::{Mapping, Schema};
use super::{database, lower, sql};
use crate::declared::names::is_of_migrations;
use crate::declared::{Described, Table};
use crate::dialect::{Dialect, Rows};
use crate::matching::{Fate, Scope};
use crate::naming::Naming;
use crate::plan::{
    AdvisoryLock, ApplyOptions, Cost, Error, Holder, Kept, Options, Plan, Progress, Report,
    Statement, Waits, Work,
};

/// A connection to one database. The methods are those of [`crate::Connection`].
#[derive(Debug)]
pub struct Connection(pub Box<database::Connection>);

/// Converts declared tables to MySQL's model. Fails if MySQL can't hold one of them.
fn to_schema(tables: &[Table]) -> Result<Schema, Error> {
    lower::schema(tables).map_err(Error::Conflicts)
}

impl Connection {
    pub(crate) async fn open(options: &ConnectOptions, waits: Waits) -> Result<Self, Error> {
        let lock_wait_timeout = waits.table.unwrap_or(options.lock_wait_timeout);
        let options = ConnectOptions { lock_wait_timeout, ..options.clone() };
        let connection = database::Connection::open(&options).await?;

        // Only the open connection shows whether the server is MariaDB, which accepts 0.
        if waits.table.is_some_and(|wait| wait.is_zero()) && !connection.server().is_mariadb() {
            let message = "MySQL has no lock wait timeout of 0: use a value from 1 on";
            return Err(Error::Options(message.to_owned()));
        }
        Ok(Self(Box::new(connection)))
    }

    pub(crate) fn database(&self) -> &str {
        self.0.database()
    }

    pub(crate) fn naming(&self) -> Naming {
        super::naming(self.0.server())
    }

    pub(crate) fn dialect(&self) -> &'static dyn Dialect {
        &MySql
    }

    pub(crate) async fn attempt(&mut self, doing: &str, sql: &str) -> Result<Option<Rows>, Error> {
        self.0.attempt(doing, sql).await
    }

    /// Returns the holder of the lock. Dropping it releases the lock.
    pub(crate) async fn lock(&mut self, wait: Duration) -> Result<Box<dyn Send>, Error> {
        Ok(Box::new(self.0.lock_holder(wait).await?))
    }

    pub(crate) async fn plan(
        &mut self,
        tables: &[Table],
        options: &Options,
    ) -> Result<Plan, Error> {
        let options = &self.0.zoned(options);
        let desired = to_schema(tables)?;
        let live::Planned { mut plan, mut inexpressible } =
            live::plan(&mut self.0, &desired, options).await?;

        // Report the tables that the model can't express, unless they are ignored or unmanaged.
        let naming = self.naming();
        let scope = Scope::new(&naming, options, [], []);
        inexpressible.retain(|kept| scope.fate(&kept.table) != Fate::Ignored);
        plan.kept.extend(self.with_prefix(inexpressible, &options.prefix));
        Ok(plan)
    }

    pub(crate) fn cost(&self, statement: &Statement) -> Option<Cost> {
        self.0.cost(statement)
    }

    /// Returns the work during which a statement blocks writes, if its table has more than `rows`
    /// rows.
    pub(crate) async fn blocking_work(
        &mut self,
        statement: &Statement,
        rows: u64,
    ) -> Result<Work, Error> {
        self.0.blocking_work(statement, rows).await
    }

    pub(crate) async fn apply_with(
        &mut self,
        lock: AdvisoryLock,
        tables: &[Table],
        options: &Options,
        apply: &ApplyOptions,
        progress: &mut dyn Progress,
    ) -> Result<Report, Error> {
        let desired = to_schema(tables)?;
        let options = &self.0.zoned(options);
        match lock {
            AdvisoryLock::Take => {
                database::apply(&mut self.0, &desired, options, apply, progress).await
            }
            AdvisoryLock::Skip => {
                database::apply_without_lock(&mut self.0, &desired, options, apply, progress).await
            }
        }
    }

    /// Returns the tables and views with the prefix, without those that record migrations. Also
    /// returns the tables that the model can't express, with the reason.
    pub(crate) async fn inspect(&mut self, prefix: &str) -> Result<(Schema, Vec<Kept>), Error> {
        let database::Inspected { mut schema, inexpressible } =
            database::inspect(&mut self.0).await?;
        let server = self.0.server();
        schema.tables.retain(|table| server.has_prefix(&table.name, prefix));
        schema.tables.retain(|table| !is_of_migrations(&table.name));
        schema.views.retain(|view| server.has_prefix(view, prefix));
        Ok((schema, self.with_prefix(inexpressible, prefix)))
    }

    pub(crate) async fn describe(
        &mut self,
        declared: &[Table],
        prefix: &str,
        mapping: Mapping,
    ) -> Result<Described, Error> {
        database::describe_declared(&mut self.0, declared, prefix, mapping).await
    }

    /// Describes the views with the prefix as if they were tables. A view whose columns can't be
    /// read is listed as omitted.
    pub(crate) async fn views(
        &mut self,
        prefix: &str,
        mapping: Mapping,
    ) -> Result<Described, Error> {
        let (schema, _) = self.inspect(prefix).await?;
        let mut described = Described::default();
        for name in schema.views {
            match view_columns(&mut self.0, &name).await {
                Ok(columns) => {
                    let view = super::model::Table { name, columns, ..Default::default() };
                    described.tables.push(fresh::table(&view, self.0.server(), mapping));
                }
                Err(error) => {
                    described.omitted.push(Kept { table: name, reason: error.to_string() });
                }
            }
        }
        Ok(described)
    }

    /// Returns a script that creates the tables with the prefix, and the tables that it omits.
    pub(crate) async fn definitions(&mut self, prefix: &str) -> Result<(String, Vec<Kept>), Error> {
        let (schema, omitted) = self.inspect(prefix).await?;
        let mut tables = String::new();
        for table in &schema.tables {
            let with_foreign_keys = true;
            let create = sql::create_table(table, with_foreign_keys, self.0.server());
            tables += &format!("\n{create};\n");
        }

        // A table may reference one that is created later.
        let script = format!(
            "SET NAMES utf8mb4;\nSET foreign_key_checks = 0;\n{tables}\nSET foreign_key_checks = 1;\n"
        );
        Ok((script, omitted))
    }

    pub(crate) async fn lock_status(&mut self) -> Result<Option<Holder>, Error> {
        database::lock_status(&mut self.0).await
    }

    /// Makes the checks of a run that go beyond the plan, for a script of the latest plan.
    pub(crate) async fn vet(&mut self, plan: &Plan, tables: &[Table]) -> Result<(), Error> {
        script::vet(&mut self.0, plan, &to_schema(tables)?).await
    }

    pub(crate) fn script(&self, plan: &Plan, show: &dyn Fn(&Statement, &str) -> String) -> String {
        script::write(&self.0, plan, show)
    }

    pub(crate) async fn zone_mismatch(
        &mut self,
        tables: Option<&[crate::declared::TableName]>,
    ) -> Option<doudou_connect::ZoneMismatch> {
        self.0.zone_mismatch(tables).await
    }

    pub(crate) fn take_warnings(&mut self) -> Vec<String> {
        self.0.take_warnings()
    }

    /// A failure is ignored: the server ends the session of a lost connection too.
    pub(crate) async fn close(self) -> Result<(), Error> {
        let (driver, _) = self.0.into_driver();
        let _ = driver.close().await;
        Ok(())
    }

    /// Keeps the entries whose table name has the prefix.
    fn with_prefix(&self, mut kept: Vec<Kept>, prefix: &str) -> Vec<Kept> {
        kept.retain(|kept| self.0.server().has_prefix(&kept.table, prefix));
        kept
    }
}
