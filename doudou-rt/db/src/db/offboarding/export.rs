//! Writes the rows of a tenant as JSON lines.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value as Json;
use tokio::io::{AsyncWrite, AsyncWriteExt as _};

use super::{BATCH, Batches, all_rows};
use crate::db::handle::Db;
use crate::db::session::Session;
use crate::driver::ONLY_READS;
use crate::error::{Error, Result};
use crate::options::Isolation;
use crate::sql::clock_text;
use crate::sql::tree::Select;
use crate::table::{Shape, Tables};
use crate::value::{Bound, FieldKind};

/// The size in bytes that a batch of large rows aims at.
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
    /// More than 100,000 rows in a table without a primary key are `Unsupported` too.
    pub async fn export_tenant(
        &self,
        tables: Tables,
        id: impl Into<Bound>,
        mut output: impl AsyncWrite + Send + Unpin,
    ) -> Result<u64> {
        Box::pin(self.tenant(id).export(tables, &mut output)).await
    }

    async fn export(&self, tables: Tables, output: Output<'_>) -> Result<u64> {
        let shapes = self.tables_of_tenant("export_tenant", tables).await?;
        for shape in &shapes {
            let select =
                Select { limit: Some(MOST_WITHOUT_KEY + 1), ..Select::new(all_rows(shape)) };
            if shape.key().is_empty()
                && self.count_rows("export_tenant", &select).await? > MOST_WITHOUT_KEY
            {
                let table = shape.name();
                return Err(Error::Unsupported(format!(
                    "cannot export more than {MOST_WITHOUT_KEY} rows of `{table}`; give it a primary key"
                )));
            }
        }
        let mut session = self.session("export_tenant").await?;
        ONLY_READS
            .scope((), session.lease.connection()?.begin(Some(Isolation::RepeatableRead)))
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
        let columns = Vec::from_iter(0..shape.columns().len());
        let mut batches = Batches::new(all_rows(shape), &columns, shape.key(), false);
        // Without a key, each batch sorts all rows.
        let most = if shape.key().is_empty() { u64::MAX } else { BATCH };
        let mut size = 1;
        let mut written = 0;
        while batches.has_more() && written <= expected {
            batches.select.limit = Some(size);
            let mut text = String::new();
            for row in batches.next(self).await? {
                text += &line(shape, row)?;
                written += 1;
            }
            output.write_all(text.as_bytes()).await.map_err(|error| Error::Other(error.into()))?;
            size = (size * BATCH_BYTES / (text.len() as u64 + 1)).clamp(1, most.min(size * 4));
        }
        if written != expected {
            return Err(Error::Unsupported(format!(
                "cannot export `{}`: its primary key is too long or inexact to sort by",
                shape.name()
            )));
        }
        Ok(written)
    }
}

fn line(shape: &Shape, row: Vec<Bound>) -> Result<String> {
    let mut members = Vec::new();
    for (at, value) in row.into_iter().enumerate() {
        let column = &*shape.columns()[at].name;
        let json = match value {
            Bound::Bytes(bytes) => format!("\"{}\"", BASE64_STANDARD.encode(bytes)),
            Bound::Timestamp(time) => format!("\"{time:?}Z\""),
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
