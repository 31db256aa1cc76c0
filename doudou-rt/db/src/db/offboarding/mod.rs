//! Exports and deletes a tenant. Both follow the declared tables.

mod delete;
mod export;
mod own_rows;

use doudou_model::declared::TableName;

use super::cursor::ranges_after;
use super::handle::Db;
use super::session::Session;
use crate::db::operation::Operation;
use crate::error::{Error, Result};
use crate::sql::tree::{Node, Projection, Rows, Select, Sort, Term};
use crate::table::{Shape, Tables};
use crate::value::Bound;

/// The most rows in one statement.
const BATCH: u64 = 200;

impl Db {
    /// Returns the tables with tenants. Fails unless this handle's tenant suits all of them.
    async fn tables_of_tenant(
        &self,
        operation: Operation,
        tables: Tables,
    ) -> Result<Vec<&'static Shape>> {
        let session = self.session(operation).await?;
        if session.depth > 0 {
            return Err(Error::Unsupported(format!(
                "`{operation}` has its own transactions; call it on the pool, in a method without `#[idempotency_key]` or a job without a `db` parameter"
            )));
        }
        let mut found = Vec::new();
        let is_listed = |name: &TableName| {
            tables
                .shapes
                .iter()
                .any(|shape| shape.tenant().is_some() && shape.table().full_name() == *name)
        };
        for shape in tables.shapes.iter().filter(|shape| !shape.table().is_view) {
            // The rows of a partition are those of its parent.
            if shape.table().partition_of.as_ref().is_some_and(|(parent, _)| is_listed(parent)) {
                continue;
            }
            found.extend(session.builder.tenant(shape)?.map(|_| *shape));
        }
        if found.is_empty() {
            return Err(Error::Unsupported(format!(
                "`{operation}` got no table with `#[dd(tenant)]`"
            )));
        }
        Ok(found)
    }
}

fn all_rows(shape: &'static Shape) -> Rows {
    Rows::new(shape, Node::Constant(true)).with_deleted()
}

/// Reads some columns of a table in batches.
struct Batches {
    select: Select,
    columns: Vec<usize>,
    /// The conditions for the rows that are left. It is empty at the end.
    ranges: Vec<Node>,
}

impl Batches {
    /// `order` must be a part of `columns`. If it is empty, the rows must not change meanwhile.
    fn new(rows: Rows, columns: &[usize], order: &[usize], descending: bool) -> Self {
        let select = Select {
            projection: Projection::Terms(columns.iter().copied().map(Term::column).collect()),
            sorts: order
                .iter()
                .map(|column| Sort::new(Term::column(*column), descending))
                .collect(),
            limit: Some(BATCH),
            ..Select::new(rows)
        };
        Self { select, columns: columns.to_vec(), ranges: vec![Node::Absent] }
    }

    fn has_more(&self) -> bool {
        !self.ranges.is_empty()
    }

    async fn next(&mut self, session: &mut Session<'_>) -> Result<Vec<Vec<Bound>>> {
        let Self { select, columns, ranges } = self;
        let statement = if select.sorts.is_empty() {
            session.builder.select_slice(select)?
        } else {
            session.builder.select_ranges(select, ranges.clone())?
        };
        let found = session.run(statement, true).await?.rows;
        let mut rows = Vec::new();
        for row in 0..found.len() {
            let values = columns.iter().enumerate().map(|(at, column)| {
                if found.0.is_null(row, at) {
                    Ok(Bound::Null)
                } else {
                    found.rebind(row, at, select.rows.shape.field(*column))
                }
            });
            rows.push(values.collect::<Result<Vec<_>>>()?);
        }
        match rows.last().filter(|_| select.limit == Some(rows.len() as u64)) {
            None => ranges.clear(),
            Some(_) if select.sorts.is_empty() => select.offset += rows.len() as u64,
            Some(last) => {
                let positions = select.sorts.iter().filter_map(|sort| {
                    columns.iter().position(|column| *column == sort.term.column)
                });
                let values: Vec<_> = positions.map(|at| last[at].clone()).collect();
                *ranges = ranges_after(select, &values).unwrap_or_default();
            }
        }
        Ok(rows)
    }
}
