//! Makes autovacuum give way to statements that are no part of a plan.
//!
//! Autovacuum yields only to a session that has waited for `deadlock_timeout`. A statement can't wait
//! that long without stalling requests, so it first waits for a lock that blocks none of them.

use crate::postgres::names::string;

/// Returns a query for the statements that take such a lock on each table that `sql` names in
/// quotes and that is being vacuumed, or has a partition that is.
pub(crate) fn locks(sql: &str) -> String {
    format!(
        r#"SELECT DISTINCT format(
             'SET LOCAL lock_timeout = %s; LOCK %s IN SHARE UPDATE EXCLUSIVE MODE;',
             (SELECT setting::int + 2000 FROM pg_settings WHERE name = 'deadlock_timeout'),
             c.oid::regclass)
           FROM pg_locks JOIN pg_class c
             ON c.oid = relation OR c.oid IN (SELECT relid FROM pg_partition_ancestors(relation))
           WHERE granted AND mode = 'ShareUpdateExclusiveLock' AND relkind IN ('r', 'p')
             AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
             AND has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(c.oid, 'UPDATE')
             AND strpos({}, '"' || replace(relname, '"', '""') || '"') > 0"#,
        string(sql)
    )
}
