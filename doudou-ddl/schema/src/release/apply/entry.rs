//! Writes the entries of a running sync to the migration history.

use crate::Connection;
use crate::declared::names::HISTORY;
use crate::plan::{Error, Progress, Report};
use crate::release::records::{history, store};
use crate::release::{Release, Role, Survey};

/// A history entry whose outcome isn't recorded yet. It has no id if no history is being written.
#[derive(Debug)]
#[must_use]
pub struct Entry(Option<u128>);

impl Entry {
    /// Adds statements to the history before they run, so that even a killed sync leaves an entry.
    /// If the database account can't write the history, this only reports a warning.
    pub async fn begin(
        release: &Release,
        survey: &Survey,
        connection: &mut Connection,
        statements: Vec<String>,
        progress: &mut dyn Progress,
    ) -> Self {
        let keeps_history = survey.facts.records.has_versions && release.role != Role::Development;
        if !keeps_history || statements.is_empty() {
            return Self(None);
        }

        let label = release.version.label();
        let program = if label.is_empty() { "Db::sync" } else { &label };
        let added = history::add(connection, program, &statements.join(";\n"), "begun").await;
        match added {
            Ok(id) => Self(Some(id)),
            Err(error) => {
                progress.warned(&format!(
                    "cannot record this change in the migration history: {error}; let the account read, insert and update `{HISTORY}`"
                ));
                Self(None)
            }
        }
    }

    /// Records the outcome: `Ok(true)` as done, `Ok(false)` as stopped, and `Err` as failed.
    pub async fn end(self, connection: &mut Connection, result: Result<bool, String>) {
        let Self(Some(id)) = self else { return };
        let text = match result {
            Ok(true) => "done".to_owned(),
            Ok(false) => "stopped".to_owned(),
            Err(error) => format!("failed: {error}"),
        };
        let outcome = connection.dialect().string(&text);

        // Ignore a failure to write the outcome. If the connection is lost, the entry stays
        // `begun`, and the sync reports its own error.
        let update = format!("UPDATE {HISTORY} SET outcome = {outcome} WHERE id = {id}");
        let _ = store::write(connection, update).await;
    }

    /// Like [`end`](Self::end), and keeps only the statements that were started. Removes the entry
    /// if there are none.
    pub(crate) async fn end_with(
        self,
        connection: &mut Connection,
        started: &[String],
        result: Result<bool, String>,
    ) {
        let Self(Some(id)) = self else { return };
        let statements = connection.dialect().string(&started.join(";\n"));
        let update = format!("UPDATE {HISTORY} SET statements = {statements} WHERE id = {id}");
        let _ = store::write(connection, update).await;
        self.end(connection, result).await;

        if started.is_empty() {
            // If the account may not delete rows, the entry stays, with the outcome written above.
            let delete = format!("DELETE FROM {HISTORY} WHERE id = {id}");
            let _ = store::write(connection, delete).await;
        }
    }

    /// Ends the entry of a plan, with the statements that have run or failed. `history_text`
    /// returns the text to store for a statement's SQL.
    pub(crate) async fn end_plan(
        self,
        connection: &mut Connection,
        report: &Result<Report, Error>,
        history_text: impl Fn(&String) -> String,
    ) {
        let mut started = Vec::new();
        if let Ok(report) = report {
            for done in &report.done {
                started.push(history_text(&done.statement.sql));
            }
            if let Some(failed) = &report.failed {
                started.push(history_text(&failed.statement.sql));
            }
        }

        let result = match report {
            Ok(Report { done, failed: Some(failed), .. }) => {
                Err(format!("statement {}: {}", done.len() + 1, failed.message))
            }
            Ok(report) => Ok(!report.interrupted),
            // The error's own text isn't stored, because it may quote data from the rows.
            Err(_) => Err("no statement has run".to_owned()),
        };
        self.end_with(connection, &started, result).await;
    }
}
