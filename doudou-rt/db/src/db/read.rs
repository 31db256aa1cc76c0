//! Operations that read rows.

use std::collections::HashMap;

use super::handle::Db;
use super::unindexed::warn_if_unindexed;
use crate::error::{Error, Result};
use crate::query::{Column, IntoQuery};
use crate::sql::tree::{Node, Projection, Relation, Right, Rows, Select, Term};
use crate::table::{Keyed, Shape, Table};
use crate::value::{Bound, Fetched, Field, Value as _};

/// The batch and the position of each child, by the key of its parent.
type Groups = HashMap<String, Vec<(usize, usize)>>;

fn first_only(select: Select) -> Select {
    Select { limit: Some(select.limit.unwrap_or(1).min(1)), ..select }
}

impl Db {
    /// Returns the row with this key, or [`Error::NotFound`].
    pub async fn get<T: Keyed>(&self, key: T::Key) -> Result<T> {
        let shape = T::shape();
        let select = Select::new(Rows::by(shape, shape.key(), T::bind_key(key)));
        self.select("get", &select).await?.first()?.ok_or(Error::NotFound { table: shape.name() })
    }

    /// Returns the first row of a query, if there is one.
    pub async fn find<Q: IntoQuery>(&self, query: Q) -> Result<Option<Q::Row>> {
        self.select("find", &first_only(self.prepare(query))).await?.first()
    }

    /// Returns the first row of a query, or [`Error::NotFound`].
    pub async fn one<Q: IntoQuery>(&self, query: Q) -> Result<Q::Row> {
        self.find(query).await?.ok_or(Error::NotFound { table: Q::Table::shape().name() })
    }

    /// Returns all rows of a query, in key order unless it is sorted.
    pub async fn list<Q: IntoQuery>(&self, query: Q) -> Result<Vec<Q::Row>> {
        self.select("list", &self.prepare(query)).await?.all()
    }

    /// Returns the number of rows that [`list`](Self::list) would return.
    pub async fn count(&self, query: impl IntoQuery) -> Result<u64> {
        self.count_rows("count", &self.prepare(query)).await
    }

    /// Returns whether a query has any row.
    pub async fn exists(&self, query: impl IntoQuery) -> Result<bool> {
        Ok(self.count_rows("exists", &first_only(self.prepare(query))).await? > 0)
    }

    /// Pairs each parent with the rows that refer to it through `column`, in key order.
    ///
    /// It runs one query per 10,000 parents.
    pub async fn children<P: Table, C: Table, V: Field>(
        &self,
        parents: Vec<P>,
        column: Column<C, V, P>,
    ) -> Result<Vec<(P, Vec<C>)>> {
        let relation = column.relation();
        let keys: Vec<Bound> =
            parents.iter().map(|parent| parent.bind_column(relation.target_column)).collect();
        let key_of = |rows: &Fetched, row| Ok(rows.read::<V::Plain>(row, C::WIDTH)?.into_bound());
        let (batches, groups) = self.child_rows(C::shape(), relation, &keys, key_of).await?;
        let pair = |(parent, key): (P, Bound)| {
            let rows = groups.get(&key.to_tagged()).into_iter().flatten();
            let rows = rows.map(|&(batch, row)| batches[batch].read(row, 0));
            Ok((parent, rows.collect::<Result<_>>()?))
        };
        parents.into_iter().zip(keys).map(pair).collect()
    }

    async fn child_rows(
        &self,
        shape: &'static Shape,
        relation: Relation,
        keys: &[Bound],
        key_of: fn(&Fetched, usize) -> Result<Bound>,
    ) -> Result<(Vec<Fetched>, Groups)> {
        let (mut batches, mut groups) = (Vec::new(), Groups::new());
        let keys: Vec<&Bound> = keys
            .iter()
            .filter(|key| groups.insert(key.to_tagged(), Vec::new()).is_none())
            .collect();
        for keys in keys.chunks(10_000) {
            let keys = keys.iter().map(|key| Right::Value((*key).clone())).collect();
            let mut select =
                Select::new(Rows::new(shape, Node::In(Term::column(relation.column), keys)));
            (select.projection, select.sorts) = (Projection::Child(relation), select.total_order());
            let rows = self.select("children", &select).await?;
            for row in 0..rows.len() {
                let group = groups.entry(key_of(&rows, row)?.to_tagged()).or_default();
                group.push((batches.len(), row));
            }
            batches.push(rows);
        }
        Ok((batches, groups))
    }

    pub(super) fn prepare(&self, query: impl IntoQuery) -> Select {
        let select = query.into_query().finish();
        warn_if_unindexed(&self.shared.options, &select.rows);
        select
    }

    pub(super) async fn select(&self, operation: &'static str, select: &Select) -> Result<Fetched> {
        self.session(operation).await?.select(select).await
    }

    pub(super) async fn count_rows(&self, operation: &'static str, select: &Select) -> Result<u64> {
        let mut session = self.session(operation).await?;
        let outcome = session.run(session.builder.count(select)?, true).await?;
        Ok(outcome.rows.first()?.unwrap_or(0))
    }
}
