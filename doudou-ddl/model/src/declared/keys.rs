//! Indexes and constraints as a struct declares them.

use super::TableName;

/// An index or a primary key.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Index {
    /// The stated name, or else the one by which the ORM knows it: `email_idx`, `PRIMARY`.
    pub name: String,
    /// Whether the struct states the name. Otherwise each database may choose its own.
    pub is_named: bool,
    /// The kind of index.
    pub kind: IndexKind,
    /// The key parts, in order. Never empty.
    pub parts: Vec<IndexPart>,
    /// `method`, such as `hash` or `gin`.
    pub method: Option<String>,
    /// `include(a, b)`: columns that are stored but aren't part of the key.
    pub include: Vec<String>,
    /// `where`: the condition of a partial index, as SQL.
    pub condition: Option<String>,
    /// `options`: storage parameters, as SQL.
    pub options: Option<String>,
    /// `nulls_not_distinct`: two `NULL`s are duplicates.
    pub nulls_not_distinct: bool,
    /// `constraint`: a unique index is also a constraint of its table.
    pub is_constraint: bool,
    /// `deferrable` or `deferred`. Either implies `is_constraint`.
    pub deferral: Deferral,
    /// `parser`.
    pub parser: Option<String>,
    /// `language`.
    pub language: Option<String>,
    /// `key_block_size`.
    pub key_block_size: Option<u32>,
    /// The comment; empty if there is none.
    pub comment: String,
    /// `invisible`.
    pub invisible: bool,
}

impl Index {
    /// Returns the indexed columns, skipping expressions.
    pub fn columns(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().filter_map(|part| match &part.key {
            IndexKey::Column(name) => Some(&**name),
            IndexKey::Expression(_) => None,
        })
    }

    /// Returns the method unless it is `btree`, `hash` or `rtree`, which every database accepts.
    pub(crate) fn special_method(&self) -> Option<&str> {
        let is_common =
            |method: &str| ["btree", "hash", "rtree"].contains(&&*method.to_lowercase());
        self.method.as_deref().filter(|method| !is_common(method))
    }
}

/// The kind of an index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "lowercase"))]
pub enum IndexKind {
    /// The primary key.
    Primary,
    /// A `UNIQUE` index.
    Unique,
    /// A non-unique index.
    #[default]
    Plain,
    /// A `FULLTEXT` index.
    Fulltext,
    /// A `SPATIAL` index.
    Spatial,
}

/// One part of an index: `a(10)`, `a collation = "C" ops = "text_pattern_ops" desc nulls_last`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexPart {
    /// The indexed column or expression.
    pub key: IndexKey,
    /// The indexed length, in characters or bytes. `None` indexes the whole value.
    pub prefix: Option<u32>,
    /// `collation`.
    pub collation: Option<String>,
    /// `ops`: the operator class with its parameters, as SQL.
    pub ops: Option<String>,
    /// `desc`.
    pub descending: bool,
    /// `nulls_first` or `nulls_last`.
    pub nulls: Option<Nulls>,
}

impl IndexPart {
    /// Creates an ascending part without options.
    #[must_use]
    pub fn new(key: IndexKey) -> Self {
        Self { key, prefix: None, collation: None, ops: None, descending: false, nulls: None }
    }
}

/// The column or expression of a key part.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "lowercase"))]
pub enum IndexKey {
    /// A column, by name.
    Column(String),
    /// An SQL expression.
    Expression(String),
}

/// The place of `NULL` in an index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nulls {
    /// Before all values.
    First,
    /// After all values.
    Last,
}

/// The time at which a constraint is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Deferral {
    /// In each statement.
    #[default]
    Never,
    /// `deferrable`: in each statement, unless the transaction defers it.
    Deferrable,
    /// `deferred`: at the commit.
    Deferred,
}

/// A foreign key.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ForeignKey {
    /// The stated name, or else the one by which the ORM knows it: `fk_dept_id_dept_id`.
    pub name: String,
    /// Whether the struct states the name. Otherwise each database may choose its own.
    pub is_named: bool,
    /// The referencing columns, in order.
    pub columns: Vec<String>,
    /// The referenced table.
    pub parent: TableName,
    /// The referenced columns, in order.
    pub references: Vec<String>,
    /// `on_delete`.
    pub on_delete: Option<Action>,
    /// `on_delete_sets(a, b)`: the only columns that `on_delete` sets. Empty means all.
    pub on_delete_sets: Vec<String>,
    /// `on_update`.
    pub on_update: Option<Action>,
    /// `match_full`: either all columns are `NULL`, or none.
    pub match_full: bool,
    /// `deferrable` or `deferred`.
    pub deferral: Deferral,
    /// `not_valid`: existing rows aren't checked.
    pub not_valid: bool,
    /// `not_enforced`.
    pub not_enforced: bool,
    /// Whether it leads from or to a view, and so is only a relation of the ORM.
    pub is_virtual: bool,
}

/// The referential action of a foreign key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "snake_case"))]
pub enum Action {
    /// The server rejects deleting or updating a referenced row.
    Restrict,
    /// Like `Restrict`, but a deferred key is checked only at the commit.
    NoAction,
    /// The referencing row is deleted or updated too.
    Cascade,
    /// The referring columns become `NULL`.
    SetNull,
    /// The referring columns take their default.
    SetDefault,
}

impl Action {
    /// Returns the SQL keywords.
    #[must_use]
    pub fn as_sql(self) -> &'static str {
        match self {
            Self::Restrict => "RESTRICT",
            Self::NoAction => "NO ACTION",
            Self::Cascade => "CASCADE",
            Self::SetNull => "SET NULL",
            Self::SetDefault => "SET DEFAULT",
        }
    }
}

/// A check constraint.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Check {
    /// The stated name.
    pub name: Option<String>,
    /// The condition, as SQL.
    pub expression: String,
    /// The column, if the attribute is on a field.
    pub column: Option<String>,
    /// `not_valid`: existing rows aren't checked.
    pub not_valid: bool,
    /// `no_inherit`: child tables don't have it.
    pub no_inherit: bool,
    /// `not_enforced`.
    pub not_enforced: bool,
}

/// An exclusion constraint: `exclude(name = "…", sql = "USING gist (room WITH =, days WITH &&)")`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Exclusion {
    /// The name.
    pub name: String,
    /// The SQL after `EXCLUDE`.
    pub definition: String,
}
