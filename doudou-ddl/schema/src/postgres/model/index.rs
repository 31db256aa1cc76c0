//! Indexes, and the constraints that are made of one.

use super::{Oid, Parameters, Sql};
use crate::declared::Deferral;
use crate::postgres::expression::mentions;

#[derive(Debug, Clone, Default)]
pub(crate) struct Index {
    pub(crate) oid: Oid,
    pub(crate) name: String,
    pub(crate) role: Role,
    pub(crate) shape: Shape,
    pub(crate) comment: String,
    /// False after a concurrent build has failed or was killed.
    pub(crate) is_valid: bool,
    /// The index of a partitioned table that this existing one is attached to.
    pub(crate) parent: Option<Oid>,
    /// Whether the index is wanted only because the partition's parent has it.
    pub(crate) is_inherited: bool,
    pub(crate) is_replica_identity: bool,
    pub(crate) is_clustered: bool,
}

impl Index {
    /// Whether both have the same definition, apart from name and comment.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.role == other.role && self.shape == other.shape
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Role {
    #[default]
    Plain,
    /// A unique index that is no constraint.
    Unique,
    UniqueConstraint,
    Primary,
    Exclusion,
}

impl Role {
    pub(crate) fn is_unique(self) -> bool {
        matches!(self, Self::Unique | Self::UniqueConstraint | Self::Primary)
    }

    pub(crate) fn is_constraint(self) -> bool {
        !matches!(self, Self::Plain | Self::Unique)
    }
}

/// The definition of an index. A partition key has a method and parts too.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Shape {
    /// The method in lower case: `btree`, `range`.
    pub(crate) method: String,
    pub(crate) parts: Vec<Part>,
    pub(crate) include: Vec<String>,
    pub(crate) nulls_not_distinct: bool,
    pub(crate) parameters: Parameters,
    pub(crate) condition: Option<Sql>,
    pub(crate) deferral: Deferral,
}

impl Shape {
    pub(crate) fn expressions(&self) -> impl Iterator<Item = &Sql> {
        let keys = self.parts.iter().filter_map(|part| match &part.key {
            PartKey::Column(_) => None,
            PartKey::Expression(sql) => Some(sql),
        });
        keys.chain(&self.condition)
    }

    pub(crate) fn expressions_mut(&mut self) -> impl Iterator<Item = &mut Sql> {
        let keys = self.parts.iter_mut().filter_map(|part| match &mut part.key {
            PartKey::Column(_) => None,
            PartKey::Expression(sql) => Some(sql),
        });
        keys.chain(&mut self.condition)
    }

    /// Whether the column is a part, is included, or occurs in an expression.
    pub(crate) fn uses(&self, column: &str) -> bool {
        self.parts.iter().any(|part| matches!(&part.key, PartKey::Column(name) if name == column))
            || self.include.iter().any(|name| name == column)
            || self.expressions().any(|sql| mentions(&sql.text, column))
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Part {
    pub(crate) key: PartKey,
    /// The collation, unless it is the column's.
    pub(crate) collation: Option<String>,
    /// The operator class, unless it is left to the server.
    pub(crate) ops: Option<Sql>,
    /// The name of the operator class that an existing index uses.
    pub(crate) used_ops: Option<String>,
    pub(crate) descending: bool,
    pub(crate) nulls_first: bool,
    /// The operator of an exclusion constraint.
    pub(crate) operator: Option<String>,
}

impl Part {
    pub(crate) fn new(key: PartKey) -> Self {
        Self {
            key,
            collation: None,
            ops: None,
            used_ops: None,
            descending: false,
            nulls_first: false,
            operator: None,
        }
    }
}

impl PartialEq for Part {
    fn eq(&self, other: &Self) -> bool {
        // The server doesn't print a default operator class, but a struct may state it.
        let same_ops = match (&self.ops, &other.ops) {
            (Some(stated), None) => stated.meaning == other.used_ops,
            (None, Some(stated)) => stated.meaning == self.used_ops,
            (one, other) => one == other,
        };
        same_ops
            && (&self.key, &self.collation, &self.operator)
                == (&other.key, &other.collation, &other.operator)
            && (self.descending, self.nulls_first) == (other.descending, other.nulls_first)
    }
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum PartKey {
    Column(String),
    Expression(Sql),
}
