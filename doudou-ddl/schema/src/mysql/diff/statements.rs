//! Builds the statements for whole tables and the clauses for foreign keys.

use sea_query::MysqlQueryBuilder;

use super::clause::{Clause, Group, alter};
use super::keys::describe;
use crate::matching::Rename;
use crate::mysql::model::{ForeignKey, Server, Table};
use crate::mysql::sql::{self, identifier};
use crate::plan::{Allow, AtStake, Change, Edit, Object, Risk, Statement};

/// Drops the foreign keys of `table` that reference `other`.
pub(super) fn drop_keys_to(table: &Table, other: &str) -> Option<Statement> {
    let keys = table.foreign_keys.iter().filter(|key| key.table == other && table.name != other);
    let drop = |key: &ForeignKey| {
        let change = Change::new(object(key), Edit::Drop(describe(key)));
        drop_key(key).with(change)
    };
    alter(&table.name, keys.map(drop).collect())
}

pub(super) fn drop_table(table: &Table) -> Statement {
    let name = identifier(&table.name);
    let query = format!("SELECT COUNT(*) FROM {name}");
    let reason = if table.triggers.is_empty() {
        count(table.columns.len(), "column")
    } else {
        format!("with its triggers {}", table.triggers.join(", "))
    };
    let change = Change {
        risk: Risk::LosesData,
        allow: Some(Allow::Drop),
        at_stake: Some(AtStake::new(query, "rows")),
        ..Change::new(Object::Table, Edit::Drop(reason))
    };
    Statement {
        table: table.name.clone(),
        sql: sea_query::Table::drop().table(table.name.clone()).to_string(MysqlQueryBuilder),
        changes: vec![change],
        ..Statement::default()
    }
}

pub(super) fn rename_table(rename: &Rename) -> Statement {
    let Rename { from, to } = rename.clone();
    let sql = sea_query::Table::rename().table(from, to).to_string(MysqlQueryBuilder);
    let change = Change::new(Object::Table, Edit::Rename { from: rename.from.clone() });
    Statement { table: rename.to.clone(), sql, changes: vec![change], ..Statement::default() }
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
    let change = Change::new(Object::Table, Edit::Add(reason));
    Statement { table: table.name, sql, changes: vec![change], ..Statement::default() }
}

fn count(number: usize, noun: &str) -> String {
    match (number, noun) {
        (1, _) => format!("1 {noun}"),
        (_, "index") => format!("{number} indexes"),
        _ => format!("{number} {noun}s"),
    }
}

/// Names a foreign key in a [`Change`].
pub(super) fn object(key: &ForeignKey) -> Object<&str> {
    Object::ForeignKey(&key.name)
}

pub(super) fn add_key(key: &ForeignKey, change: Option<Change>) -> Clause {
    let clause = Clause::new(Group::AddForeignKey, format!("ADD {}", sql::foreign_key(key)));
    Clause { changes: change.into_iter().collect(), ..clause }
}

pub(super) fn drop_key(key: &ForeignKey) -> Clause {
    let sql = sql::clause(|alter| alter.drop_foreign_key(sql::key_name(&key.name)));
    Clause::new(Group::DropForeignKey, sql)
}
