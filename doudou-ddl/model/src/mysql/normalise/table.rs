//! The canonical form of a table.

use super::charset::{Text, as_utf8mb3};
use super::{column, keys, options};
use crate::mysql::model::{Check, ColumnType, Server, Size, Table, same_name};
use crate::mysql::sql::canonical_expression;

/// Returns the canonical form of a table, which is equal for all equivalent definitions on this
/// server.
///
/// Implicit settings are filled in: engine, charset, collation, timestamp defaults and the indexes
/// of foreign keys. Settings that the server ignores are removed. The order of columns, indexes and
/// constraints is kept, and unnamed checks stay unnamed. The function is idempotent.
#[must_use]
pub fn canonical(table: &Table, server: &Server) -> Table {
    let mut table = table.clone();
    if server.lower_case_tables {
        lower_case_names(&mut table);
    }
    options::normalise(&mut table.options, server);
    fold_json(&mut table, server);
    normalise_comments(&mut table);
    let inherited = Text::of_table(&table.options, server);
    for column in &mut table.columns {
        column::normalise(column, inherited, server);
    }
    column::make_primary_key_not_null(&mut table);
    column::add_timestamp_defaults(&mut table.columns, server);
    normalise_checks(&mut table.checks, server);
    keys::normalise(&mut table, server);
    if let Some(partitioning) = &mut table.partitioning {
        *partitioning = canonical_partitioning(partitioning);
    }
    table
}

/// Omits the default key algorithm and converts comments to utf8mb3, as the servers do.
fn canonical_partitioning(clause: &str) -> String {
    const COMMENT: &str = " comment = '";
    let clause = canonical_expression(clause).replace(" key algorithm = 2 (", " key (");
    let clause = clause.replace(" comment '", COMMENT);

    // Each piece after the first begins with the text of a comment.
    let mut pieces = clause.split(COMMENT);
    let mut canonical = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        canonical.push_str(COMMENT);
        match piece.split_once('\'') {
            Some((comment, rest)) => canonical += &format!("{}'{rest}", as_utf8mb3(comment)),
            None => canonical += piece,
        }
    }
    canonical
}

/// Converts comments to utf8mb3, in which the servers store them.
fn normalise_comments(table: &mut Table) {
    let columns = table.columns.iter_mut().map(|column| &mut column.comment);
    let indexes =
        table.primary_key.iter_mut().chain(&mut table.indexes).map(|index| &mut index.comment);
    for comment in columns.chain(indexes).chain([&mut table.options.comment]) {
        if !comment.is_ascii() {
            *comment = as_utf8mb3(comment);
        }
    }
}

fn lower_case_names(table: &mut Table) {
    table.renamed_from = table.renamed_from.as_deref().map(str::to_lowercase);
    table.name = table.name.to_lowercase();
    for key in &mut table.foreign_keys {
        key.table = key.table.to_lowercase();
        key.database = key.database.as_deref().map(str::to_lowercase);
    }
}

/// Recognises MariaDB's JSON: `LONGTEXT` with a `json_valid` check. Any other column-level check
/// replaces that check.
fn fold_json(table: &mut Table, server: &Server) {
    if !server.mariadb(10, 4, 3) {
        return;
    }
    let columns = &mut table.columns;
    table.checks.retain(|check| {
        let Some(name) = &check.column else { return true };
        let column = columns.iter_mut().find(|column| same_name(&column.name, name));
        let Some(column) = column else { return true };
        let is_json = column.ty == ColumnType::Json;
        if !is_json_valid(&check.expression, name) {
            if is_json {
                column::as_text(column);
            }
            return true;
        }

        let is_stored_like_json = column.ty == ColumnType::Text(Size::Long)
            && column.collation.as_deref() == Some("utf8mb4_bin");
        if is_json || is_stored_like_json {
            // The type implies the check.
            column.ty = ColumnType::Json;
            return false;
        }
        true
    });
}

fn is_json_valid(expression: &str, column: &str) -> bool {
    let wanted = format!("json_valid({})", crate::mysql::sql::identifier(column));
    expression.eq_ignore_ascii_case(&wanted)
        || canonical_expression(expression).eq_ignore_ascii_case(&wanted)
}

fn normalise_checks(checks: &mut Vec<Check>, server: &Server) {
    if ignores_checks(server) {
        checks.clear();
    }
    for check in checks {
        check.expression = canonical_expression(&check.expression);
        if !server.is_mariadb() {
            check.column = None;
        }
    }
}

/// Whether the server silently ignores check constraints.
pub(super) fn ignores_checks(server: &Server) -> bool {
    !server.mysql(8, 0, 16) && !server.mariadb(10, 2, 1)
}
