//! Reuses the text of queries that differ only in their values.

use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock};

use doudou_ddl::model::{Column, ColumnType};
use sea_query::{BinOper, Value};
use sqlx::SqlStr;

use super::dialect::{Dialect, Statement};
use super::encode::Purpose;
use super::statement::window;
use super::tree::{Node, Projection, Right, Select, Term};
use crate::error::Result;
use crate::value::Bound;

/// A full cache is emptied, since requests can choose filters and sort orders without limit.
const MAX_TEXTS: usize = 512;
const MAX_KEY_LENGTH: usize = 128;

/// Query texts by [`Outline::key`].
pub(super) type Texts = RwLock<BTreeMap<Vec<usize>, SqlStr>>;

impl Dialect {
    /// Returns the result of `build`, without calling it if the text is known.
    pub(super) fn cached(
        &self,
        select: &Select,
        with_total: bool,
        build: impl Fn() -> Result<Statement>,
    ) -> Result<Statement> {
        let Some(Outline { key, values, .. }) = Outline::new(self, select, with_total) else {
            return build();
        };
        let known = self.texts.read().unwrap_or_else(PoisonError::into_inner).get(&key).cloned();
        if let Some(text) = known {
            debug_assert!(
                build().is_ok_and(|it| it.text.as_str() == text.as_str() && it.values == values)
            );
            return Ok(Statement { text, values, shape: Some(select.rows.shape), conflict: None });
        }
        let statement = build()?;
        debug_assert_eq!(statement.values, values);
        let mut texts = self.texts.write().unwrap_or_else(PoisonError::into_inner);
        if texts.len() >= MAX_TEXTS {
            texts.clear();
        }
        texts.insert(key, statement.text.clone());
        Ok(statement)
    }
}

/// A query, split into its structure and its arguments.
struct Outline<'a> {
    dialect: &'a Dialect,
    columns: &'a [Column],
    /// Everything that decides the text. Lists start with their length, and nodes with a tag.
    key: Vec<usize>,
    values: Vec<Value>,
}

impl<'a> Outline<'a> {
    /// Returns `None` unless the query reads whole rows and compares columns with valid values.
    fn new(dialect: &'a Dialect, select: &Select, with_total: bool) -> Option<Self> {
        let Select { rows, projection: Projection::Row, sorts, limit, offset, for_update } = select
        else {
            return None;
        };
        let (key, values) = (Vec::with_capacity(32), Vec::with_capacity(8));
        let mut outline = Self { dialect, columns: rows.shape.columns(), key, values };
        let flags = [with_total, rows.with_deleted, limit.is_some(), *offset > 0, *for_update];
        let flags = flags.into_iter().fold(0, |bits, flag| bits << 1 | usize::from(flag));
        outline.key.extend([std::ptr::from_ref(rows.shape).addr(), flags, sorts.len()]);
        for sort in sorts {
            outline.column(sort.term, true)?;
            outline.key.push(sort.descending.into());
        }
        outline.node(&rows.node)?;
        if with_total {
            outline.values.extend_from_within(..);
        }
        outline.values.extend(window(select).into_iter().flatten().map(Value::from));
        Some(outline)
    }

    fn column(&mut self, term: Term, is_ordered: bool) -> Option<&'a Column> {
        self.key.push(term.column);
        let column = self.columns.get(term.column).filter(|_| term.function.is_none())?;
        match column.ty {
            // A decimal's scale is part of the text, and an enum's order needs more arguments.
            ColumnType::Decimal { .. } => None,
            ColumnType::Enum(_) if is_ordered => None,
            _ => Some(column),
        }
    }

    fn operator(&mut self, operator: BinOper) -> Option<()> {
        self.key.push(match operator {
            BinOper::And => 0,
            BinOper::Or => 1,
            BinOper::Equal => 2,
            BinOper::NotEqual => 3,
            BinOper::SmallerThan => 4,
            BinOper::SmallerThanOrEqual => 5,
            BinOper::GreaterThan => 6,
            BinOper::GreaterThanOrEqual => 7,
            _ => return None,
        });
        Some(())
    }

    fn node(&mut self, node: &Node) -> Option<()> {
        match node {
            Node::Absent | Node::Constant(true) => self.key.push(0),
            Node::Compare(term, operator, Right::Value(value)) if !matches!(value, Bound::Null) => {
                self.key.push(1);
                self.operator(*operator)?;
                let is_ordered = !matches!(operator, BinOper::Equal | BinOper::NotEqual);
                let column = self.column(*term, is_ordered)?;
                self.values.push(self.dialect.encode(value, Some(column), Purpose::Compare).ok()?);
            }
            Node::IsNull(term, is_null) => {
                self.key.extend([2, usize::from(*is_null)]);
                self.column(*term, false)?;
            }
            Node::List(operator, nodes) => {
                self.key.extend([3, nodes.len()]);
                self.operator(*operator)?;
                nodes.iter().try_for_each(|node| self.node(node))?;
            }
            _ => return None,
        }
        (self.key.len() <= MAX_KEY_LENGTH).then_some(())
    }
}
