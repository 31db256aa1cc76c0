//! Runs statements through sqlx, on a connection without the pipeline. Each statement takes its own
//! round trip.

use std::ptr;
use std::sync::Arc;

use futures_util::TryStreamExt as _;
use sqlx::encode::IsNull;
use sqlx::postgres::{
    PgArgumentBuffer, PgArguments, PgColumn, PgConnection, PgStatement, PgTypeInfo,
};
use sqlx::{
    Arguments as _, AssertSqlSafe, Column as _, Connection as _, Either, Encode, Execute,
    Executor as _, Postgres, Row as _, SqlSafeStr as _, SqlStr, Statement as _,
};

use super::exchange::{Command, Results, Work};
use super::fields::{Fields, malformed};
use super::multiranges;
use super::physical::PostgresPhysical;
use super::rows::RawRows;
use super::server::Identity;
use super::statements::Described;
use super::types::{Column, type_of};
use crate::error::BoxError;

fn columns_of(columns: &[PgColumn]) -> Arc<[Column]> {
    let convert =
        |column: &PgColumn| Column { name: column.name().into(), ty: type_of(column.type_info()) };
    columns.iter().map(convert).collect()
}

fn parameters(statement: &PgStatement) -> &[PgTypeInfo] {
    statement.parameters().and_then(Either::left).unwrap_or_default()
}

/// An argument that is already in binary format, for passing to sqlx.
struct Argument<'a> {
    /// `None` is `NULL`.
    bytes: Option<&'a [u8]>,
    ty: &'a PgTypeInfo,
}

impl sqlx::Type<Postgres> for Argument<'_> {
    fn type_info() -> PgTypeInfo {
        <str as sqlx::Type<Postgres>>::type_info()
    }
}

impl Encode<'_, Postgres> for Argument<'_> {
    fn produces(&self) -> Option<PgTypeInfo> {
        Some(self.ty.clone())
    }

    fn encode_by_ref(&self, out: &mut PgArgumentBuffer) -> Result<IsNull, BoxError> {
        let Some(bytes) = self.bytes else { return Ok(IsNull::Yes) };
        out.extend_from_slice(bytes);
        Ok(IsNull::No)
    }
}

/// Runs one statement through sqlx, and collects its rows if `fetch` is set. `see` is called with
/// the columns of the first row.
async fn collect<'q>(
    driver: &mut PgConnection,
    query: impl Execute<'q, Postgres> + 'q,
    fetch: bool,
    mut see: impl FnMut(&[PgColumn]),
) -> sqlx::Result<Results> {
    let mut rows = RawRows::default();
    let mut results = driver.fetch_many(query);
    while let Some(result) = results.try_next().await? {
        match result {
            Either::Left(done) => rows.affected += done.rows_affected(),
            Either::Right(row) if fetch => {
                if rows.count == 0 {
                    see(row.columns());
                }
                rows.add_from_driver(row);
            }
            Either::Right(_) => {}
        }
    }
    Ok(Results(vec![rows]))
}

impl PostgresPhysical {
    /// Sends the round trip's deferred commands through sqlx as one multi-statement `Query`, and
    /// processes their results.
    pub(super) async fn send_commands(&mut self) -> sqlx::Result<()> {
        if self.trip.commands.is_empty() {
            return Ok(());
        }
        let sql = self.trip.commands.iter().map(Command::sql).collect::<Vec<_>>().join("; ");
        let mut results = self.inner.fetch_many(AssertSqlSafe(sql));

        // Each command gives at most one row, and then its completion.
        let mut row = None;
        let mut done = 0;
        while let Some(result) = results.try_next().await? {
            if let Either::Right(found) = result {
                row = Some(found);
                continue;
            }
            match (self.trip.commands.get(done), row.take()) {
                (Some(Command::Begin(_) | Command::Plain(_)), _) => {}
                (Some(Command::Identify), Some(row)) => self.identity = Identity::of_row(&row),
                (Some(Command::Original(name)), Some(row)) => {
                    let value: Option<&str> = row.try_get(0)?;
                    self.local.note_original(name.clone(), value.map(str::as_bytes));
                }
                (Some(Command::Fence(number)), Some(row))
                    if row.try_get::<i64, _>(0).ok() == Some(*number) => {}
                _ => return Err(malformed().into()),
            }
            done += 1;
        }
        if done < self.trip.commands.len() {
            return Err(malformed().into());
        }

        self.trip.commands.clear();
        self.status = b'T';
        Ok(())
    }

    /// Runs the round trip's main request through sqlx, after [`Self::send_commands`]. Rows come
    /// back in text format.
    pub(super) async fn send_work(&mut self, work: Work<'_>) -> sqlx::Result<Results> {
        match work {
            Work::None => Ok(Results(Vec::new())),
            Work::Simple(sql) | Work::Query(sql) => {
                let fetch = matches!(work, Work::Query(_));
                collect(&mut self.inner, AssertSqlSafe(sql.to_owned()), fetch, |_| {}).await
            }
            _ => unreachable!("only a pipeline prepares its own statements"),
        }
    }

    /// Prepares a statement through sqlx. If it uses multirange types, prepares a rewritten
    /// statement that passes them as text.
    pub(super) async fn describe_plainly(
        &mut self,
        text: &SqlStr,
        arguments: usize,
    ) -> sqlx::Result<Arc<Described>> {
        if !self.pending.is_empty() || self.is_pooled {
            Box::pin(self.exchange(Work::None)).await?;
        }
        let mut prepared = self.prepare_unless_multirange(text, arguments).await?;
        if prepared.is_none() {
            let text = Box::pin(multiranges::through_text(&mut self.inner, text.as_str())).await?;
            let text = AssertSqlSafe(text).into_sql_str();
            prepared = self.prepare_unless_multirange(&text, arguments).await?;
        }
        let prepared = prepared.ok_or_else(|| {
            let message = "a write cannot return a multirange; cast it to `text`";
            sqlx::Error::InvalidArgument(message.into())
        })?;

        // sqlx returns the same allocations for as long as it caches a statement. Equal pointers
        // therefore show that our cached description is still current.
        let is_current = |cached: &PgStatement| {
            ptr::eq(cached.columns(), prepared.columns())
                && ptr::eq(parameters(cached), parameters(&prepared))
        };
        if let Some(known) = self.statements.get(prepared.sql())
            && known.driver.as_ref().is_some_and(is_current)
        {
            return Ok(known);
        }
        self.statements.make_room();
        Ok(self.statements.add(Described {
            text: prepared.sql().clone(),
            description: Default::default(),
            parameters: parameters(&prepared).iter().map(type_of).collect(),
            columns: columns_of(prepared.columns()),
            name: String::new(),
            is_prepared: false.into(),
            driver: Some(prepared),
        }))
    }

    async fn prepare_unless_multirange(
        &mut self,
        text: &SqlStr,
        arguments: usize,
    ) -> sqlx::Result<Option<PgStatement>> {
        if self.memory.multiranges.contains(text.as_str()) {
            return Ok(None);
        }
        self.statements.weigh(text, arguments);
        if std::mem::take(&mut self.statements.is_driver_outdated) {
            Box::pin(self.inner.clear_cached_statements()).await?;
        }
        match self.inner.prepare(text.clone()).await {
            Err(error) if multiranges::is_cause(&error) => {
                self.memory.make_room(text.as_str());
                self.memory.multiranges.insert(text.as_str().to_owned());
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    /// Runs a statement that [`Self::describe_plainly`] has prepared, through sqlx. `encoded` has
    /// its arguments in binary format.
    pub(super) async fn run_plainly(
        &mut self,
        statement: &Described,
        prepared: &PgStatement,
        encoded: &[u8],
        fetch: bool,
        needs_own_plan: bool,
    ) -> sqlx::Result<(Results, Arc<[Column]>)> {
        let mut fields = Fields(encoded);
        let count = fields.count()?;
        let mut arguments = PgArguments::default();
        arguments.reserve(count, encoded.len());
        for ty in &parameters(prepared)[..count] {
            arguments.add(Argument { bytes: fields.value()?, ty }).map_err(sqlx::Error::Encode)?;
        }

        let mut text = statement.text.clone();
        let mut is_kept = self.inner.cached_statements_size() > 0;
        if is_kept && needs_own_plan {
            // Append a space, so that sqlx doesn't find the statement in its cache, and the server
            // plans it anew.
            text = AssertSqlSafe(format!("{} ", text.as_str())).into_sql_str();
            is_kept = false;
        }

        let mut columns = Arc::clone(&statement.columns);
        let see = |actual: &[PgColumn]| {
            if !ptr::eq(actual, prepared.columns()) {
                columns = columns_of(actual);
            }
        };
        let query = sqlx::query_with(text, arguments).persistent(is_kept);
        let results = collect(&mut self.inner, query, fetch, see).await?;
        Ok((results, columns))
    }
}
