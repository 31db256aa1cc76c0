//! Detects declared features that a server does not support.

use std::fmt::{self, Display};

use doudou_text::closest;

use super::charset::{rename_charset, rename_collation};
use super::keys::ignores_foreign_keys;
use super::options::engine_name;
use super::table::ignores_checks;
use crate::mysql::model::{
    Action, Check, Column, ColumnType, DefaultValue, Flavor, ForeignKey, Index, IndexKey,
    IndexKind, Server, Table, same_name,
};
use crate::mysql::sql;

/// A feature that a server rejects or silently ignores.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Unsupported {
    /// The table that uses the feature.
    pub table: String,
    /// The feature and a suggested alternative.
    pub message: String,
}

/// Lists the features of a declared table that this server does not support, in definition order.
#[must_use]
pub fn unsupported(table: &Table, server: &Server) -> Vec<Unsupported> {
    let engine = engine_name(table.options.engine.as_ref().unwrap_or(&server.engine));
    let options = &table.options;
    let mut found = of_charset("the table", &options.charset, &options.collation, server);
    for column in &table.columns {
        found.extend(of_column(column, server));
    }
    for index in table.primary_key.iter().chain(&table.indexes) {
        found.extend(of_index(index, table, server));
    }
    for key in &table.foreign_keys {
        found.extend(of_foreign_key(key, engine, table.is_partitioned()));
    }
    found.extend(partitioning_problems(table, server));
    for check in &table.checks {
        found.extend(of_check(check, server));
    }
    let unsupported = |message| Unsupported { table: table.name.clone(), message };
    found.into_iter().map(unsupported).collect()
}

/// Formats the product and version: `MySQL 5.7.44`.
fn name(server: &Server) -> impl Display {
    let name = match server.flavor {
        Flavor::MySql => "MySQL",
        Flavor::MariaDb => "MariaDB",
    };
    let (major, minor, patch) = server.version;
    fmt::from_fn(move |f| write!(f, "{name} {major}.{minor}.{patch}"))
}

fn of_column(column: &Column, server: &Server) -> Vec<String> {
    let what = format_args!("column `{}`", column.name);
    let mut found = of_charset(what, &column.charset, &column.collation, server);
    let name = name(server);
    let mut report = |complaint: String| found.push(format!("{what} {complaint}"));
    if let ColumnType::Other(ty) = &column.ty
        && !has_type(ty, server)
    {
        report(format!("is of type {ty}, which {name} doesn't have: give it another type"));
    }
    if column.invisible && !(server.mysql(8, 0, 23) || server.mariadb(10, 3, 3)) {
        report(format!("is invisible, which {name} doesn't support: make it visible"));
    }
    if column.srid.is_some() && !server.mysql(8, 0, 3) {
        report(format!("has an SRID, to which {name} can't bind a column: leave it out"));
    }
    if computes_default(column) && !(server.mysql(8, 0, 13) || server.is_mariadb()) {
        report(format!(
            "has a default that {name} can't compute: make it a literal or leave it out"
        ));
    }
    found
}

/// Whether the default is an expression. MySQL has no literal defaults for text, blob, JSON and
/// geometry columns.
fn computes_default(column: &Column) -> bool {
    use ColumnType::{Blob, DateTime, Geometry, Json, Text, Timestamp};
    match &column.default {
        None => false,
        Some(DefaultValue::Expression(_)) => true,
        Some(DefaultValue::CurrentTimestamp(_)) => !matches!(column.ty, DateTime(_) | Timestamp(_)),
        Some(_) => matches!(column.ty, Text(_) | Blob(_) | Json | Geometry(_)),
    }
}

fn is_long(ty: &ColumnType) -> bool {
    matches!(ty, ColumnType::Text(_) | ColumnType::Blob(_))
}

/// Whether the server supports a server-specific type. Unknown types are left for the server to
/// validate.
fn has_type(ty: &str, server: &Server) -> bool {
    let ty = ty.split('(').next().unwrap_or(ty).trim();
    match &*ty.to_ascii_lowercase() {
        "inet4" => server.mariadb(10, 10, 0),
        "inet6" => server.mariadb(10, 5, 0),
        "uuid" => server.mariadb(10, 7, 0),
        "vector" => server.mysql(9, 0, 0) || server.mariadb(11, 7, 0),
        _ => true,
    }
}

fn of_index(index: &Index, table: &Table, server: &Server) -> Vec<String> {
    let what = format_args!("index `{}`", index.name);
    let name = name(server);
    let mut found = Vec::new();

    let expressions =
        index.parts.iter().filter(|part| matches!(part.key, IndexKey::Expression(_))).count();
    // MariaDB needs no expression for the condition of a partial index, which becomes a column.
    let replaced_by_column = usize::from(sql::condition_column(index, server).is_some());
    if expressions > replaced_by_column && !server.mysql(8, 0, 13) {
        found.push(format!(
            "{what} uses an expression, which {name} doesn't support: index a generated column"
        ));
    }

    let is_ordinary = !matches!(index.kind, IndexKind::Fulltext | IndexKind::Spatial);
    if is_ordinary && !server.is_mariadb() {
        for part in index.parts.iter().filter(|part| part.prefix.is_none()) {
            let IndexKey::Column(column) = &part.key else { continue };
            if table.column(column).is_some_and(|column| is_long(&column.ty)) {
                found.push(format!(
                    "{what} covers all of `{column}`, but {name} needs a prefix: add `prefix = N`"
                ));
            }
        }
    }

    if index.invisible && !(server.mysql(8, 0, 0) || server.mariadb(10, 6, 0)) {
        found.push(format!("{what} is invisible, which {name} doesn't support: make it visible"));
    }

    // MariaDB lacks the parsers. A generated column replaces `ngram`, and has a limit of its own.
    let has_words_column = sql::search::words_column(index, server).is_some();
    if let Some(parser) = &index.parser
        && server.is_mariadb()
        && !has_words_column
    {
        found.push(format!(
            "{what} has the parser {parser}, which {name} doesn't have: leave it out"
        ));
    }
    if has_words_column {
        let rewriting_keys = table.foreign_keys.iter().filter(|key| rewrites_columns(key));
        let rewritten = rewriting_keys.flat_map(|key| &key.columns);
        for column in rewritten.filter(|column| index.columns().any(|own| own == *column)) {
            found.push(format!(
                "{what} has the parser ngram and covers `{column}`, which a foreign key cascades \
                 to or sets null; {name} doesn't support that: leave the column out of the index"
            ));
        }
    }
    found
}

/// Whether an action of the key writes to its columns.
fn rewrites_columns(key: &ForeignKey) -> bool {
    matches!(key.on_update, Some(Action::Cascade | Action::SetNull))
        || key.on_delete == Some(Action::SetNull)
}

fn of_foreign_key(key: &ForeignKey, engine: &str, partitioned: bool) -> Vec<String> {
    let what = format!("foreign key `{}`", key.name);
    if ignores_foreign_keys(engine) {
        return vec![format!(
            "{what} is ignored by the engine {engine}: use InnoDB or leave it out"
        )];
    }
    let mut found = Vec::new();
    if engine != "InnoDB" {
        return found;
    }
    for (action, clause) in [(key.on_delete, "on delete"), (key.on_update, "on update")] {
        if action == Some(Action::SetDefault) {
            found.push(format!(
                "{what} sets a default {clause}, which InnoDB doesn't support: \
                 restrict, cascade or set null"
            ));
        }
    }
    if partitioned {
        found.push(format!(
            "{what} is on a partitioned table, which InnoDB doesn't support: leave it out"
        ));
    }
    found
}

/// Checks the rules for partitioned tables, which can't be tried as temporary tables.
pub fn partitioning_problems(table: &Table, server: &Server) -> Vec<String> {
    if !table.is_partitioned() {
        return Vec::new();
    }
    let columns = partitioning_columns(table.partitioning.as_deref().unwrap_or_default());
    if let Some(name) = columns.iter().find(|name| table.column(name).is_none()) {
        return vec![format!("`partition_by` uses `{name}`, which is not a column of the table")];
    }

    let indexes = table.primary_key.iter().chain(&table.indexes);
    indexes.filter_map(|index| of_partitioned_index(index, &columns, server)).collect()
}

/// Returns the columns by which a clause partitions and subpartitions a table.
fn partitioning_columns(clause: &str) -> Vec<String> {
    let mut columns = Vec::new();
    // In the canonical form, keywords are in lower case and all columns are in backticks.
    let clause = sql::canonical_expression(clause);
    // This also splits at `subpartition by`.
    for key in clause.split("partition by ").filter_map(sql::first_group) {
        // The call only visits the names, so its result isn't needed.
        sql::replace_names(key, |name| {
            columns.push(name.to_owned());
            Some(String::new())
        });
    }
    columns
}

/// Returns the reason why a table that is partitioned by `columns` can't have the index.
fn of_partitioned_index(index: &Index, columns: &[String], server: &Server) -> Option<String> {
    match index.kind {
        IndexKind::Plain => None,
        IndexKind::Fulltext if server.is_mariadb() => None,
        IndexKind::Fulltext | IndexKind::Spatial => Some(format!(
            "index `{}`: partitioned tables support no full-text or spatial index",
            index.name
        )),
        IndexKind::Primary | IndexKind::Unique => {
            let missing = columns
                .iter()
                .find(|name| !index.columns().any(|column| same_name(column, name)))?;
            Some(format!(
                "unique key `{}` must include the partitioning column `{missing}`",
                index.name
            ))
        }
    }
}

fn of_check(check: &Check, server: &Server) -> Option<String> {
    let what = match &check.name {
        Some(name) => format!("check `{name}`"),
        None => format!("check ({})", check.expression),
    };
    let name = name(server);
    if ignores_checks(server) {
        return Some(format!("{what} is ignored by {name}: leave it out"));
    }
    if !check.enforced && server.is_mariadb() {
        return Some(format!("{what} isn't enforced, which {name} doesn't support: enforce it"));
    }
    None
}

/// Reports an unknown charset or collation. An empty list of the server's names accepts any name.
fn of_charset(
    what: impl Display,
    charset: &Option<String>,
    collation: &Option<String>,
    server: &Server,
) -> Vec<String> {
    let known = &server.charsets;
    let mut found = Vec::new();
    if let Some(name) = charset {
        let mut resolved = name.clone();
        rename_charset(&mut resolved, server);
        if !known.defaults.is_empty() && !known.defaults.contains_key(&resolved) {
            let similar = closest(&resolved, known.defaults.keys().map(String::as_str));
            found.push(unknown_name(&what, "CHARACTER SET", name, similar, server));
        }
    }
    if let Some(name) = collation {
        let mut resolved = name.clone();
        rename_collation(&mut resolved, charset.as_deref().unwrap_or(&server.charset), server);
        if !known.collations.is_empty() && !known.collations.contains_key(&resolved) {
            let similar = closest(&resolved, known.collations.keys().map(String::as_str));
            found.push(unknown_name(&what, "COLLATION", name, similar, server));
        }
    }
    found
}

/// Returns the message for an unknown charset or collation. `kind` is its keyword in `SHOW`.
fn unknown_name(
    what: &dyn Display,
    kind: &str,
    unknown: &str,
    similar: Option<&str>,
    server: &Server,
) -> String {
    let advice = match similar {
        Some(similar) => format!("did you mean `{similar}`?"),
        None => format!("`SHOW {kind}` lists them"),
    };
    let kind = kind.to_lowercase();
    let server = name(server);
    format!("{what} has the {kind} `{unknown}`, which {server} doesn't know: {advice}")
}
