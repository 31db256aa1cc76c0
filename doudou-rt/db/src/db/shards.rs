//! Guards the primary key of a sharded table when a handle reaches all tenants.
//!
//! No index spans the shards, so the database would let two tenants have a row with the same id. A
//! typed write that repeats an id is undone. Raw SQL and a tenant's own UUID can still repeat one, so
//! an operation that finds several rows for one key is undone too.

use doudou_model::declared::Type;
use doudou_model::declared::names::LOGINS;
use sea_query::BinOper;

use super::handle::Db;
use super::session::Session;
use crate::driver::{Outcome, Script};
use crate::error::{Error, Index, Result};
use crate::sql::tree::{Changes, Function, Node, Projection, Right, Rows, Select, Sort, Term};
use crate::sql::{Reach, Statement};
use crate::table::{PRIMARY, Shape, Table};
use crate::value::Bound;

/// Returns the error for a key that the rows of several tenants have.
pub(super) fn ambiguous(shape: &Shape) -> Error {
    Error::Schema(format!(
        "several tenants have a row of `{}` with this key; use `db.tenant(id)`, or renumber them",
        shape.name()
    ))
}

impl Db {
    /// Whether `T` is sharded by a column that its declared primary key lacks.
    #[doc(hidden)]
    pub fn key_omits_shard<T: Table>(&self) -> bool {
        self.0.shared.pool.source.builder().key_omits_shard(T::shape())
    }

    /// Limits a handle to a tenant of `T`, which is spelled as by [`tenant_of`](Self::tenant_of).
    /// Returns `None` if the handle is another tenant's, or `T` can't have this tenant.
    #[doc(hidden)]
    pub fn narrowed<T: Table>(&self, tenant: &str) -> Option<Self> {
        if !self.has_all_tenants() {
            let has_other_tenant = self.tenant_id().is_some_and(|id| id != tenant);
            return if has_other_tenant { None } else { Some(self.clone()) };
        }
        let id = match T::shape().table().tenant()?.ty {
            Type::Int { .. } => Bound::Integer(tenant.parse().ok()?),
            Type::Uuid => Bound::Uuid(tenant.parse().ok()?),
            _ => Bound::Text(tenant.to_owned()),
        };
        Some((*self.tenant(id)).clone())
    }

    /// Appends the tenant to the order of a query that may find one key in several tenants.
    pub(super) fn break_ties_by_tenant(&self, select: &mut Select) {
        let shape = select.rows.shape;
        if let Some(tenant) = shape.tenant()
            && self.spans_shards(shape)
            && !shape.key().contains(&tenant)
            && select.groups().is_none()
            && let Some(&Sort { descending, .. }) = select.sorts.last()
        {
            let by_tenant = Sort::new(Term::column(tenant), descending);
            select.sorts.push(Sort { breaks_ties: true, ..by_tenant });
        }
    }
}

impl Session<'_> {
    /// Restricts a deletion of logins, so that it skips those of another tenant's account with the
    /// same key. A row of the kind `tenant` names the tenant of its parent.
    pub(super) fn spare_other_tenants(&self, accounts: &Shape, deletion: &mut Script) {
        if let Reach::One(_, tenant) = self.builder.reach()
            && self.builder.key_omits_shard(accounts)
        {
            let table = self.builder.own_table(LOGINS);
            deletion.text += &format!(
                " AND NOT EXISTS (SELECT 1 FROM {table} note WHERE note.holder = {table}.holder AND \
                 note.kind = 'tenant' AND note.detail <> ? AND {table}.id IN (note.id, note.parent))"
            );
            deletion.arguments.push(Bound::from(&**tenant));
        }
    }

    /// Runs a statement that sets the key column `id`, and fails with [`Error::Duplicate`] if
    /// that repeats a primary key. It leaves a transaction for [`Self::end`].
    pub(super) async fn write_ids(
        &mut self,
        statement: Statement,
        fetch: bool,
        new: &[Changes],
        id: usize,
    ) -> Result<Outcome> {
        let shape = statement.shape;
        self.begin().await?;
        if let Some(lock) = self.builder.lock_ids(shape)
            && self.run(lock, true).await?.rows.is_empty()
        {
            return Err(Error::Unsupported(format!(
                "at this isolation level, another tenant's ids in `{}` may be hidden; set ids in a \
                 transaction with `Isolation::ReadCommitted`",
                shape.name()
            )));
        }
        let outcome = self.run(statement, fetch).await?;
        if self.select(&repeated_keys(shape, new, id)).await?.is_empty() {
            Ok(outcome)
        } else {
            Err(Error::Duplicate(Index { table: shape.name(), name: PRIMARY }))
        }
    }
}

/// Returns a query for a repeated key among the ids of `new`, or among all if an id is computed.
fn repeated_keys(shape: &'static Shape, new: &[Changes], id: usize) -> Select {
    let ids: Option<Vec<Bound>> = new.iter().map(|row| row.value(id).cloned()).collect();
    let rows = match ids {
        Some(ids) => Rows::among(shape, &[id], &ids),
        None => Rows::new(shape, Node::Absent),
    };
    let count = Term { column: id, function: Some(Function::Count) };
    let is_repeated = Node::Compare(count, BinOper::GreaterThan, Right::Value(Bound::Integer(1)));
    Select {
        projection: Projection::Terms(shape.key().iter().copied().map(Term::column).collect()),
        having: Some(Box::new(is_repeated)),
        limit: Some(1),
        ..Select::new(rows.with_deleted())
    }
}
