//! Keeps API keys valid for the instances of doudou 0.1.11 during a rollout.
//!
//! That version stores *marks* in each key that it sees: digests of the account's unique values and
//! password. It refuses a key whose marks are all outdated, and accepts one without any. So an update
//! of those values renames the member `marks` of the account's keys, which only that version misses.
//! This happens after the commit, because in a transaction it would lock a gap or take the snapshot.

use doudou_model::declared::IndexKind;
use doudou_model::declared::names::LOGINS;

use super::accounts::BATCH;
use super::session::Session;
use crate::driver::{Connection, FollowUp, Script};
use crate::error::Result;
use crate::sql::tree::{Changes, Rows, Select};
use crate::table::Shape;

/// The start of the member in the column `detail`. In a JSON string, its quotes would be escaped.
const MARKS: &str = r#","marks":{"#;
const DIGESTS: &str = r#","digests":{"#;

/// Returns the columns of the unique indexes that have a mark.
fn marked_columns(shape: &Shape) -> Vec<usize> {
    let is_given =
        |at: &usize| !shape.columns()[*at].nullable && shape.columns()[*at].generated.is_none();
    let mut marked = Vec::new();
    for index in shape.indexes().filter(|index| index.kind == IndexKind::Unique) {
        let columns: Vec<_> =
            index.columns().filter_map(|column| shape.position(column)).filter(is_given).collect();
        let has_key = shape.key().iter().all(|at| columns.contains(at));
        if columns.len() == index.parts.len() && !has_key {
            marked.extend(columns);
        }
    }
    marked
}

/// Whether an update may outdate all marks of an account. Without a unique index, the only mark is
/// that of the password, which may be in any text column.
pub(super) fn changes_marks(shape: &Shape, changes: &Changes) -> bool {
    let marked = marked_columns(shape);
    if marked.is_empty() {
        changes.0.iter().any(|(at, _)| shape.columns()[*at].is_text())
    } else {
        changes.0.iter().any(|(at, _)| marked.contains(at))
    }
}

impl Session<'_> {
    /// Returns the work that must follow an update of these accounts. To read them, it takes no
    /// lock that the update doesn't take.
    pub(super) async fn removal_of_marks(&mut self, accounts: &Rows) -> Result<FollowUp> {
        let mut select = Select::new(accounts.clone());
        if !self.builder.can.sees_conflicts {
            select = select.locked();
        }
        let found = self.select(&select).await?;
        let holders = self.shared.accounts.holders(accounts.shape, &found);

        let mut queries = Vec::new();
        for batch in holders.chunks(BATCH) {
            let mut query = self.of_holders("SELECT id", batch, true);
            query.text += " AND kind = 'api-key' AND detail LIKE ?";
            query.arguments.push(format!("%{MARKS}%").into());
            queries.push(query);
        }

        let table = self.builder.own_table(LOGINS);
        let update = format!("UPDATE {table} SET detail = replace(detail, ?, ?) WHERE id = ?");
        Ok(Box::new(move |connection| {
            Box::pin(async move {
                // The account may lack the table or a privilege. The key's next use has the same effect.
                if let Err(error) = remove_marks(connection, queries, &update).await {
                    tracing::debug!("cannot update the API keys of an account: {error}");
                }
            })
        }))
    }
}

/// Runs the statement `update` for each API key whose id one of the `queries` finds.
async fn remove_marks(
    connection: &mut Connection,
    queries: Vec<Script>,
    update: &str,
) -> Result<()> {
    for query in queries {
        let ids = connection.run_script(query).await?.rows.all::<String>()?;
        for id in ids {
            let arguments = vec![MARKS.into(), DIGESTS.into(), id.into()];
            connection.run_script(Script::new(update.to_owned(), arguments, false)).await?;
        }
    }
    Ok(())
}
