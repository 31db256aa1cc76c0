//! Writes the statements whose text depends on the table alone.
//!
//! `sql/constant.rs` of doudou-db binds their values and adds the table prefix.

use doudou_build::syntax::Code;

use super::table::is_required;
use crate::model::{Column, ColumnType, Index};
use crate::parse::bindings::{PREFIX, TableBinding};
use crate::sql::identifier;

/// The text of a statement, and the positions of the columns whose new values it binds.
type Text = (String, Vec<usize>);

/// Writes an expression of the type `Statements`.
pub(super) fn write(code: &mut Code, binding: &TableBinding) {
    let writer = Writer { binding, table: identifier(&binding.table.name.replace(PREFIX, "")) };
    let all = writer.list(&writer.positions(|_| true), "");
    code.push(&format!("Statements {{\ncolumns: {all:?},\nconstants: &["));
    let mut push = |kind: &str, backend: &str, (sql, columns): Text| {
        code.push(&format!(
            "Constant {{\nkind: Kind::{kind},\nbackend: {backend},\nsql: {sql:?},\ncolumns: &{columns:?},\n}},"
        ));
    };
    for insert in writer.inserts(&all) {
        push("Insert", "None", insert);
    }
    if let Some(key) = writer.key_condition() {
        push(
            "Get",
            "None",
            (format!("SELECT {all} FROM {} WHERE {key}", writer.table), Vec::new()),
        );
        let updates = writer.update(&key, true).zip(writer.update(&key, false));
        let deletes = Some((writer.delete(&key, true), writer.delete(&key, false)));
        for (kind, texts) in [("Update", updates), ("Delete", deletes)] {
            let Some((sqlite, mysql)) = texts else { continue };
            if sqlite == mysql {
                push(kind, "None", sqlite);
            } else {
                push(kind, "Some(Backend::Sqlite)", sqlite);
                push(kind, "Some(Backend::MySql)", mysql);
            }
        }
    }
    code.push("],\n},");
}

struct Writer<'a> {
    binding: &'a TableBinding,
    /// The quoted name, without the prefix.
    table: String,
}

impl Writer<'_> {
    fn positions(&self, select: impl Fn(&Column) -> bool) -> Vec<usize> {
        let columns = &self.binding.table.columns;
        (0..columns.len()).filter(|at| select(&columns[*at])).collect()
    }

    /// Lists the names of columns, each followed by `suffix`.
    fn list(&self, positions: &[usize], suffix: &str) -> String {
        let name = |at: &usize| identifier(&self.binding.table.columns[*at].name) + suffix;
        positions.iter().map(name).collect::<Vec<_>>().join(", ")
    }

    fn key(&self) -> impl Iterator<Item = &Column> {
        let table = &self.binding.table;
        table.primary_key.iter().flat_map(Index::columns).filter_map(|name| table.column(name))
    }

    fn deleted(&self) -> Option<&Column> {
        self.binding.table.columns.get(self.binding.fields.iter().position(|field| field.deleted)?)
    }

    /// Returns up to three `INSERT` statements: for the required columns, and for all writable
    /// columns without and with the `auto` column. `all` is the `RETURNING` list.
    fn inserts(&self, all: &str) -> impl Iterator<Item = Text> {
        let mut sets = vec![
            self.positions(is_required),
            self.positions(|column| column.generated.is_none() && !column.auto_increment),
            self.positions(|column| column.generated.is_none()),
        ];
        sets.dedup();
        sets.into_iter().filter(|columns| !columns.is_empty()).map(move |columns| {
            let (names, values) = (self.list(&columns, ""), vec!["?"; columns.len()].join(", "));
            (
                format!("INSERT INTO {} ({names}) VALUES ({values}) RETURNING {all}", self.table),
                columns,
            )
        })
    }

    /// Returns the condition that selects a row by primary key, excluding soft-deleted rows. `None`
    /// if there is no key, or it has a decimal column, whose cast depends on the value.
    fn key_condition(&self) -> Option<String> {
        let mut parts: Vec<String> = self.key().map(|it| identifier(&it.name) + " = ?").collect();
        if parts.is_empty() || self.key().any(|it| matches!(it.ty, ColumnType::Decimal { .. })) {
            return None;
        }
        parts.extend(self.deleted().map(|column| {
            identifier(&column.name) + if column.nullable { " IS NULL" } else { " = 0" }
        }));
        Some(parts.join(" AND "))
    }

    /// Returns the update of a whole row, if it has anything to set.
    fn update(&self, key: &str, sqlite: bool) -> Option<Text> {
        let is_set = |column: &Column| {
            column.generated.is_none()
                && column.on_update.is_none()
                && self.key().all(|key| key.name != column.name)
        };
        self.binding.table.columns.iter().any(is_set).then(|| self.set(is_set, key, sqlite))
    }

    fn delete(&self, key: &str, sqlite: bool) -> Text {
        let sql = match self.deleted() {
            None => format!("DELETE FROM {} WHERE {key}", self.table),
            Some(Column {
                name,
                ty: ColumnType::DateTime(digits) | ColumnType::Timestamp(digits),
                ..
            }) if !sqlite => {
                format!(
                    "UPDATE {} SET {} = now({digits}) WHERE {key}",
                    self.table,
                    identifier(name)
                )
            }
            Some(mark) => return self.set(|column| column.name == mark.name, key, sqlite),
        };
        (sql, Vec::new())
    }

    fn set(&self, is_set: impl Fn(&Column) -> bool, key: &str, sqlite: bool) -> Text {
        // SQLite has no `ON UPDATE CURRENT_TIMESTAMP`.
        let columns = self.positions(|it| is_set(it) || sqlite && it.on_update.is_some());
        (format!("UPDATE {} SET {} WHERE {key}", self.table, self.list(&columns, " = ?")), columns)
    }
}
