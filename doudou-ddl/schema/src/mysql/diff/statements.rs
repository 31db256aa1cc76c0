//! Builds the statements for whole tables and the clauses for foreign keys.

use sea_query::MysqlQueryBuilder;

use super::keys::describe;
use super::table::{self, Clause, Group};
use crate::matching::Rename;
use crate::mysql::model::{ForeignKey, Server, Table};
use crate::mysql::sql::{self, identifier};
use crate::plan::{Allow, AtStake, Change, Object, Risk, Sign, Statement};

/// Drops the foreign keys of `table` that reference `other`.
pub(super) fn drop_keys_to(table: &Table, other: &str) -> Option<Statement> {
    let keys = table.foreign_keys.iter().filter(|key| key.table == other && table.name != other);
    let drop = |key: &ForeignKey| {
        let change = Change::safe(Sign::Remove, object(key), describe(key));
        drop_key(key).with(change)
    };
    table::alter(&table.name, keys.map(drop).collect())
}

pub(super) fn drop_table(table: &Table) -> Statement {
    let name = identifier(&table.name);
    let query = format!("SELECT COUNT(*) FROM {name}");
    let reason = match table.triggers.is_empty() {
        true => count(table.columns.len(), "column"),
        false => format!("with its triggers {}", table.triggers.join(", ")),
    };
    let change = Change {
        sign: Sign::Remove,
        object: Object::Table.into(),
        reason,
        risk: Risk::LosesData,
        allow: Some(Allow::Drop),
        at_stake: Some(AtStake { query, what: "rows".to_owned(), rows: None }),
    };
    Statement {
        table: table.name.clone(),
        sql: sea_query::Table::drop().table(table.name.clone()).to_string(MysqlQueryBuilder),
        changes: vec![change],
        alter: false,
        instant: false,
        estimate: None,
    }
}

pub(super) fn rename_table(rename: &Rename) -> Statement {
    let Rename { from, to } = rename.clone();
    let sql = sea_query::Table::rename().table(from, to).to_string(MysqlQueryBuilder);
    let reason = format!("renamed from `{}`", rename.from);
    let change = Change::safe(Sign::Change, Object::Table.into(), reason);
    Statement {
        table: rename.to.clone(),
        sql,
        changes: vec![change],
        alter: false,
        instant: false,
        estimate: None,
    }
}

pub(super) fn create(declared: &Table, keys: Vec<ForeignKey>, server: &Server) -> Statement {
    let mut table = declared.clone();
    table.foreign_keys = keys;
    let sql = sql::create_table(&table, true, server);
    let reason = format!(
        "{}, {}",
        count(table.columns.len(), "column"),
        count(table.indexes.len(), "index")
    );
    let change = Change::safe(Sign::Add, Object::Table.into(), reason);
    Statement {
        table: table.name,
        sql,
        changes: vec![change],
        alter: false,
        instant: false,
        estimate: None,
    }
}

fn count(number: usize, noun: &str) -> String {
    match (number, noun) {
        (1, _) => format!("1 {noun}"),
        (_, "index") => format!("{number} indexes"),
        _ => format!("{number} {noun}s"),
    }
}

/// Names a foreign key in a [`Change`].
pub(super) fn object(key: &ForeignKey) -> String {
    Object::ForeignKey(&key.name).to_string()
}

pub(super) fn add_key(key: &ForeignKey, change: Option<Change>) -> Clause {
    let clause = Clause::new(Group::AddForeignKey, format!("ADD {}", sql::foreign_key(key)));
    Clause { changes: change.into_iter().collect(), ..clause }
}

pub(super) fn drop_key(key: &ForeignKey) -> Clause {
    let sql = sql::clause(|alter| alter.drop_foreign_key(sql::key_name(&key.name)));
    Clause::new(Group::DropForeignKey, sql)
}
