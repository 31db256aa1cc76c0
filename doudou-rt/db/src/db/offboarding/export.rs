//! Writes the rows of a tenant as JSON lines.

use std::collections::VecDeque;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value as Json;
use tokio::io::{AsyncWrite, AsyncWriteExt as _};

use super::{BATCH, Batches, all_rows};
use crate::db::handle::Db;
use crate::db::operation::Operation;
use crate::db::session::Session;
use crate::driver::ONLY_READS;
use crate::error::{Error, Result};
use crate::options::Isolation;
use crate::sql::tree::{Projection, Select, Term};
use crate::sql::{Computation, Formula, Input, clock_text};
use crate::table::{Shape, Tables};
use crate::value::{Bound, FieldKind, iso_text};

/// The most bytes in a batch, unless it is a single row.
const BATCH_BYTES: u64 = 4 << 20;

/// The most rows of a tenant in a table without a primary key. Each batch sorts all of them.
const MAX_ROWS_WITHOUT_KEY: u64 = 100_000;

type Output<'a> = &'a mut (dyn AsyncWrite + Send + Unpin);

impl Db {
    /// Writes all rows of a tenant to `output`, also soft-deleted ones, and returns their number.
    ///
    /// Each line is `{"table":"ticket","row":{"id":7,…}}`. All rows are from one snapshot. The call
    /// holds one connection and one batch of rows, and blocks no writer.
    ///
    /// It fails with [`Error::Unsupported`] in a transaction, or if `id` doesn't have the type of
    /// each tenant column, and with [`Error::Other`] if `output` fails. The output is then incomplete.
    /// More than 100,000 rows in a table without a primary key are `Unsupported` too, because such a
    /// table must be sorted again for each batch.
    ///
    /// A line has every field, **including password hashes**. Binary data is in Base64, and
    /// decimals and times are strings. Views are skipped. A batch has at most 4 MiB of values, or
    /// one row if that is larger.
    ///
    /// With PostgreSQL's table inheritance (`inherits`), the rows of a child table also appear
    /// under the parent table. Their primary keys must differ from those of the parent's own rows.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f(db: Db, TABLES: Tables) -> Result<()> {
    /// let mut output = Vec::new();
    /// let rows = db.export_tenant(TABLES, 7_u64, &mut output).await?;
    /// # Ok(()) }
    /// ```
    pub async fn export_tenant(
        &self,
        tables: Tables,
        id: impl Into<Bound>,
        mut output: impl AsyncWrite + Send + Unpin,
    ) -> Result<u64> {
        Box::pin(self.tenant(id).export(tables, &mut output)).await
    }

    async fn export(&self, tables: Tables, output: Output<'_>) -> Result<u64> {
        let shapes = self.tables_of_tenant(Operation::ExportTenant, tables).await?;
        for shape in &shapes {
            if !shape.key().is_empty() {
                continue;
            }
            let select =
                Select { limit: Some(MAX_ROWS_WITHOUT_KEY + 1), ..Select::new(all_rows(shape)) };
            if self.count_rows(Operation::ExportTenant, &select).await? > MAX_ROWS_WITHOUT_KEY {
                let table = shape.name();
                return Err(Error::Unsupported(format!(
                    "cannot export more than {MAX_ROWS_WITHOUT_KEY} rows of `{table}`; give it a primary key"
                )));
            }
        }

        // One transaction gives all tables the same snapshot.
        let mut session = self.session(Operation::ExportTenant).await?;
        ONLY_READS
            .scope((), session.checkout.connection()?.begin(Some(Isolation::RepeatableRead)))
            .await?;
        let mut count = 0;
        for shape in shapes {
            let written = session.export(shape, output).await;
            count += session.undo_failed(written).await?;
        }

        let flushed = output.flush().await.map_err(|error| Error::Other(error.into()));
        session.end(flushed).await?;
        Ok(count)
    }
}

impl Session<'_> {
    /// Writes the tenant's rows in one table, and returns their number.
    async fn export(&mut self, shape: &'static Shape, output: Output<'_>) -> Result<u64> {
        let count = self.builder.count(&Select::new(all_rows(shape)))?;
        let expected: u64 = self.run(count, true).await?.rows.first()?.unwrap_or(0);

        let columns: Vec<_> = (0..shape.columns().len()).collect();
        let descending = false;
        let mut batches = Batches::new(all_rows(shape), &columns, shape.key(), descending);
        // Without a key, each batch sorts all rows.
        let max_rows = if shape.key().is_empty() { MAX_ROWS_WITHOUT_KEY / 10 } else { BATCH };

        let mut sizes = VecDeque::new();
        let mut written = 0;
        // With a key that is too long or inexact, the batches may skip or repeat rows.
        while batches.has_more() && written <= expected {
            if sizes.is_empty() {
                sizes = self.next_sizes(&batches, max_rows * 5).await?;
            }
            let Some(rows) = take_batch(&mut sizes, max_rows) else { break };
            batches.select.limit = Some(rows);

            let mut text = String::new();
            for row in batches.next(self).await? {
                text += &line(shape, row)?;
                written += 1;
            }
            output.write_all(text.as_bytes()).await.map_err(|error| Error::Other(error.into()))?;
        }

        if written != expected {
            return Err(Error::Unsupported(format!(
                "cannot export `{}`: its primary key is too long or inexact to sort by",
                shape.name()
            )));
        }
        Ok(written)
    }

    /// Returns the sizes in bytes of the next `max_rows` rows, as the database measures them.
    async fn next_sizes(&mut self, batches: &Batches, max_rows: u64) -> Result<VecDeque<u64>> {
        let mut select = batches.select.clone();
        let shape = select.rows.shape;
        let formula_term = Term::column(shape.columns().len());
        select.projection = Projection::Terms(vec![select.adopt(formula_term, row_size(shape))]);

        let mut sizes = VecDeque::new();
        // One query for all ranges couldn't use the index on every database.
        for range in &batches.ranges {
            select.limit = Some(max_rows - sizes.len() as u64);
            let query = if select.sorts.is_empty() {
                self.builder.select_slice(&select)?
            } else {
                self.builder.select_ranges(&select, vec![range.clone()])?
            };
            sizes.extend(self.run(query, true).await?.rows.all::<u64>()?);
        }
        Ok(sizes)
    }
}

/// Returns the formula for the size of a row's values in bytes.
fn row_size(shape: &Shape) -> Formula {
    let width = shape.columns().len();
    let lengths = (0..width).map(|at| match shape.field(at).kind {
        FieldKind::Bytes => "coalesce(octet_length(?), 0)",
        _ => "coalesce(octet_length(concat(?)), 0)",
    });
    let sum = lengths.collect::<Vec<_>>().join(" + ").into();
    Formula::new::<i64>(Computation::Sql(sum, (0..width).map(Input::Column).collect()))
}

/// Removes the sizes of the rows that make up the next batch, and returns their number. A batch has
/// at least one row, even if that exceeds [`BATCH_BYTES`]. Returns `None` if no row is left.
fn take_batch(sizes: &mut VecDeque<u64>, max_rows: u64) -> Option<u64> {
    let mut bytes = sizes.pop_front()?;
    let mut rows = 1;
    while rows < max_rows
        && let Some(size) = sizes.pop_front_if(|size| bytes + *size <= BATCH_BYTES)
    {
        bytes += size;
        rows += 1;
    }
    Some(rows)
}

/// Returns the line of JSON for a row, with its line break.
fn line(shape: &Shape, row: Vec<Bound>) -> Result<String> {
    let mut members = Vec::new();
    for (at, value) in row.into_iter().enumerate() {
        let column = &*shape.columns()[at].name;
        let json = to_json(value, shape.field(at).kind, column)?;
        members.push(format!("{}:{json}", Json::from(column)));
    }
    let table = Json::from(shape.table().full_name().to_string());
    Ok(format!("{{\"table\":{table},\"row\":{{{}}}}}\n", members.join(",")))
}

/// Returns the JSON text of a value in a field of this kind. `column` is for the error.
fn to_json(value: Bound, kind: FieldKind, column: &str) -> Result<String> {
    let json = match value {
        Bound::Bytes(bytes) => format!("\"{}\"", BASE64_STANDARD.encode(bytes)),
        Bound::Timestamp(time) => format!("\"{}Z\"", iso_text(time)),
        Bound::Time(micros) => format!("\"{}\"", clock_text(micros)),
        // JSON has no number for infinity or NaN.
        Bound::Float(number) if !number.is_finite() => format!("\"{number}\""),
        Bound::Float(number) if kind == FieldKind::Single => format!("{:?}", number as f32),
        // A document is embedded as it is, but must stay on one line.
        Bound::Text(json) if kind == FieldKind::Json => json.replace(['\n', '\r'], " "),
        other => match other.into_element(kind) {
            Bound::Text(json) => json,
            invalid => {
                return Err(Error::Decode {
                    column: column.to_owned(),
                    reason: format!("{invalid:?}").into(),
                });
            }
        },
    };
    Ok(json)
}
