//! Tables as PostgreSQL holds them. Both the catalogue and the structs are brought into this form.

mod index;
pub(super) mod lower;
pub(crate) mod read;
mod sequence;
pub(crate) mod write;

use std::fmt;

pub(crate) use index::{Index, Part, PartKey, Role, Shape};
pub(crate) use sequence::Sequence;

use super::names;
use crate::declared::{self, Action, Auto, Deferral};
use crate::plan::Estimate;

/// The identifier of an object in the catalogue. Objects of the structs have 0.
pub(crate) type Oid = u32;

/// The name of a table, an index, a sequence or a type. It is displayed as SQL.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub(crate) struct Name {
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl Name {
    pub(crate) fn new(namespace: &str, name: &str) -> Self {
        Self { namespace: names::clip(namespace).to_owned(), name: names::clip(name).to_owned() }
    }

    /// Resolves a declared name. `home` is the connection's namespace.
    pub(crate) fn of(declared: &declared::TableName, home: &str) -> Self {
        Self::new(declared.namespace.as_deref().unwrap_or(home), &declared.name)
    }

    /// Returns the name as a struct states it: without the namespace if that is `home`.
    pub(crate) fn declared(&self, home: &str) -> declared::TableName {
        let namespace = if self.namespace == home { None } else { Some(self.namespace.clone()) };
        declared::TableName { namespace, name: self.name.clone() }
    }

    /// Returns another name in the same namespace.
    pub(crate) fn beside(&self, name: &str) -> Self {
        Self::new(&self.namespace, name)
    }

    /// Returns the name for plans and messages: `users` in `home`, and `auth.users` elsewhere.
    pub(crate) fn label(&self, home: &str) -> String {
        if self.namespace == home {
            self.name.clone()
        } else {
            format!("{}.{}", self.namespace, self.name)
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", names::identifier(&self.namespace), names::identifier(&self.name))
    }
}

/// SQL that has several spellings. Two are equal if their texts or their meanings are.
#[derive(Debug, Clone, Default)]
pub(crate) struct Sql {
    pub(crate) text: String,
    /// The canonical form, if it has been computed.
    pub(crate) meaning: Option<String>,
}

impl Sql {
    pub(crate) fn new(text: impl Into<String>) -> Self {
        Self { text: text.into(), meaning: None }
    }
}

impl PartialEq for Sql {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text || (self.meaning.is_some() && self.meaning == other.meaning)
    }
}

impl fmt::Display for Sql {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Whether two defaults give the same value. The server stores some `NULL` defaults, but not all.
pub(crate) fn is_same_default(old: Option<&Sql>, new: Option<&Sql>) -> bool {
    old == new || (old.is_none_or(is_null) && new.is_some_and(is_null))
}

/// Whether SQL is `NULL`, with or without a cast.
fn is_null(sql: &Sql) -> bool {
    match read::cast(&sql.text) {
        Some((value, _)) => value.eq_ignore_ascii_case("null"),
        None => sql.text.eq_ignore_ascii_case("null"),
    }
}

/// Storage parameters, with their values as text.
pub(crate) type Parameters = Vec<(String, String)>;

#[derive(Debug, Clone, Default)]
pub(crate) struct Table {
    pub(crate) oid: Oid,
    /// The name after the plan's renames.
    pub(crate) name: Name,
    /// The name that an existing table has before the plan runs.
    pub(crate) stored: Name,
    pub(crate) comment: String,
    pub(crate) columns: Vec<Column>,
    /// All indexes, including those of the primary key and other constraints.
    pub(crate) indexes: Vec<Index>,
    /// The checks that aren't inherited.
    pub(crate) checks: Vec<Check>,
    /// The foreign keys that aren't inherited.
    pub(crate) foreign_keys: Vec<ForeignKey>,
    pub(crate) partition_key: Option<Shape>,
    /// The values of a partition.
    pub(crate) bound: Option<PartitionBound>,
    pub(crate) parents: Vec<Name>,
    pub(crate) is_unlogged: bool,
    pub(crate) parameters: Parameters,
    /// Whether the struct of a partition has no fields, so that `columns` are its parent's.
    pub(crate) borrows_columns: bool,
    /// Whether the connection's role may alter the table.
    pub(crate) is_owned: bool,
    pub(crate) estimate: Option<Estimate>,
    /// The place that a wanted table must have on Citus, if the sync decides that.
    pub(crate) placement: Option<Placement>,
}

/// The place of a table's rows on Citus.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Placement {
    /// On the coordinator, unknown to Citus.
    Plain,
    /// On the coordinator, and in the metadata.
    Local,
    /// As a copy on each node.
    Reference,
    /// In shards, by this column. The name is empty for a table in a single shard.
    Sharded(String),
}

impl Table {
    pub(crate) fn column(&self, name: &str) -> Option<&Column> {
        self.columns.iter().find(|column| column.name == name)
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Column {
    /// The name after the plan's renames.
    pub(crate) name: String,
    /// The name that an existing column has before the plan runs, or else `rename_from`.
    pub(crate) stored: String,
    pub(crate) ty: Type,
    /// The collation, unless it is the type's: a name, or quoted SQL with a namespace.
    pub(crate) collation: Option<String>,
    pub(crate) is_required: bool,
    /// The name of its `NOT NULL` constraint if that is `NOT VALID`, so that old rows may be `NULL`.
    pub(crate) unvalidated: Option<String>,
    pub(crate) default: Option<Sql>,
    pub(crate) counter: Option<Counter>,
    pub(crate) generated: Option<Generated>,
    pub(crate) comment: String,
    /// Whether a parent table has the column.
    pub(crate) is_inherited: bool,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Type {
    /// The type with its modifiers. Equal types have the same text once the server has read them.
    pub(crate) sql: String,
    /// The type without its modifiers.
    pub(crate) plain: String,
    /// The type beneath all domains, with its modifiers.
    pub(crate) base: String,
    /// `pg_type.typcategory`: `N` for numbers, `S` for strings, `A` for arrays, and so on.
    pub(crate) category: char,
    /// The enum type of the value, or of the array's elements.
    pub(crate) enumeration: Option<Name>,
    pub(crate) is_domain: bool,
    pub(crate) is_collatable: bool,
}

impl Type {
    pub(crate) fn of_enum(name: Name, is_array: bool) -> Self {
        let sql = format!("{name}{}", if is_array { "[]" } else { "" });
        Self {
            plain: sql.clone(),
            base: sql.clone(),
            sql,
            category: if is_array { 'A' } else { 'E' },
            enumeration: Some(name),
            ..Self::default()
        }
    }

    /// Adds the modifiers to a type of the catalogue. `sql` is the server's spelling of both.
    pub(crate) fn spelled(self, sql: &str) -> Self {
        match self {
            Self { enumeration: Some(_), .. } => self,
            Self { is_domain: true, .. } => Self { sql: sql.to_owned(), ..self },
            _ => Self { sql: sql.to_owned(), base: sql.to_owned(), ..self },
        }
    }

    pub(crate) fn is_array(&self) -> bool {
        self.category == 'A'
    }
}

/// The source of an identity or serial column's values.
#[derive(Debug, Clone)]
pub(crate) struct Counter {
    pub(crate) kind: Auto,
    pub(crate) sequence: Sequence,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Generated {
    pub(crate) expression: Sql,
    pub(crate) is_stored: bool,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Check {
    pub(crate) oid: Oid,
    pub(crate) name: String,
    pub(crate) condition: Sql,
    pub(crate) is_valid: bool,
    pub(crate) no_inherit: bool,
    pub(crate) is_enforced: bool,
}

impl Check {
    /// Whether both have the same definition, apart from name and validity.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        (&self.condition, self.no_inherit, self.is_enforced)
            == (&other.condition, other.no_inherit, other.is_enforced)
    }
}

#[derive(Debug, Clone)]
pub(crate) struct ForeignKey {
    pub(crate) oid: Oid,
    pub(crate) name: String,
    pub(crate) reference: Reference,
    pub(crate) is_valid: bool,
    /// The unique index of the parent on which the key depends.
    pub(crate) index: Oid,
}

/// The definition of a foreign key.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Reference {
    pub(crate) columns: Vec<String>,
    pub(crate) parent: Name,
    pub(crate) references: Vec<String>,
    pub(crate) on_delete: Action,
    pub(crate) on_delete_sets: Vec<String>,
    pub(crate) on_update: Action,
    pub(crate) match_full: bool,
    pub(crate) deferral: Deferral,
    pub(crate) is_enforced: bool,
}

/// The values of a partition.
#[derive(Debug, Clone)]
pub(crate) struct PartitionBound {
    /// The SQL after `FOR VALUES`, or `DEFAULT`.
    pub(crate) text: String,
    /// The values in the brackets, in order.
    pub(crate) values: Vec<Sql>,
}

impl PartialEq for PartitionBound {
    fn eq(&self, other: &Self) -> bool {
        self.values == other.values
    }
}
