//! The settings and the forms of statements that Citus needs.

use doudou_model::postgres::lex::SYNTAX;

use crate::declared::names::{EVENTS, TURNS};
use crate::lexer::{self, Kind};
use crate::postgres::model::Name;
use crate::postgres::names::{identifier, string};

/// The settings that begin a transaction. The first passes all later ones on to the workers. The
/// second lets one transaction change types, functions, reference tables and shards.
pub(crate) const SETTINGS: [(&str, &str); 2] =
    [("citus.propagate_set_commands", "'local'"), ("citus.multi_shard_modify_mode", "sequential")];

/// Permits triggers on shards. Ours are safe there, because they use only their own row.
pub(crate) const ALLOW_TRIGGERS: &str = "SET LOCAL citus.enable_unsafe_triggers = on; ";

/// Splits SQL into statements. Citus would send the whole message to a worker for each of them.
pub(crate) fn statements(sql: &str) -> impl Iterator<Item = &str> {
    let ends = lexer::with_comments(sql, SYNTAX).filter(|token| token.is(";"));
    let mut start = 0;
    ends.map(|token| token.start).chain([sql.len()]).map(move |end| {
        let statement = sql[start..end].trim_start();
        start = end + 1;
        statement
    })
}

/// Returns the statements that add one of doudou's own tables to the metadata.
pub(crate) fn register(table: &Name) -> String {
    let name = string(&table.to_string());
    let mut sql = format!("SELECT citus_add_local_table_to_metadata({name})");
    // Citus restarts the sequence of an identity column.
    for (own, column) in [(EVENTS, "id"), (TURNS, "place")] {
        if table.name.ends_with(own) {
            sql += &format!(
                "; SELECT setval(pg_get_serial_sequence({name}, '{column}'), max({column})) FROM {table}"
            );
        }
    }
    sql
}

/// Like [`register`] for a new table, if its namespace has tables on workers.
pub(crate) fn register_new(table: &str) -> String {
    format!(
        "SELECT citus_add_local_table_to_metadata({}) WHERE EXISTS (\
         SELECT FROM pg_dist_partition JOIN pg_class c ON c.oid = logicalrelid \
         JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname = current_schema() AND colocationid <> 0)",
        string(&identifier(table))
    )
}

/// Puts an expression in a subquery. Elsewhere in an `UPDATE`, Citus rejects a stable function of a
/// column, such as the text of a time or of an enum.
pub(crate) fn in_update(sql: &str) -> String {
    let mut tokens = lexer::with_comments(sql, SYNTAX)
        .filter(|token| token.kind != Kind::Comment && !token.is("( )"));
    // A single token needs no subquery, and in one a literal would no longer take the column's type.
    let is_single_token = tokens.nth(1).is_none();
    if is_single_token {
        return sql.to_owned();
    }
    format!("(SELECT {sql} FROM (VALUES (1)) AS doudou_one (doudou_one))")
}
