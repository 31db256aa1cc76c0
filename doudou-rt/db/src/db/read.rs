//! Operations that read rows.

use std::collections::HashMap;

use super::handle::Db;
use super::session::warn_if_unindexed;
use crate::error::{Error, Result};
use crate::query::{Column, IntoQuery};
use crate::sql::tree::{Node, Projection, Relation, Right, Rows, Select, Term};
use crate::table::{Keyed, Shape, Table};
use crate::value::{Arguments, Bound, Field, Read, Row, Value as _};

fn first_only(select: Select) -> Select {
    Select { limit: Some(select.limit.unwrap_or(1).min(1)), ..select }
}

impl Db {
    /// Returns the row with this key, or [`Error::NotFound`].
    pub async fn get<T: Keyed>(&self, key: T::Key) -> Result<T> {
        let statement = self.dialect().get(T::shape(), T::bind_key(key))?;
        let row = self.fetch("get", statement).await?.pop();
        row.ok_or(Error::NotFound { table: T::shape().name() })?.read(0)
    }

    /// Returns the first row of a query, if there is one.
    pub async fn find<Q: IntoQuery>(&self, query: Q) -> Result<Option<Q::Row>> {
        let rows = self.select("find", &first_only(self.prepare(query))).await?;
        rows.first().map(|row| row.read(0)).transpose()
    }

    /// Returns all rows of a query, in key order unless it is sorted.
    pub async fn list<Q: IntoQuery>(&self, query: Q) -> Result<Vec<Q::Row>> {
        Row::read_all(self.select("list", &self.prepare(query)).await?)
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
        let key_of = |row: &Row| Ok(row.read::<V::Plain>(C::WIDTH)?.into_bound());
        let groups = self.child_rows(C::shape(), relation, &keys, key_of).await?;
        let pair = |(parent, key): (P, Bound)| {
            let rows = groups.get(&key.to_tagged()).into_iter().flatten();
            Ok((parent, rows.map(|row| row.read(0)).collect::<Result<_>>()?))
        };
        parents.into_iter().zip(keys).map(pair).collect()
    }

    async fn child_rows(
        &self,
        shape: &'static Shape,
        relation: Relation,
        keys: &[Bound],
        key_of: fn(&Row) -> Result<Bound>,
    ) -> Result<HashMap<String, Vec<Row>>> {
        let mut groups = HashMap::new();
        let keys: Vec<&Bound> = keys
            .iter()
            .filter(|key| groups.insert(key.to_tagged(), Vec::new()).is_none())
            .collect();
        for keys in keys.chunks(10_000) {
            let keys = keys.iter().map(|key| Right::Value((*key).clone())).collect();
            let mut select =
                Select::new(Rows::new(shape, Node::In(Term::column(relation.column), keys)));
            (select.projection, select.sorts) = (Projection::Child(relation), select.total_order());
            for row in self.select("children", &select).await? {
                groups.entry(key_of(&row)?.to_tagged()).or_default().push(row);
            }
        }
        Ok(groups)
    }

    /// Runs handwritten SQL with a `?` for each argument, and reads its columns by position.
    pub async fn query<R: Read>(
        &self,
        sql: &'static str,
        arguments: impl Arguments,
    ) -> Result<Vec<R>> {
        Row::read_all(
            self.fetch("query", self.dialect().raw(sql, &arguments.into_arguments())?).await?,
        )
    }

    pub(super) fn prepare(&self, query: impl IntoQuery) -> Select {
        let select = query.into_query().finish();
        warn_if_unindexed(&self.shared.options, &select.rows);
        select
    }

    pub(super) async fn select(
        &self,
        operation: &'static str,
        select: &Select,
    ) -> Result<Vec<Row>> {
        self.fetch(operation, self.dialect().select(select)?).await
    }

    pub(super) async fn count_rows(&self, operation: &'static str, select: &Select) -> Result<u64> {
        self.fetch(operation, self.dialect().count(select)?)
            .await?
            .first()
            .map_or(Ok(0), |row| row.read(0))
    }
}
