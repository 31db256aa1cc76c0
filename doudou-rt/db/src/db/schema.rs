//! Brings tables up to date.

use doudou_schema::declared::Table;
use doudou_schema::plan::{
    self, Allow, ApplyOptions, Change, Effect, Kept, Object, Plan, Sign, Statement,
};

use super::handle::Db;
use crate::backend;
use crate::error::{Error, Result};
use crate::options::SyncMode;
use crate::table::Tables;

fn failed(error: impl std::fmt::Display) -> Error {
    Error::Schema(format!("cannot sync the tables: {error}"))
}

/// Logs a statement that has run.
fn log(statement: &Statement) {
    let verb = match Effect::of(statement) {
        Effect::Create => "created",
        Effect::Rebuild => "rebuilt",
        Effect::Rename | Effect::Alter => "altered",
        Effect::Drop => "dropped",
    };
    let describe = |change: &Change| {
        let Change { sign, object, reason, .. } = change;
        Some(match (Object::of(change), sign) {
            (Object::Rows, _) => return None,
            (Object::Table, _) => reason.clone(),
            (_, Sign::Add) => format!("added {object}: {reason}"),
            (_, Sign::Change) => format!("changed {object}: {reason}"),
            (_, Sign::Remove) => format!("removed {object}: {reason}"),
        })
    };
    let Statement { table, changes, .. } = statement;
    let changes: Vec<String> = changes.iter().filter_map(describe).collect();
    doudou_text::log!(INFO, table, "{verb} the table `{table}`: {}", changes.join("; "));
}

impl Db {
    /// Compares the tables with the structs and acts as [`Options::sync`](crate::Options::sync) says.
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
        let db = self.clone();
        // A task of its own cannot be cancelled halfway, with a connection's settings changed.
        tokio::spawn(async move { db.sync_tables(tables).await }).await.map_err(failed)?
    }

    async fn sync_tables(&self, tables: Tables) -> Result<()> {
        let declared = tables.declared(&self.shared.options.prefix);
        let mut options = plan::Options::default();
        (options.prefix, options.ignore_order) = (self.shared.options.prefix.clone(), true);
        options.keep_undeclared = true;
        let admin = backend::admin(&self.shared.options.target)?;
        let mut connection = admin.connect(&self.shared.pool).await?;
        let foreign = connection.foreign_tables(&declared).await.map_err(failed)?;
        if !foreign.is_empty() {
            return Err(Error::Schema(format!(
                "another tool made these tables: `{}`; set DB_SYNC=off to use them as they are, \
                 or run {} to convert them, after which that tool may fail to write them",
                foreign.join("`, `"),
                self.sync_command()
            )));
        }
        let plan = connection.plan(&declared, &options).await.map_err(failed)?;
        for warning in connection.take_warnings() {
            doudou_text::log!(WARN, "{warning}");
        }
        if self.should_apply(&declared, &plan)? {
            let mut fills = doudou_schema::fills(&plan, &declared);
            fills.retain(|fill| self.is_unreadable(tables, fill));
            if !fills.is_empty() {
                // The check needs a connection of the pool, and this may be its only one.
                connection.close().await.map_err(failed)?;
                self.require_no_rows(tables, &fills).await?;
                connection = admin.connect(&self.shared.pool).await?;
            }
            let report =
                connection.apply(&declared, &options, &ApplyOptions::default(), &mut ()).await;
            let report = report.map_err(failed)?;
            report.done.iter().for_each(|done| log(&done.statement));
            if let Some(failure) = report.failed {
                return Err(failed(format!("`{}`: {}", failure.statement.table, failure.message)));
            }
        }
        connection.close().await.map_err(failed)
    }

    fn sync_command(&self) -> String {
        match &*self.shared.options.prefix {
            "" => "`doudou-ddl sync`".to_owned(),
            prefix => format!("`doudou-ddl --pre={prefix} sync`"),
        }
    }

    /// Returns whether a plan has anything to run, or an error if it may not run.
    fn should_apply(&self, declared: &[Table], plan: &Plan) -> Result<bool> {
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
                if declared.iter().any(|declared| declared.name == *table) {
                    doudou_text::log!(WARN, table, "{reason}");
                }
            }
            return Ok(!plan.is_empty());
        }
        let advice = if plan.changes().any(|change| change.allow == Some(Allow::Drop)) {
            ", which shows how to allow changes that put data at risk; it would drop what the \
             structs lack, so after a rollback set DB_SYNC=off instead"
        } else if applies {
            ", which shows how to allow changes that put data at risk"
        } else {
            ", or set DB_SYNC=apply"
        };
        Err(Error::Schema(format!(
            "the tables differ from the structs:\n{lines}run {}{advice}",
            self.sync_command()
        )))
    }
}
