//! The schema model, shared by tables parsed from structs and tables read from a server.
//!
//! The model holds only explicit settings: an unspecified engine, charset or name is `None`.
//! [`normalise`](crate::mysql::normalise) fills in the server's defaults.

mod mapping;
mod names;
mod server;
mod types;

use std::collections::{BTreeMap, HashMap};

#[doc(hidden)]
pub use mapping::Mapping;
pub use server::{Charsets, Flavor, Server};
pub use types::{ColumnType, IntegerKind, Size};

pub use crate::declared::names::same_name;
pub use crate::declared::{Action, IndexKey, IndexKind};

/// The tables of a database, or those that the structs declare.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Schema {
    /// The tables. Names are unique.
    pub tables: Vec<Table>,
    /// The names of views, which no table may use. Empty for declared tables.
    pub views: Vec<String>,
}

impl Schema {
    /// Returns the table with exactly this name.
    #[must_use]
    pub fn table(&self, name: &str) -> Option<&Table> {
        self.tables.iter().find(|table| table.name == name)
    }

    /// Returns a lookup from a declared table to this schema's table with the same name or, if
    /// there is none, with its previous name.
    #[doc(hidden)]
    pub fn matcher<'a>(&'a self, server: &Server) -> impl Fn(&Table) -> Option<&'a Table> {
        let tables: HashMap<_, _> =
            self.tables.iter().map(|table| (server.table_key(&table.name), table)).collect();
        move |declared| {
            let find = |name: &str| tables.get(&server.table_key(name)).copied();
            find(&declared.name).or_else(|| find(declared.renamed_from.as_ref()?))
        }
    }
}

/// Indexes tables by their exact names. Of two with the same name, the first wins.
#[doc(hidden)]
pub fn by_name<'a>(tables: impl IntoIterator<Item = &'a Table>) -> BTreeMap<&'a str, &'a Table> {
    let mut index = BTreeMap::new();
    for table in tables {
        index.entry(&*table.name).or_insert(table);
    }
    index
}

/// A table.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Table {
    /// The name, including the prefix.
    pub name: String,
    /// The previous name from `rename_from`, including the prefix.
    pub renamed_from: Option<String>,
    /// The columns, in order.
    pub columns: Vec<Column>,
    /// The primary key; its name is `PRIMARY`.
    pub primary_key: Option<Index>,
    /// The other indexes, in the order in which they were declared.
    pub indexes: Vec<Index>,
    /// The foreign keys.
    pub foreign_keys: Vec<ForeignKey>,
    /// The check constraints, including column-level ones.
    pub checks: Vec<Check>,
    /// The table options.
    pub options: TableOptions,
    /// The `PARTITION BY` clause, as SQL. In a declared table, `None` keeps existing partitions and
    /// an empty string removes them.
    pub partitioning: Option<String>,
    /// The names of the triggers. Set only for tables read from a server.
    pub triggers: Vec<String>,
}

impl Table {
    /// Returns the column with this name, ignoring case.
    #[must_use]
    pub fn column(&self, name: &str) -> Option<&Column> {
        self.columns.iter().find(|column| same_name(&column.name, name))
    }

    /// Returns the secondary index with this name, ignoring case.
    #[must_use]
    pub fn index(&self, name: &str) -> Option<&Index> {
        self.indexes.iter().find(|index| same_name(&index.name, name))
    }

    /// Returns the foreign key with this name, ignoring case.
    #[must_use]
    pub fn foreign_key(&self, name: &str) -> Option<&ForeignKey> {
        self.foreign_keys.iter().find(|key| same_name(&key.name, name))
    }

    #[doc(hidden)]
    pub fn is_partitioned(&self) -> bool {
        self.partitioning.as_ref().is_some_and(|clause| !clause.is_empty())
    }

    /// Whether the primary key is the one that `sql_generate_invisible_primary_key` adds.
    #[doc(hidden)]
    pub fn has_generated_key(&self, server: &Server) -> bool {
        server.mysql(8, 0, 30)
            && self.primary_key.as_ref().is_some_and(|key| key.columns().eq([GENERATED_KEY]))
            && self.column(GENERATED_KEY).is_some_and(|column| {
                column.invisible
                    && column.auto_increment
                    && column.ty == ColumnType::integer(IntegerKind::Big, true)
            })
    }

    /// Removes a generated invisible primary key and its column.
    #[doc(hidden)]
    pub fn remove_generated_key(&mut self, server: &Server) {
        if self.has_generated_key(server) {
            self.primary_key = None;
            self.columns.retain(|column| column.name != GENERATED_KEY);
        }
    }
}

/// The column of a generated invisible primary key.
#[doc(hidden)]
pub const GENERATED_KEY: &str = "my_row_id";

/// The options that follow the column list in `CREATE TABLE`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct TableOptions {
    /// The storage engine, such as `InnoDB`. `None` means the server's default.
    pub engine: Option<String>,
    /// The default charset of the columns. `None` means the database's default.
    pub charset: Option<String>,
    /// The default collation of the columns.
    pub collation: Option<String>,
    /// The comment, unescaped; empty when there is none.
    pub comment: String,
    /// The row format in upper case, such as `DYNAMIC`.
    pub row_format: Option<String>,
    /// All other options except `AUTO_INCREMENT`, as upper-case name and SQL value, in the server's
    /// order: `("KEY_BLOCK_SIZE", "8")`.
    pub more: Vec<(String, String)>,
}

/// A column.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Column {
    /// The column name.
    pub name: String,
    /// The previous name from `rename_from`.
    pub renamed_from: Option<String>,
    /// The data type.
    pub ty: ColumnType,
    /// The charset, if specified.
    pub charset: Option<String>,
    /// The collation, if specified.
    pub collation: Option<String>,
    /// Whether the column accepts `NULL`.
    pub nullable: bool,
    /// The default value. `None` means `NULL` for a nullable column and no default otherwise.
    pub default: Option<DefaultValue>,
    /// The precision `n` of `ON UPDATE CURRENT_TIMESTAMP(n)`.
    pub on_update: Option<u8>,
    /// Whether the column has `AUTO_INCREMENT`.
    pub auto_increment: bool,
    /// The generation expression, for a generated column.
    pub generated: Option<Generated>,
    /// The comment, unescaped; empty when there is none.
    pub comment: String,
    /// Whether the column is `INVISIBLE`, so that `SELECT *` omits it.
    pub invisible: bool,
    /// The spatial reference system that a geometry is bound to.
    pub srid: Option<u32>,
}

impl Column {
    /// Creates a `NOT NULL` column without further attributes.
    #[must_use]
    pub fn new(name: impl Into<String>, ty: ColumnType) -> Self {
        Self {
            name: name.into(),
            renamed_from: None,
            ty,
            charset: None,
            collation: None,
            nullable: false,
            default: None,
            on_update: None,
            auto_increment: false,
            generated: None,
            comment: String::new(),
            invisible: false,
            srid: None,
        }
    }
}

/// The `DEFAULT` value of a column.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub enum DefaultValue {
    /// A value, unquoted and unescaped: `it's`, `0`, `2024-01-31`. `TRUE` is `1`.
    Literal(String),
    /// A bit literal such as `b'101'`.
    Bits(u64),
    /// A hexadecimal literal such as `x'6162'` or `0x6162`.
    Bytes(Vec<u8>),
    /// `CURRENT_TIMESTAMP(n)` or a synonym, with its precision `n`.
    CurrentTimestamp(u8),
    /// Any other SQL expression, without enclosing parentheses.
    Expression(String),
}

/// The definition of a generated column.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Generated {
    /// The SQL expression, without enclosing parentheses.
    pub expression: String,
    /// Whether the value is stored with the row instead of being computed on each read.
    pub stored: bool,
}

/// An index or a primary key.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Index {
    /// The index name.
    pub name: String,
    /// The kind of index.
    pub kind: IndexKind,
    /// The key parts, in order. Never empty.
    pub parts: Vec<IndexPart>,
    /// `BTREE` or `HASH`, in upper case, if specified.
    pub method: Option<String>,
    /// The full-text parser, when one was given.
    pub parser: Option<String>,
    /// `KEY_BLOCK_SIZE`, in bytes or KiB depending on the engine.
    pub key_block_size: Option<u32>,
    /// The comment, unescaped; empty when there is none.
    pub comment: String,
    /// Whether the optimiser ignores the index: `INVISIBLE`, or `IGNORED` on MariaDB.
    pub invisible: bool,
}

impl Index {
    /// Creates an ascending index on whole columns, without options.
    #[must_use]
    pub fn new<'a>(
        name: impl Into<String>,
        kind: IndexKind,
        columns: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        Self {
            name: name.into(),
            kind,
            parts: columns.into_iter().map(IndexPart::column).collect(),
            method: None,
            parser: None,
            key_block_size: None,
            comment: String::new(),
            invisible: false,
        }
    }

    /// Returns the condition of a partial unique index.
    ///
    /// Such an index has an extra last part, `CASE WHEN condition THEN 1 END`. That is `NULL` for
    /// all rows outside the condition, so they never count as duplicates.
    #[doc(hidden)]
    pub fn condition(&self) -> Option<&str> {
        const START: &str = "case when ";
        const END: &str = " then 1 end";

        let [_, .., last] = &self.parts[..] else { return None };
        let IndexKey::Expression(sql) = &last.key else { return None };
        if self.kind != IndexKind::Unique || last.descending {
            return None;
        }

        let sql = sql.strip_prefix('(').and_then(|sql| sql.strip_suffix(')')).unwrap_or(sql);
        let (start, rest) = sql.split_at_checked(START.len())?;
        let (condition, end) = rest.split_at_checked(rest.len().checked_sub(END.len())?)?;
        let is_single_case = start.eq_ignore_ascii_case(START)
            && end.eq_ignore_ascii_case(END)
            && !condition.to_ascii_lowercase().contains(" when ");
        is_single_case.then_some(condition)
    }

    /// Returns the indexed columns, skipping expression parts.
    pub fn columns(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().filter_map(|part| match &part.key {
            IndexKey::Column(name) => Some(&**name),
            IndexKey::Expression(_) => None,
        })
    }
}

/// One part of an index.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct IndexPart {
    /// The indexed column or expression.
    pub key: IndexKey,
    /// The prefix length in characters (bytes for binary columns). `None` indexes the whole value.
    pub prefix: Option<u32>,
    /// Whether the order is descending.
    pub descending: bool,
}

impl IndexPart {
    /// Creates an ascending key part that covers the whole column.
    #[must_use]
    pub fn column(name: &str) -> Self {
        Self { key: IndexKey::Column(name.to_owned()), prefix: None, descending: false }
    }
}

/// A foreign key.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct ForeignKey {
    /// The constraint name, unique within the database.
    pub name: String,
    /// The referencing columns, in order.
    pub columns: Vec<String>,
    /// The database of the referenced table, if it is not the current one.
    pub database: Option<String>,
    /// The referenced table, including the prefix.
    pub table: String,
    /// The referenced columns, in order.
    pub references: Vec<String>,
    /// The `ON DELETE` action.
    pub on_delete: Option<Action>,
    /// The `ON UPDATE` action.
    pub on_update: Option<Action>,
}

/// A check constraint.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Check {
    /// The constraint name. The server generates one if `None`.
    pub name: Option<String>,
    /// The SQL condition, without enclosing parentheses.
    pub expression: String,
    /// Whether the server enforces the constraint.
    pub enforced: bool,
    /// The column of a column-level check. MariaDB keeps the check with the column; MySQL turns it
    /// into a table-level check.
    pub column: Option<String>,
}
