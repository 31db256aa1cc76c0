//! Finds the steps that read or write all rows of a table while requests wait.

use std::collections::{HashMap, HashSet};

use super::Step;
use crate::plan::Work;
use crate::plan::blocking::row_beyond;
use crate::postgres::model::Oid;
use crate::postgres::session::{Fault, Session};

/// The bytes of a row without columns, including its pointer.
const SMALLEST_ROW: u64 = 28;

/// Returns the table of each such step, by its SQL.
///
/// A transaction takes all its locks first, so one step that blocks writes makes all its steps count.
pub(crate) fn tables(steps: &[Step]) -> HashMap<String, Oid> {
    let blocking_transactions: HashSet<_> = steps
        .iter()
        .filter(|step| step.cost.blocks_writes())
        .map(|step| step.cost.transaction)
        .collect();

    let mut tables = HashMap::new();
    for step in steps {
        if step.cost.work != Work::None
            && blocking_transactions.contains(&step.cost.transaction)
            && let Some(&own_table) = step.tables.last()
        {
            tables.insert(step.statement.sql.clone(), own_table);
        }
    }
    tables
}

/// Whether a table has more than `rows` rows or, if the role can't see them all, has room for more.
pub(crate) async fn is_larger(session: &mut Session, table: Oid, rows: u64) -> Result<bool, Fault> {
    let name = session.value(&format!("SELECT {table}::oid::regclass")).await?;
    if let [Ok(found)] = &*session.try_all(&[row_beyond(&name, rows)]).await? {
        return Ok(!found.is_empty());
    }

    // The rows can't be read, so go by the size of the table and its descendants.
    let room = format!(
        "WITH RECURSIVE family (member) AS (SELECT {table}::oid \
           UNION SELECT inhrelid FROM pg_inherits JOIN family ON inhparent = member) \
         SELECT sum(pg_relation_size(member)) / {SMALLEST_ROW} > {rows} FROM family"
    );
    Ok(session.value(&room).await? != "f")
}
