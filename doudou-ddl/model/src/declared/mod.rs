//! Tables as the structs mean them, in terms of no database.
//!
//! SQL in attributes is kept as it was written. Each database reads it, chooses the column types
//! and checks its own limits. A database refuses a property that it lacks, unless the property only
//! tunes storage or speed.

mod check;
mod column;
mod described;
mod finding;
mod keys;
#[doc(hidden)]
pub mod names;
#[doc(hidden)]
pub mod reading;
mod schema;
#[doc(hidden)]
pub mod words;

use std::fmt;

pub(crate) use check::check;
pub use column::{Auto, Column, DefaultValue, Generated, Type};
#[doc(hidden)]
pub use described::Described;
pub use described::Kept;
pub use finding::Conflict;
#[doc(hidden)]
pub use finding::{Finding, Part, Place};
pub use keys::{
    Action, Check, Deferral, Exclusion, ForeignKey, Index, IndexKey, IndexKind, IndexPart, Nulls,
};
pub use schema::Schema;

/// The name of a table.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct TableName {
    /// `schema = "…"`, or `database = "…"` in a foreign key. `None` is the connection's own.
    pub namespace: Option<String>,
    /// The name, including the prefix.
    pub name: String,
}

impl fmt::Display for TableName {
    /// Writes `name` or `namespace.name`, without quotes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(namespace) = &self.namespace {
            write!(f, "{namespace}.")?;
        }
        f.write_str(&self.name)
    }
}

/// A table.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Table {
    /// The name, including the prefix.
    pub name: String,
    /// `schema = "…"`. `None` is the connection's own.
    pub namespace: Option<String>,
    /// `rename_from`, including the prefix.
    pub renamed_from: Option<String>,
    /// The further names in `rename_from`, latest first. Only the module `release` reads them.
    pub earlier_names: Vec<String>,
    /// The comment; empty if there is none.
    pub comment: String,
    /// The columns, in order. A partition without any has those of its parent.
    pub columns: Vec<Column>,
    /// The primary key.
    pub primary_key: Option<Index>,
    /// The other indexes.
    pub indexes: Vec<Index>,
    /// The foreign keys.
    pub foreign_keys: Vec<ForeignKey>,
    /// The checks of the struct, then those of its fields.
    pub checks: Vec<Check>,
    /// The exclusion constraints.
    pub exclusions: Vec<Exclusion>,
    /// `partition_by`: the SQL after `PARTITION BY`. `None` keeps the existing partitioning.
    pub partition_by: Option<String>,
    /// `partition_of(Parent, values = "…")`: the parent, and the SQL after `FOR VALUES`, or
    /// `DEFAULT`.
    pub partition_of: Option<(TableName, String)>,
    /// `inherits(Parent, …)`. The inherited columns are among `columns` too.
    pub inherits: Vec<TableName>,
    /// `unlogged`.
    pub is_unlogged: bool,
    /// `engine`.
    pub engine: Option<String>,
    /// `charset`.
    pub charset: Option<String>,
    /// `collation`: the default of the text columns.
    pub collation: Option<String>,
    /// `row_format`.
    pub row_format: Option<String>,
    /// `options`: further options or storage parameters, as SQL.
    pub options: Option<String>,
    /// The package's `wide-columns`, if its manifest has that line; see
    /// [`has_wide_columns`](Self::has_wide_columns).
    pub wide_columns: Option<bool>,
    /// Whether the package sets `distribute-tenants = true`.
    pub distributes_tenants: bool,
    /// `view`: it is only read. [`split_views`] keeps it out of plans.
    pub is_view: bool,
}

/// Returns the tables as a sync must make them, and the views.
#[must_use]
pub fn split_views(mut all: Vec<Table>) -> (Vec<Table>, Vec<Table>) {
    for table in &mut all {
        table.foreign_keys.retain(|key| !key.is_virtual);
    }
    all.into_iter().partition(|table| !table.is_view)
}

impl Table {
    /// Whether times and decimals without a stated type get the wide types, which is the default.
    #[must_use]
    pub fn has_wide_columns(&self) -> bool {
        self.wide_columns.unwrap_or(true)
    }

    /// Returns the column with `#[dd(tenant)]`.
    #[must_use]
    pub fn tenant(&self) -> Option<&Column> {
        self.columns.iter().find(|column| column.is_tenant)
    }

    /// Returns the name that the tenant column has in other tables, in lower case.
    ///
    /// In the table that lists the tenants, the tenant is the primary key. Its name, such as `id`,
    /// has another meaning elsewhere, so the result is that of a reference to it: `company_id`.
    #[must_use]
    pub fn tenant_name_elsewhere(&self) -> Option<String> {
        let column = self.tenant()?;
        let name = column.name.to_lowercase();
        if self.key_columns().eq([&*column.name]) && !name.ends_with("_id") {
            return Some(format!("{}_{name}", self.name.to_lowercase()));
        }
        Some(name)
    }

    /// Whether the foreign key `wider` is `key` with the tenant in front.
    #[must_use]
    pub fn is_key_with_tenant(&self, wider: &ForeignKey, key: &ForeignKey) -> bool {
        let Some(tenant) = self.tenant() else { return false };
        wider.parent == key.parent
            && wider.columns.split_first() == Some((&tenant.name, &key.columns))
    }

    /// Whether its tenant is a text, and no collation makes MySQL tell `a` from `A` in it.
    #[must_use]
    pub fn may_confuse_tenants(&self) -> bool {
        let Some(tenant) = self.tenant() else { return false };
        // A column with its own charset doesn't inherit the table's collation.
        let collation = match (&tenant.collation, &tenant.charset) {
            (None, None) => self.collation.as_ref(),
            (stated, _) => stated.as_ref(),
        };
        let is_binary = collation.is_some_and(|name| name.to_lowercase().ends_with("_bin"));
        tenant.ty == Type::Text && !is_binary
    }

    /// Returns the column with exactly this name.
    #[must_use]
    pub fn column(&self, name: &str) -> Option<&Column> {
        self.columns.iter().find(|column| column.name == name)
    }

    /// Returns the primary key and then the other indexes.
    pub fn keys(&self) -> impl Iterator<Item = &Index> {
        self.primary_key.iter().chain(&self.indexes)
    }

    /// Returns the columns of the primary key.
    pub fn key_columns(&self) -> impl Iterator<Item = &str> {
        self.primary_key.iter().flat_map(Index::columns)
    }

    /// Whether the primary key is one UUID, which is new or names a row of the same tenant. No two
    /// tenants get the same such key by chance.
    #[must_use]
    pub fn has_uuid_key(&self) -> bool {
        let [name] = self.key_columns().collect::<Vec<_>>()[..] else { return false };
        let is_uuid = self.column(name).is_some_and(|column| column.ty == Type::Uuid);
        if !is_uuid {
            return false;
        }

        // If the UUID refers to a row, a second foreign key must keep that row within the tenant.
        let keys = &self.foreign_keys;
        let mut keys_of_uuid = keys.iter().filter(|key| key.columns == [name]);
        keys_of_uuid.all(|key| keys.iter().any(|wider| self.is_key_with_tenant(wider, key)))
    }

    /// Returns the name with its namespace.
    #[must_use]
    pub fn full_name(&self) -> TableName {
        TableName { namespace: self.namespace.clone(), name: self.name.clone() }
    }
}
