//! The table of the locks that hold across the nodes of a Galera cluster.

use crate::declared::names::LOCKS;

/// Returns the statement that creates the table.
#[must_use]
pub fn create_locks() -> String {
    format!(
        "CREATE TABLE IF NOT EXISTS {LOCKS} (name varbinary(255) PRIMARY KEY, \
         holder varbinary(255) NOT NULL, beat bigint NOT NULL, behind bigint NOT NULL) ENGINE=InnoDB"
    )
}
