//! Adapts statements to tables that `distribute-tenants` has spread over several servers.

mod widen;

use std::sync::{Mutex, PoisonError};

use doudou_model::declared::TableName;
use sea_query::{Expr, ExprTrait as _};
use sqlx::SqlSafeStr as _;

use super::builder::{Builder, Effect, Statement};
use super::dialect::fill;
use super::scope::Scope;
use super::tenant::Reach;
use super::tokens::{Token, is_at};
use super::tree::{Changes, Relation};
use crate::error::{Error, Result};
use crate::table::Shape;

impl Builder {
    /// Whether a table has its rows on other servers, in shards or as copies.
    #[inline]
    pub(crate) fn is_spread(&self, shape: &Shape) -> bool {
        shape.table().distributes_tenants && self.is_distributed()
    }

    /// Returns the tenant column of a table that is sharded by it.
    #[inline]
    pub(crate) fn shard_column(&self, shape: &Shape) -> Option<usize> {
        let column = shape.tenant()?;
        if self.is_spread(shape) { Some(column) } else { None }
    }

    /// Whether a statement on a table may reach the shards of all tenants.
    pub(crate) fn spans_shards(&self, shape: &Shape) -> bool {
        self.is_spread(shape) && matches!(self.reach(), Reach::All)
    }

    /// Whether a statement may find one primary key in the shards of several tenants.
    #[inline]
    pub(crate) fn may_repeat_keys(&self, shape: &Shape) -> bool {
        self.spans_shards(shape) && self.key_omits_shard(shape)
    }

    /// Whether a table is sharded by a column that its declared primary key lacks.
    #[inline]
    pub(crate) fn key_omits_shard(&self, shape: &Shape) -> bool {
        self.shard_column(shape).is_some_and(|at| !shape.key().contains(&at))
    }

    /// Adds the tenant to a relation of `source`, if the statement reaches the shards of all tenants.
    pub(super) fn exact(&self, source: &Shape, relation: Relation) -> Relation {
        if self.spans_shards(source) { relation.with_tenant(source) } else { relation }
    }

    /// Returns the `auto` or UUID column of a key that [may repeat](Self::may_repeat_keys), if
    /// `rows` set it. They all set the same columns.
    #[inline]
    pub(crate) fn imported_id(&self, shape: &Shape, rows: &[Changes]) -> Option<usize> {
        let row = rows.first()?;
        if !self.may_repeat_keys(shape) {
            return None;
        }
        let is_set_id = |at: &usize| {
            (shape.columns()[*at].auto.is_some() || shape.table().has_uuid_key())
                && row.get(*at).is_some()
        };
        shape.key().iter().copied().find(is_set_id)
    }

    /// See `Dialect::lock_ids`.
    pub(crate) fn lock_ids(&self, shape: &'static Shape) -> Option<Statement> {
        let (text, values) = self.dialect.lock_ids(&self.full_name(shape))?;
        Some(Statement {
            effect: Effect::Locking,
            ..Statement::new(shape, text.into_sql_str(), values)
        })
    }

    /// Returns the statement that keeps other writers out of all shards of a table.
    pub(crate) fn lock_table(&self, shape: &Shape) -> String {
        let TableName { namespace, name } = self.full_name(shape);
        let parts = namespace.iter().chain([&name]).map(|part| self.dialect.quote(part));
        format!("LOCK TABLE {} IN EXCLUSIVE MODE", parts.collect::<Vec<_>>().join("."))
    }

    /// Refuses a tenant's own value for an `auto` column. No index spans the shards, so only the
    /// sequence keeps a tenant from taking the id of another one's row.
    pub(super) fn keep_ids(&self, shape: &Shape, changes: &Changes) -> Result<()> {
        self.refuse_ids(shape, &|at| changes.0.iter().any(|(column, _)| *column == at))
    }

    /// Like [`Self::keep_ids`], for raw SQL that names the table.
    pub(super) fn keep_ids_in_sql(&self, shape: &Shape, tokens: &[Token<'_>]) -> Result<()> {
        self.refuse_ids(shape, &|at| may_assign(tokens, &shape.columns()[at].name))
    }

    /// Implements [`Self::keep_ids`]. `is_set` tests the position of a column.
    #[inline]
    fn refuse_ids(&self, shape: &Shape, is_set: &dyn Fn(usize) -> bool) -> Result<()> {
        if self.shard_column(shape).is_none() || self.spans_shards(shape) {
            return Ok(());
        }
        for (at, column) in shape.columns().iter().enumerate() {
            if column.auto.is_some() && !column.is_tenant && is_set(at) {
                return Err(Error::Unsupported(format!(
                    "`{}` is distributed, so only a generated `{}` is unique across tenants; leave \
                     it out, or import the row with `db.all_tenants()`",
                    shape.name(),
                    column.name
                )));
            }
        }
        Ok(())
    }
}

/// Returns whether raw SQL may set a column of this name, in any table.
fn may_assign(tokens: &[Token<'_>], column: &str) -> bool {
    let has_set = tokens.iter().any(|token| token.is("SET"));
    tokens.iter().enumerate().any(|(at, token)| {
        let rest = &tokens[at + 1..];
        if token.is("INSERT") {
            return insert_may_set(rest, column);
        }
        has_set && token.is("SET ,") && starts_with_assignment(rest, column)
    })
}

/// Whether an insert may set a column. `rest` has the tokens after `INSERT`.
fn insert_may_set(rest: &[Token<'_>], column: &str) -> bool {
    let is_head = |token: &&Token<'_>| !token.is("VALUES SELECT WITH TABLE");
    let mut head = rest.iter().take_while(is_head);
    // Without a list of columns, an insert sets all of them.
    let has_list = head.clone().any(|token| token.is(")"));
    !has_list || head.any(|token| is_named(token, column))
}

/// Whether tokens start with an assignment to a column.
fn starts_with_assignment(tokens: &[Token<'_>], column: &str) -> bool {
    // The target is a name, or a list of names in parentheses.
    let target_end =
        if is_at(tokens, 0, "(") { tokens.iter().position(|token| token.is(")")) } else { Some(0) };
    let Some(end) = target_end else { return false };
    is_at(tokens, end + 1, "=") && tokens[..=end].iter().any(|token| is_named(token, column))
}

fn is_named(token: &Token<'_>, name: &str) -> bool {
    token.name().is_some_and(|written| written.eq_ignore_ascii_case(name))
}

impl Relation {
    /// Adds the tenant to both sides, if the foreign key stays within a tenant. That tells apart the
    /// rows of several tenants that have the same id.
    pub(crate) fn with_tenant(self, source: &Shape) -> Self {
        let Self { columns, target, target_columns } = self;
        let (Some(source_tenant), Some(target_tenant)) = (source.tenant(), target.tenant()) else {
            return self;
        };
        // The relation may follow its foreign key in either direction.
        let stays_within_tenant = refers_with_tenant(source, columns, target)
            || refers_with_tenant(target, target_columns, source);
        if !stays_within_tenant {
            return self;
        }
        Self {
            columns: prefixed(source_tenant, columns),
            target,
            target_columns: prefixed(target_tenant, target_columns),
        }
    }
}

/// Whether `child` has a foreign key to `parent` that consists of its tenant column and `columns`.
fn refers_with_tenant(child: &Shape, columns: &[usize], parent: &Shape) -> bool {
    child.table().foreign_keys.iter().any(|key| {
        let positions = child.tenant().into_iter().chain(columns.iter().copied());
        let names = positions.map(|at| &child.columns()[at].name);
        parent.is_parent_of(key) && key.columns.iter().eq(names)
    })
}

/// Returns `first` followed by `rest`. Each distinct list is allocated once.
fn prefixed(first: usize, rest: &[usize]) -> &'static [usize] {
    static LISTS: Mutex<Vec<&[usize]>> = Mutex::new(Vec::new());
    let mut lists = LISTS.lock().unwrap_or_else(PoisonError::into_inner);
    let known = lists.iter().copied().find(|list| list.split_first() == Some((&first, rest)));
    known.unwrap_or_else(|| {
        let list = &*[&[first][..], rest].concat().leak();
        lists.push(list);
        list
    })
}

impl Scope<'_> {
    /// Marks the table as the target of an update or a delete.
    pub(super) fn written(self) -> Self {
        Self { writes_shards: self.builder.is_spread(self.shape), ..self }
    }

    /// Adapts a value that depends on a setting. A write on shards accepts it only in a subquery.
    pub(super) fn stable(&self, value: Expr) -> Expr {
        if self.writes_shards {
            fill("(SELECT ? FROM (VALUES (1)) AS doudou_one (doudou_one))", value)
        } else {
            value
        }
    }

    /// Returns the condition that lets each shard join two tables for all of its tenants.
    pub(super) fn in_shard_of(&self, other: &Self) -> Option<Expr> {
        if !self.builder.spans_shards(self.shape) {
            return None;
        }
        let tenant = |scope: &Self| scope.qualified(&[scope.shape.tenant()?]).pop();
        Some(tenant(self)?.eq(tenant(other)?))
    }
}
