//! Warns that a test of raw SQL on SQLite proves nothing about the program's server.

use std::io::{self, Write as _};

use tracing::subscriber::NoSubscriber;

use super::tenant::{Use, View};

/// Warns once in a process, unless the SQL is doudou's own.
#[cold]
pub(crate) fn warn(sql: &str, view: Option<&View>) {
    if view.is_some_and(|view| matches!(view.usage, Use::OwnTables))
        || !doudou_text::is_first(module_path!(), "", 1)
    {
        return;
    }
    let warning = format!(
        "this test runs raw SQL on SQLite, which proves nothing about MySQL or PostgreSQL: `{}`; set \
         DB_TEST_URL to such a server, or to `sqlite::memory:` if production uses SQLite",
        sql.split_whitespace().collect::<Vec<_>>().join(" ")
    );
    tracing::warn!("{warning}");
    if tracing::dispatcher::get_default(tracing::Dispatch::is::<NoSubscriber>) {
        // The test harness hides the `eprintln!` of a test that passes, and those are the ones that
        // mislead.
        let _ = writeln!(io::stderr(), "WARN {}: {warning}", module_path!());
    }
}
