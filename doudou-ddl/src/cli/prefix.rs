//! Decides whether `DB_PREFIX` applies without `--pre`.
//!
//! It does, as in the service. Tables without the prefix are then a mistake, unless
//! they are the only ones, or the command may be meant for another program's structs or database.

use doudou_schema::connection::Waits;
use doudou_schema::declared::Table;

use super::domain;
use super::session::Session;

/// Returns the reason why `prefix` doesn't apply, or `None` if it does. The reason continues the
/// words "it applies only with `--pre`".
pub(crate) async fn exception(session: &Session<'_>, prefix: &str) -> Option<&'static str> {
    let common = session.common;
    if common.domain.is_some() || common.url.is_some() {
        Some(" if you pass `--domain` or `--url`")
    } else if has_only_bare_tables(session, prefix).await == Some(true) {
        Some(", because only tables without it exist")
    } else {
        None
    }
}

/// Whether the tables of the structs exist only without the prefix. If there are no structs, all
/// tables count. Returns `None` if the structs or the database can't be read, which the command
/// then reports.
async fn has_only_bare_tables(session: &Session<'_>, prefix: &str) -> Option<bool> {
    session.database().ok()?;
    // The structs come first, so that invalid ones create no database file.
    let bare = domain::tables_if_valid(session, "")?;
    let prefixed = domain::tables_if_valid(session, prefix)?;
    let mut connection = session.connect(Waits::default()).await.ok()?;
    let existing = connection.table_names().await;
    let _ = connection.close().await;
    let existing: Vec<_> = existing.ok()?.iter().map(|name| local(name).to_lowercase()).collect();

    if bare.is_empty() {
        let prefix = prefix.to_lowercase();
        let has_prefixed = existing.iter().any(|name| name.starts_with(&prefix));
        return Some(!existing.is_empty() && !has_prefixed);
    }
    Some(any_exists(&bare, &existing) && !any_exists(&prefixed, &existing))
}

/// Whether any table exists under its present or a former name. `existing` is in lower case.
fn any_exists(tables: &[Table], existing: &[String]) -> bool {
    let former =
        tables.iter().flat_map(|table| table.renamed_from.iter().chain(&table.earlier_names));
    let mut names = tables.iter().map(|table| &table.name).chain(former);
    names.any(|name| existing.contains(&name.to_lowercase()))
}

/// Removes the namespace from the name of a table.
pub(super) fn local(table: &str) -> &str {
    table.rsplit('.').next().unwrap_or(table)
}
