//! Exports and deletes a tenant. Both follow the declared tables.

mod delete;
mod export;
mod own_rows;

use super::cursor::ranges_after;
use super::handle::Db;
use super::session::Session;
use crate::db::operation::Operation;
use crate::error::{Error, Result};
use crate::sql::tree::{Node, Projection, Rows, Select, Sort, Term};
use crate::table::{Shape, Tables};
use crate::value::{Bound, Fetched};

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

        let mut shapes = Vec::new();
        for &shape in tables.shapes {
            // The rows of a partition are those of its parent.
            if shape.table().is_view || is_partition_of_tenant_table(shape, tables) {
                continue;
            }
            if session.builder.tenant(shape)?.is_some() {
                shapes.push(shape);
            }
        }
        if shapes.is_empty() {
            return Err(Error::Unsupported(format!(
                "`{operation}` got no table with `#[dd(tenant)]`"
            )));
        }
        Ok(shapes)
    }
}

/// Whether a table is a partition of one of the `tables` that have tenants.
fn is_partition_of_tenant_table(shape: &Shape, tables: Tables) -> bool {
    let Some((parent, _)) = &shape.table().partition_of else { return false };
    tables
        .shapes
        .iter()
        .any(|other| other.tenant().is_some() && other.table().full_name() == *parent)
}

/// Returns all rows that a handle reaches in a table, also soft-deleted ones.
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

    /// Reads the next batch. Each row has a value for each of the columns.
    async fn next(&mut self, session: &mut Session<'_>) -> Result<Vec<Vec<Bound>>> {
        let statement = if self.select.sorts.is_empty() {
            session.builder.select_slice(&self.select)?
        } else {
            session.builder.select_ranges(&self.select, self.ranges.clone())?
        };
        let fetched = session.run(statement, true).await?.rows;

        let mut rows = Vec::new();
        for row in 0..fetched.len() {
            rows.push(self.read_row(&fetched, row)?);
        }
        self.move_past(&rows);
        Ok(rows)
    }

    fn read_row(&self, fetched: &Fetched, row: usize) -> Result<Vec<Bound>> {
        let shape = self.select.rows.shape;
        let mut values = Vec::with_capacity(self.columns.len());
        for (at, column) in self.columns.iter().enumerate() {
            if fetched.0.is_null(row, at) {
                values.push(Bound::Null);
            } else {
                values.push(fetched.rebind(row, at, shape.field(*column))?);
            }
        }
        Ok(values)
    }

    /// Makes the next batch start after these rows. A batch that isn't full is the last one.
    fn move_past(&mut self, rows: &[Vec<Bound>]) {
        let Self { select, columns, ranges } = self;
        let is_full = select.limit == Some(rows.len() as u64);
        let last = match rows.last() {
            Some(last) if is_full => last,
            _ => {
                ranges.clear();
                return;
            }
        };
        if select.sorts.is_empty() {
            select.offset += rows.len() as u64;
            return;
        }

        let mut sort_values = Vec::new();
        for sort in &select.sorts {
            if let Some(at) = columns.iter().position(|column| *column == sort.term.column) {
                sort_values.push(last[at].clone());
            }
        }
        *ranges = ranges_after(select, &sort_values).unwrap_or_default();
    }
}
