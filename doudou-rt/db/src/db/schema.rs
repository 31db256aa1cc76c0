//! Brings tables up to date, and makes test databases.

use std::hash::{BuildHasher as _, RandomState};
use std::time::Instant;

use doudou_schema::mysql::database::{self, ApplyOptions, ConnectOptions};
use doudou_schema::mysql::model::Schema;
use doudou_schema::plan::{Change, Kept, Plan, Sign, Statement};
use doudou_schema::sqlite;
use sqlx::{AssertSqlSafe, Executor as _};

use super::handle::Db;
use crate::backend::{self, mysql};
use crate::error::{Error, Result};
use crate::options::{Options, SyncMode, Target};
use crate::table::Tables;

fn failed(error: impl std::fmt::Display) -> Error {
    Error::Schema(format!("cannot sync the tables: {error}"))
}

/// Logs a statement that has run.
fn log(Statement { table, sql, changes, .. }: &Statement) {
    let is_new = changes.iter().any(|change| change.sign == Sign::Add && change.object == "table");
    let verb = match sql.starts_with("CREATE TABLE") {
        _ if is_new => "created",
        true => "rebuilt",
        false => "altered",
    };
    let describe = |Change { sign, object, reason, .. }: &Change| match sign {
        _ if object == "table" => reason.clone(),
        Sign::Add => format!("added {object}: {reason}"),
        Sign::Change => format!("changed {object}: {reason}"),
        Sign::Remove => format!("removed {object}: {reason}"),
    };
    let changes: Vec<String> = changes.iter().map(describe).collect();
    doudou_text::log!(INFO, table, "{verb} the table `{table}`: {}", changes.join("; "));
}

impl Db {
    /// Compares the tables with the structs and acts as [`Options::sync`] says.
    ///
    /// It never drops a table, a column or an undeclared index or constraint, and never cuts a value
    /// or adds one that its field cannot read.
    /// Differences that remain are an [`Error::Schema`] that names the command to run. The order of
    /// columns is ignored. Each change of a table is logged, and each undeclared index or constraint
    /// is logged as a warning.
    ///
    /// A SQLite table that another tool made is an [`Error::Schema`] too: `doudou-ddl sync` converts
    /// it, and [`SyncMode::Off`] uses it as it is.
    pub async fn sync(&self, tables: Tables) -> Result<()> {
        if self.pinned.is_some() {
            return Err(Error::Unsupported(
                "call `sync` on the pool, outside any transaction".into(),
            ));
        }
        if self.shared.options.sync == SyncMode::Off {
            return Ok(());
        }
        let (db, schema) = (self.clone(), tables.schema(&self.shared.options.prefix));
        // A task of its own cannot be cancelled halfway, with SQLite's foreign keys off.
        tokio::spawn(async move { db.sync_schema(tables, &schema).await }).await.map_err(failed)?
    }

    async fn sync_schema(&self, tables: Tables, schema: &Schema) -> Result<()> {
        let mut options = doudou_schema::plan::Options::default();
        (options.prefix, options.ignore_order) = (self.shared.options.prefix.clone(), true);
        options.keep_undeclared = true;
        if let Target::MySql(target) = &self.shared.options.target {
            let mut link = mysql::connect(target).await?;
            // The pool has logged the warnings about the login.
            link.take_warnings();
            let planned = database::plan(&mut link, schema, &options).await.map_err(failed)?;
            for warning in link.take_warnings() {
                doudou_text::log!(WARN, "{warning}");
            }
            if self.should_apply(schema, &planned.plan)? {
                self.check_additions(tables, &planned.plan).await?;
                let report =
                    database::apply(&mut link, schema, &options, &ApplyOptions::default(), &mut ())
                        .await
                        .map_err(failed)?;
                report.done.iter().for_each(|done| log(&done.statement));
                if let Some(failure) = report.failed {
                    return Err(failed(format!(
                        "`{}`: {}",
                        failure.statement.table, failure.message
                    )));
                }
            }
        } else {
            let mut connection = self.shared.pool.acquire(Instant::now()).await?;
            let link = backend::sqlite::driver(&mut connection).ok_or(Error::Aborted)?;
            let foreign = sqlite::foreign_tables(link, schema).await.map_err(failed)?;
            if !foreign.is_empty() {
                return Err(Error::Schema(format!(
                    "another tool made these tables: `{}`; set DB_SYNC=off to use them as they are, \
                     or run {} to convert them, after which that tool may fail to write them",
                    foreign.join("`, `"),
                    self.sync_command()
                )));
            }
            let plan = sqlite::plan(link, schema, &options).await.map_err(failed)?;
            // The check needs a connection, and there may be only one.
            drop(connection);
            if self.should_apply(schema, &plan)? {
                self.check_additions(tables, &plan).await?;
                let mut connection = self.shared.pool.acquire(Instant::now()).await?;
                let link = backend::sqlite::driver(&mut connection).ok_or(Error::Aborted)?;
                let applied = sqlite::apply(link, schema, &options, &[], None).await;
                applied.map_err(failed)?.statements.iter().for_each(log);
            }
        }
        Ok(())
    }

    fn sync_command(&self) -> String {
        match &*self.shared.options.prefix {
            "" => "`doudou-ddl sync`".to_owned(),
            prefix => format!("`doudou-ddl --pre={prefix} sync`"),
        }
    }

    /// Returns whether a plan has anything to run, or an error if it may not run.
    fn should_apply(&self, schema: &Schema, plan: &Plan) -> Result<bool> {
        let applies = self.shared.options.sync == SyncMode::Apply;
        let mut lines = String::new();
        for statement in &plan.statements {
            for Change { object, reason, at_stake, .. } in
                statement.changes.iter().filter(|change| !applies || change.is_refused(&[]))
            {
                lines += &format!("  {}: {object}: {reason}", statement.table);
                lines.extend(
                    at_stake
                        .as_ref()
                        .and_then(|stake| Some(format!(" ({}: {})", stake.what, stake.rows?))),
                );
                lines.push('\n');
            }
        }
        if lines.is_empty() {
            for Kept { table, reason } in &plan.kept {
                if schema.tables.iter().any(|declared| declared.name == *table) {
                    doudou_text::log!(WARN, table, "{reason}");
                }
            }
            return Ok(!plan.is_empty());
        }
        let advice = if applies {
            ", which shows how to allow changes that put data at risk"
        } else {
            ", or set DB_SYNC=apply"
        };
        Err(Error::Schema(format!(
            "the tables differ from the structs:\n{lines}run {}{advice}",
            self.sync_command()
        )))
    }

    /// Returns an empty database with these tables, which is removed with the last handle.
    ///
    /// It is SQLite in memory, unless `DB_TEST_URL` names a server. `DATABASE_URL` is never used.
    ///
    /// # Panics
    /// If the database cannot be created.
    pub async fn test(tables: Tables) -> Self {
        let url = crate::env::load().unwrap_or_else(|error| panic!("{error}"))("DB_TEST_URL");
        Self::test_on(url.as_ref().map_or("sqlite::memory:", |url| &url.value), tables).await
    }

    /// Like [`test`](Self::test), in a new schema on the server at `url`.
    ///
    /// The database or file that the URL names is not touched.
    pub async fn test_on(url: &str, tables: Tables) -> Self {
        let create = async {
            let mut options = Options { sync: SyncMode::Apply, ..Options::new(url)? };
            let mut scratch = None;
            match &mut options.target {
                Target::Sqlite(url) => "sqlite::memory:".clone_into(url),
                Target::Postgres(_) => {}
                Target::MySql(target) => {
                    target.schema = format!("doudou_test_{:016x}", RandomState::new().hash_one(0));
                    administer(target, "CREATE DATABASE {} CHARACTER SET utf8mb4").await?;
                    scratch = Some(Scratch(target.clone()));
                }
            }
            let db = Self::connect_with(options).await?;
            db.shared.cleanup.get_or_init(|| Box::new(scratch));
            db.sync(tables).await.map(|()| db)
        };
        Box::pin(create)
            .await
            .unwrap_or_else(|error| panic!("cannot create the test database: {error}"))
    }
}

/// Runs a statement about the target's schema, whose name replaces `{}`.
async fn administer(target: &ConnectOptions, sql: &str) -> Result<()> {
    let server = ConnectOptions { schema: "information_schema".to_owned(), ..target.clone() };
    let (mut link, _) = mysql::connect(&server).await?.into_driver();
    let sql = AssertSqlSafe(sql.replace("{}", &target.schema));
    link.execute(sql).await.map(drop).map_err(|error| Error::Other(error.into()))
}

/// A test schema on a server.
struct Scratch(Box<ConnectOptions>);

impl Drop for Scratch {
    fn drop(&mut self) {
        // The test's runtime is about to end, so the work needs its own.
        let remove = || {
            let runtime =
                tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
            runtime.block_on(administer(&self.0, "DROP DATABASE {}")).ok()
        };
        if !matches!(std::thread::scope(|scope| scope.spawn(remove).join()), Ok(Some(()))) {
            doudou_text::log!(WARN, "cannot remove the test database {}", self.0);
        }
    }
}
