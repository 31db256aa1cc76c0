//! Refuses a table with narrow columns, unless its package has a `wide-columns` line.

use super::handle::Db;
use super::operation::Operation;
use super::session::Session;
use crate::error::{Error, Result};
use crate::sql::NarrowColumns;
use crate::table::Tables;

impl Db {
    /// Checks all tables of a domain now, so that a service fails at startup and not in a request.
    pub(super) async fn check_widths(&self, tables: Tables) -> Result<()> {
        let builder = self.0.shared.pool.source.builder();
        for shape in tables.shapes {
            builder.note_table(shape);
        }
        if builder.unchecked_table().is_none() {
            return Ok(());
        }

        // The builder of a session has the current catalogue.
        let db = self.internal();
        let mut session = db.session(Operation::Sync).await?;
        for shape in tables.shapes {
            session.builder.note_table(shape);
        }
        session.check_widths().await
    }
}

impl Session<'_> {
    /// Fails if a table that the operation's statements use has a narrow column.
    ///
    /// A refusal isn't remembered, so the table can be used as soon as a sync has widened it.
    pub(super) async fn check_widths(&mut self) -> Result<()> {
        while let Some(shape) = self.builder.unchecked_table() {
            let names = match self.builder.narrow_columns(shape) {
                None => Vec::new(),
                Some(NarrowColumns::Known(names)) => names,
                Some(NarrowColumns::Query(text, values)) => {
                    self.search_catalogue((text, values)).await?.all()?
                }
            };
            if !names.is_empty() {
                return Err(refusal(&self.builder.table(shape), &names));
            }
            self.builder.accept_widths(shape);
        }
        Ok(())
    }
}

/// Returns the error for the narrow columns of a table.
fn refusal(table: &str, columns: &[String]) -> Error {
    let names: Vec<_> = columns.iter().map(|column| format!("`{table}.{column}`")).collect();
    Error::Schema(format!(
        "the stored type of {} is narrower than the default one; add a line to \
         `[package.metadata.doudou]` in Cargo.toml: `wide-columns = false` keeps the columns, and \
         `wide-columns = true` and a sync widen them; `false` narrows all wide columns of the \
         package, so if there are any, keep these with `#[dd(type = \"…\")]` on their fields",
        names.join(", ")
    ))
}
