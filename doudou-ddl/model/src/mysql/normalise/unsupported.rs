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
    let mut found = text("the table", &options.charset, &options.collation, server);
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
    let mut found = text(what, &column.charset, &column.collation, server);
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
    let is_expression = |key: &IndexKey| matches!(key, IndexKey::Expression(_));
    let as_column = usize::from(sql::condition_column(index, server).is_some());
    if index.parts.iter().filter(|part| is_expression(&part.key)).count() > as_column
        && !server.mysql(8, 0, 13)
    {
        found.push(format!(
            "{what} uses an expression, which {name} doesn't support: index a generated column"
        ));
    }
    let tree = !matches!(index.kind, IndexKind::Fulltext | IndexKind::Spatial);
    for part in index.parts.iter().filter(|part| tree && part.prefix.is_none()) {
        let IndexKey::Column(column) = &part.key else { continue };
        let long = table.column(column).is_some_and(|column| is_long(&column.ty));
        if long && !server.is_mariadb() {
            found.push(format!(
                "{what} covers all of `{column}`, but {name} needs a prefix: add `prefix = N`"
            ));
        }
    }
    if index.invisible && !(server.mysql(8, 0, 0) || server.mariadb(10, 6, 0)) {
        found.push(format!("{what} is invisible, which {name} doesn't support: make it visible"));
    }
    if let Some(parser) = &index.parser
        && server.is_mariadb()
        && sql::search::words_column(index, server).is_none()
    {
        found.push(format!(
            "{what} has the parser {parser}, which {name} doesn't have: leave it out"
        ));
    }
    if sql::search::words_column(index, server).is_some() {
        let rewrites = |key: &&ForeignKey| {
            matches!(key.on_update, Some(Action::Cascade | Action::SetNull))
                || key.on_delete == Some(Action::SetNull)
        };
        let rewritten = table.foreign_keys.iter().filter(rewrites).flat_map(|key| &key.columns);
        for column in rewritten.filter(|column| index.columns().any(|own| own == *column)) {
            found.push(format!(
                "{what} has the parser ngram and covers `{column}`, which a foreign key cascades \
                 to or sets null; {name} doesn't support that: leave the column out of the index"
            ));
        }
    }
    found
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
    let Some(clause) = table.partitioning.as_ref().filter(|_| table.is_partitioned()) else {
        return Vec::new();
    };
    let mut columns = Vec::new();
    let clause = sql::canonical_expression(clause);
    for key in clause.split("partition by ").filter_map(sql::first_group) {
        sql::replace_names(key, |name| {
            columns.push(name.to_owned());
            Some(String::new())
        });
    }
    if let Some(name) = columns.iter().find(|name| table.column(name).is_none()) {
        return vec![format!("`partition_by` uses `{name}`, which is not a column of the table")];
    }
    let problem = |index: &Index| match index.kind {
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
    };
    table.primary_key.iter().chain(&table.indexes).filter_map(problem).collect()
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
    let loose = !check.enforced && server.is_mariadb();
    loose.then(|| format!("{what} isn't enforced, which {name} doesn't support: enforce it"))
}

/// Reports an unknown charset or collation.
fn text(
    what: impl Display,
    charset: &Option<String>,
    collation: &Option<String>,
    server: &Server,
) -> Vec<String> {
    let known = &server.charsets;
    let mut found = Vec::new();
    let mut report = |kind: &str, name: &str, meant: Option<&str>| {
        let meant = meant.map_or_else(
            || format!("`SHOW {kind}` lists them"),
            |meant| format!("did you mean `{meant}`?"),
        );
        let kind = kind.to_lowercase();
        let server = self::name(server);
        found.push(format!("{what} has the {kind} `{name}`, which {server} doesn't know: {meant}"));
    };
    if let Some(name) = charset {
        let mut own = name.clone();
        rename_charset(&mut own, server);
        if !known.defaults.is_empty() && !known.defaults.contains_key(&own) {
            report("CHARACTER SET", name, closest(&own, known.defaults.keys().map(String::as_str)));
        }
    }
    if let Some(name) = collation {
        let mut own = name.clone();
        rename_collation(&mut own, charset.as_deref().unwrap_or(&server.charset), server);
        if !known.collations.is_empty() && !known.collations.contains_key(&own) {
            report("COLLATION", name, closest(&own, known.collations.keys().map(String::as_str)));
        }
    }
    found
}
