//! The description of tables that generated code provides.

mod column;

use std::fmt;
use std::sync::OnceLock;

use doudou_schema::mysql::model::{self, Schema, same_name};

use doudou_schema::declared;
use doudou_schema::mysql::lower;

pub(crate) use column::{Column, Type};

use crate::value::{Bound, FieldType, Read};

/// A struct that is a table row. `doudou_ddl::compile` implements it; do not implement it by hand.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a table",
    note = "derive `Table` for it in the folder that `doudou_ddl::compile` reads"
)]
pub trait Table: Read + Send + 'static {
    #[doc(hidden)]
    fn shape() -> &'static Shape;
    #[doc(hidden)]
    fn bind_column(&self, column: usize) -> Bound;
}

/// A table with a primary key.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a table with a primary key",
    note = "mark a field with `#[dd(pk)]`"
)]
pub trait Keyed: Table {
    /// The type of the key column, or a tuple in key order.
    type Key;
    #[doc(hidden)]
    fn bind_key(key: Self::Key) -> Vec<Bound>;
}

/// All tables of a domain: the generated `TABLES`.
#[derive(Debug, Clone, Copy)]
pub struct Tables(pub(crate) &'static [&'static Shape]);

impl Tables {
    #[doc(hidden)]
    pub const fn new(shapes: &'static [&'static Shape]) -> Self {
        Self(shapes)
    }

    /// Returns the table definitions, for use with `doudou_ddl` as a library.
    pub fn schema(self, prefix: &str) -> Schema {
        Schema {
            tables: self.declared(prefix).iter().map(lower::lenient).collect(),
            views: Vec::new(),
        }
    }

    pub(crate) fn declared(self, prefix: &str) -> Vec<declared::Table> {
        self.0.iter().map(|shape| (shape.define)(prefix)).collect()
    }
}

/// A table without its Rust type, so that statements are built by code that is not generic.
#[doc(hidden)]
pub struct Shape {
    /// Returns the table's definition, given the prefix of table names.
    pub(crate) define: fn(&str) -> declared::Table,
    /// Position of the `#[dd(deleted)]` column.
    pub(crate) deleted: Option<usize>,
    pub(crate) domain: &'static Tables,
    fields: &'static [FieldType],
    details: OnceLock<Details>,
}

struct Details {
    table: model::Table,
    columns: Vec<Column>,
    takes_prefix: bool,
    key: Vec<usize>,
}

impl Shape {
    pub const fn new(
        define: fn(&str) -> declared::Table,
        deleted: Option<usize>,
        domain: &'static Tables,
        fields: &'static [FieldType],
    ) -> Self {
        Self { define, deleted, domain, fields, details: OnceLock::new() }
    }

    fn details(&self) -> &Details {
        self.details.get_or_init(|| {
            let table = lower::lenient(&(self.define)(""));
            let key = table.primary_key.iter().flat_map(model::Index::columns);
            let key = key.filter_map(|name| position(&table, name)).collect();
            let columns = table.columns.iter().zip(self.fields);
            let columns = columns.map(|(it, field)| Column::new(&table, it, *field)).collect();
            Details { takes_prefix: (self.define)("_").name != table.name, table, columns, key }
        })
    }

    /// Returns the table's definition, without a prefix in its name.
    pub(crate) fn table(&self) -> &model::Table {
        &self.details().table
    }

    pub(crate) fn name(&self) -> &str {
        &self.table().name
    }

    pub(crate) fn takes_prefix(&self) -> bool {
        self.details().takes_prefix
    }

    pub(crate) fn columns(&self) -> &[Column] {
        &self.details().columns
    }

    /// Returns the positions of the primary key's columns.
    pub(crate) fn key(&self) -> &[usize] {
        &self.details().key
    }

    pub(crate) fn position(&self, column: &str) -> Option<usize> {
        position(self.table(), column)
    }

    /// Returns the primary key and the other indexes.
    pub(crate) fn indexes(&self) -> impl Iterator<Item = &model::Index> {
        self.table().primary_key.iter().chain(&self.table().indexes)
    }
}

fn position(table: &model::Table, name: &str) -> Option<usize> {
    table.columns.iter().position(|column| same_name(&column.name, name))
}

impl fmt::Debug for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
