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
const MOST_WITHOUT_KEY: u64 = 100_000;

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
            let select =
                Select { limit: Some(MOST_WITHOUT_KEY + 1), ..Select::new(all_rows(shape)) };
            if shape.key().is_empty()
                && self.count_rows(Operation::ExportTenant, &select).await? > MOST_WITHOUT_KEY
            {
                let table = shape.name();
                return Err(Error::Unsupported(format!(
                    "cannot export more than {MOST_WITHOUT_KEY} rows of `{table}`; give it a primary key"
                )));
            }
        }
        let mut session = self.session(Operation::ExportTenant).await?;
        ONLY_READS
            .scope((), session.checkout.connection()?.begin(Some(Isolation::RepeatableRead)))
            .await?;
        let mut count = 0;
        for shape in shapes {
            let written = session.export(shape, output).await;
            count += session.undo_failed(written).await?;
        }
        session
            .end(output.flush().await.map(|()| count).map_err(|error| Error::Other(error.into())))
            .await
    }
}

impl Session<'_> {
    async fn export(&mut self, shape: &'static Shape, output: Output<'_>) -> Result<u64> {
        let count = self.builder.count(&Select::new(all_rows(shape)))?;
        let expected: u64 = self.run(count, true).await?.rows.first()?.unwrap_or(0);
        let columns: Vec<_> = (0..shape.columns().len()).collect();
        let mut batches = Batches::new(all_rows(shape), &columns, shape.key(), false);
        // Without a key, each batch sorts all rows.
        let most = if shape.key().is_empty() { MOST_WITHOUT_KEY / 10 } else { BATCH };
        let mut sizes = VecDeque::new();
        let mut written = 0;
        while batches.has_more() && written <= expected {
            if sizes.is_empty() {
                sizes = self.next_sizes(&batches, most * 5).await?;
            }
            let Some(mut bytes) = sizes.pop_front() else { break };
            let mut rows = 1;
            while let Some(size) =
                sizes.pop_front_if(|size| rows < most && bytes + *size <= BATCH_BYTES)
            {
                bytes += size;
                rows += 1;
            }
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

    /// Returns the sizes in bytes of the next `most` rows, as the database measures them.
    async fn next_sizes(&mut self, batches: &Batches, most: u64) -> Result<VecDeque<u64>> {
        let mut select = batches.select.clone();
        let shape = select.rows.shape;
        let width = shape.columns().len();
        let lengths = (0..width).map(|at| match shape.field(at).kind {
            FieldKind::Bytes => "coalesce(octet_length(?), 0)",
            _ => "coalesce(octet_length(concat(?)), 0)",
        });
        let sum = lengths.collect::<Vec<_>>().join(" + ").into();
        let size =
            Formula::new::<i64>(Computation::Sql(sum, (0..width).map(Input::Column).collect()));
        select.projection = Projection::Terms(vec![select.adopt(Term::column(width), size)]);
        let mut sizes = VecDeque::new();
        // One query for all ranges couldn't use the index on every database.
        for range in &batches.ranges {
            select.limit = Some(most - sizes.len() as u64);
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

fn line(shape: &Shape, row: Vec<Bound>) -> Result<String> {
    let mut members = Vec::new();
    for (at, value) in row.into_iter().enumerate() {
        let column = &*shape.columns()[at].name;
        let json = match value {
            Bound::Bytes(bytes) => format!("\"{}\"", BASE64_STANDARD.encode(bytes)),
            Bound::Timestamp(time) => format!("\"{}Z\"", iso_text(time)),
            Bound::Time(micros) => format!("\"{}\"", clock_text(micros)),
            Bound::Float(number) if !number.is_finite() => format!("\"{number}\""),
            Bound::Float(number) if shape.field(at).kind == FieldKind::Single => {
                format!("{:?}", number as f32)
            }
            Bound::Text(json) if shape.field(at).kind == FieldKind::Json => {
                json.replace(['\n', '\r'], " ")
            }
            other => match other.into_element(shape.field(at).kind) {
                Bound::Text(json) => json,
                invalid => {
                    return Err(Error::Decode {
                        column: column.to_owned(),
                        reason: format!("{invalid:?}").into(),
                    });
                }
            },
        };
        members.push(format!("{}:{json}", Json::from(column)));
    }
    let table = Json::from(shape.table().full_name().to_string());
    Ok(format!("{{\"table\":{table},\"row\":{{{}}}}}\n", members.join(",")))
}
