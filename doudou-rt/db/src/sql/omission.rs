//! Refuses the queries that would silently omit the children of a soft-deleted parent.
//!
//! Only a filter may omit rows, because a count or a page with the same filter then agrees.

use sea_query::BinOper;

use super::tree::{Join, Node, Relation, Rows};
use crate::error::{Error, Result};
use crate::table::Shape;

/// A required parent that may be soft-deleted.
#[derive(Debug, Clone)]
pub(crate) struct Omission {
    /// The table that refers to the parent.
    child: &'static Shape,
    relation: Relation,
    /// The way from a query's table to `child`, or `None` if no filter of that query can reach it.
    path: Option<Vec<Relation>>,
}

impl Omission {
    /// Returns `None` if the parent's table has no soft delete.
    pub(crate) fn of(child: &'static Shape, relation: Relation) -> Option<Self> {
        relation.target.deleted?;
        Some(Self { child, relation, path: Some(Vec::new()) })
    }

    /// Returns it as seen from the table whose rows have those of the present one as their parents.
    pub(crate) fn behind_parent(mut self, relation: Relation) -> Self {
        if let Some(path) = &mut self.path {
            path.insert(0, relation);
        }
        self
    }

    /// Returns it as seen from a table whose rows have many of the present one.
    pub(crate) fn behind_children(self) -> Self {
        Self { path: None, ..self }
    }

    /// Whether a filter already omits the rows of a deleted parent.
    pub(crate) fn is_stated_by(&self, filter: &Node) -> bool {
        self.path.as_ref().is_some_and(|path| self.is_required(filter, path))
    }

    /// Whether a condition requires a live parent at the end of `path`.
    fn is_required(&self, node: &Node, path: &[Relation]) -> bool {
        match (node, path) {
            (Node::List(BinOper::And, nodes), _) => {
                nodes.iter().any(|node| self.is_required(node, path))
            }
            (Node::Has(relation, parents), []) => {
                is_same(relation, &self.relation) && !parents.with_deleted
            }
            (Node::Has(relation, parents), [first, rest @ ..]) => {
                is_same(relation, first) && self.is_required(&parents.node, rest)
            }
            _ => false,
        }
    }

    pub(crate) fn error(&self) -> Error {
        let [child, parent] = [self.child, self.relation.target].map(Shape::name);
        let mut columns =
            self.relation.columns.iter().filter(|at| Some(**at) != self.child.tenant());
        let column = columns.next().map_or("", |at| &self.child.columns()[*at].name);
        Error::Unsupported(format!(
            "the query doesn't say what becomes of a row of `{child}` whose `{parent}` is soft-deleted; \
             call `or_none()` on the column `{column}` to keep it with `None`, or `with_deleted()` to \
             read the parent too; to omit it, filter a join or a list by `has(…::all())` on that column"
        ))
    }
}

fn is_same(one: &Relation, other: &Relation) -> bool {
    one.columns == other.columns && std::ptr::eq(one.target, other.target)
}

/// Fails if one of the `joins` would omit more of the `rows` than their filter does.
pub(super) fn check_joins(rows: &Rows, joins: &[Join]) -> Result<()> {
    if rows.with_deleted {
        return Ok(());
    }
    let mut path: Vec<Relation> = Vec::new();
    for join in joins {
        if !join.continues {
            path.clear();
        }
        let child = path.last().map_or(rows.shape, |last| last.target);
        if !join.outer
            && let Some(omission) = Omission::of(child, join.relation)
            && !omission.is_required(&rows.node, &path)
        {
            return Err(omission.error());
        }
        path.push(join.relation);
    }
    Ok(())
}
