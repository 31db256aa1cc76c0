//! Builds catalogue queries for the functions, triggers and rules through which a statement may
//! have written data.

use doudou_model::postgres::names::{qualified, string};

use super::raw_sql::PLAIN;
use crate::driver::{Search, StoredCode, remote};
use crate::sql::tokens;

/// The start of a query for those of the named functions that may write. Only volatile functions
/// can. Among the built-in ones (OID below 16384), only the few listed here count.
const FUNCTIONS: &str = "SELECT proname::text FROM pg_catalog.pg_proc WHERE provolatile = 'v' \
     AND (oid >= 16384 OR proname ~ '^(setval|pg_notify|lo_(creat|from|import|put|unlink))') \
     AND lower(proname) IN";

/// Returns the catalogue query for `code`. See
/// [`ConnectionSource::search`](crate::driver::ConnectionSource::search).
pub(super) fn search(code: StoredCode<'_>) -> Option<Search> {
    let (table, on_delete) = match code {
        StoredCode::Functions(sql) => {
            return remote::search_calls(FUNCTIONS, &tokens::split(sql, PLAIN));
        }
        StoredCode::Triggers { table, on_delete } => (string(&qualified(table)), on_delete),
        StoredCode::Assignments { .. } => return None,
    };
    // The `tgtype` bits select `BEFORE` row triggers for a delete or an update. A trigger that
    // always returns its row can't skip one, and is left out, so that a row hidden by a row-level
    // security policy is still reported as `NotFound`.
    let (bits, event, row) = if on_delete { (11, 4, "old") } else { (19, 2, "new") };
    let sql = format!(
        "SELECT tgname::text FROM pg_catalog.pg_trigger JOIN pg_catalog.pg_proc p ON p.oid = tgfoid \
         WHERE tgrelid = {table}::regclass AND tgtype & {bits} = {bits} AND tgenabled <> 'D' \
         AND prosrc ~* ? \
         UNION ALL SELECT rulename::text FROM pg_catalog.pg_rewrite \
         WHERE ev_class = {table}::regclass AND ev_type = '{event}' AND is_instead"
    );
    Some((sql, vec![format!(r"\mreturn\M(?!\s+{row}\M)").into()]))
}
