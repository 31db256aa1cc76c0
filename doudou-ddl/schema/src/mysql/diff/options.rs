//! Compares the options of a table.
//!
//! An option that the struct omits means the database's default. The exceptions stay as they are:
//! partitions, encryption, tablespaces, a generated invisible key and the collation.

use super::clause::{Clause, Group};
use super::pair::{Pair, Rows};
use crate::mysql::model::TableOptions;
use crate::mysql::sql::{self, string};
use crate::plan::{Allow, Change, Edit, Object, Risk};

/// Engines that keep all rows on disk, so that converting a table to them loses nothing.
const DURABLE_ENGINES: [&str; 5] = ["InnoDB", "MyISAM", "Aria", "ROCKSDB", "TokuDB"];

/// Options that the database or its administrator sets. They change only if the struct names them.
const ADMINISTRATIVE: [&str; 7] = [
    "AUTOEXTEND_SIZE",
    "ENCRYPTED",
    "ENCRYPTION",
    "ENCRYPTION_KEY_ID",
    "SECONDARY_ENGINE",
    "STORAGE",
    "TABLESPACE",
];

/// Returns the clauses for differing options. Options that can't be changed are added to `kept`.
pub(super) fn clauses(pair: &Pair<'_>, kept: &mut Vec<String>) -> Vec<Clause> {
    let new = &pair.desired.options;
    let old = &pair.actual.options;
    let mut clauses = Vec::new();

    if let Some(engine) = &new.engine
        && new.engine != old.engine
    {
        clauses.push(change_engine(pair, engine));
    }
    if (&new.charset, &new.collation) != (&old.charset, &old.collation)
        && let (Some(charset), Some(collation)) = (&new.charset, &new.collation)
    {
        let edit = Edit::replace(old.collation.as_deref().unwrap_or("none"), collation);
        let sql = format!("DEFAULT CHARACTER SET {charset} COLLATE {collation}");
        clauses.push(metadata_clause(sql, Change::new(Object::Charset, edit)));
    }
    if new.row_format != old.row_format {
        let format = new.row_format.as_deref().unwrap_or("DEFAULT");
        let change = Change::new(Object::RowFormat, Edit::set(format.to_lowercase()));
        clauses.push(rebuilding_clause(format!("ROW_FORMAT={format}"), change));
    }
    for sql in assignments(pair, kept) {
        let change = Change::new(Object::Option, Edit::set(sql.clone()));
        clauses.push(rebuilding_clause(sql, change));
    }
    if new.comment != old.comment {
        let comment = string(&pair.declared.options.comment);
        let change = Change::new(Object::Comment(None), Edit::set(comment.clone()));
        clauses.push(metadata_clause(format!("COMMENT={comment}"), change));
    }
    clauses
}

fn metadata_clause(sql: String, change: Change) -> Clause {
    Clause::new(Group::Option, sql).with(change).quick()
}

fn rebuilding_clause(sql: String, change: Change) -> Clause {
    Clause::new(Group::Option, sql).with(Change { risk: Risk::Rebuild, ..change })
}

/// Returns the clause for another engine. Unless that is a durable one, all rows are at stake.
fn change_engine(pair: &Pair<'_>, engine: &str) -> Clause {
    let edit = Edit::replace(pair.actual.options.engine.as_deref().unwrap_or("none"), engine);
    let mut change = Change { risk: Risk::Rebuild, ..Change::new(Object::Engine, edit) };
    if !DURABLE_ENGINES.contains(&engine) {
        let what = format!("rows that {engine} may not keep").into();
        change.at_stake = Some(pair.count(&Rows { condition: "TRUE".to_owned(), what }));
        change.risk = Risk::LosesData;
        change.allow = Some(Allow::DataLoss);
    }
    Clause::new(Group::Option, format!("ENGINE={engine}")).with(change)
}

/// Returns the assignments for the differing options of [`TableOptions::more`].
fn assignments(pair: &Pair<'_>, kept: &mut Vec<String>) -> Vec<String> {
    let new = &pair.desired.options;
    let old = &pair.actual.options;
    let mut changed = Vec::new();
    for (name, value) in new.more.iter().filter(|option| !old.more.contains(option)) {
        if name.ends_with(" DIRECTORY") {
            kept.push(format!("{name} differs, but ALTER TABLE can't change it"));
        } else {
            changed.push(sql::option(name, value));
        }
    }

    // The options that only the existing table has are reset.
    for (name, _) in old.more.iter().filter(|(name, _)| value(new, name).is_none()) {
        // The canonical form omits an option that is declared with its default value.
        let declared = value(&pair.declared.options, name);
        if declared.is_none() && ADMINISTRATIVE.contains(&&**name) {
            continue;
        }
        let Some(reset) = reset_value(name, pair.server.is_mariadb()) else {
            kept.push(format!("{name} is not declared, but ALTER TABLE can't remove it"));
            continue;
        };
        let stated = declared.filter(|value| !value.eq_ignore_ascii_case("DEFAULT"));
        changed.push(sql::option(name, stated.unwrap_or(reset)));
    }
    changed
}

fn value<'a>(options: &'a TableOptions, name: &str) -> Option<&'a str> {
    options
        .more
        .iter()
        .find(|(other, _)| other.eq_ignore_ascii_case(name))
        .map(|(_, value)| &**value)
}

/// Returns the value that resets an option, if the server has a syntax for that.
fn reset_value(name: &str, mariadb: bool) -> Option<&'static str> {
    Some(match name {
        "AUTOEXTEND_SIZE" | "AVG_ROW_LENGTH" | "CHECKSUM" | "DELAY_KEY_WRITE"
        | "KEY_BLOCK_SIZE" | "MAX_ROWS" | "MIN_ROWS" => "0",
        "COMPRESSION" | "CONNECTION" | "ENGINE_ATTRIBUTE" | "SECONDARY_ENGINE_ATTRIBUTE" => "''",
        "ENCRYPTION" => "'N'",
        "INSERT_METHOD" => "NO",
        "SECONDARY_ENGINE" => "NULL",
        "TABLESPACE" => "innodb_file_per_table",
        "UNION" => "()",
        "PACK_KEYS" | "STATS_AUTO_RECALC" | "STATS_PERSISTENT" | "STATS_SAMPLE_PAGES" => "DEFAULT",
        // MariaDB accepts DEFAULT for all options that an engine defines.
        _ if mariadb && !name.ends_with(" DIRECTORY") => "DEFAULT",
        _ => return None,
    })
}
