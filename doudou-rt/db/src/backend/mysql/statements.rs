//! Sends statements, as prepared ones if the server allows that.
//!
//! `max_prepared_stmt_count` limits the prepared statements of all sessions together. At that limit,
//! a connection first closes its own. If it has none, it sends the statement as text. The next
//! statement tries again, so the connection recovers as soon as the server has room.

use sea_query::Value;
use sqlx::mysql::MySqlArguments;
use sqlx::{
    Arguments as _, AssertSqlSafe, Connection as _, Executor as _, SqlSafeStr as _, SqlStr,
};

use super::physical::MySqlPhysical;
use super::rows::{self, Protocol};
use super::{errors, literals};
use crate::driver::errors::warn_once;
use crate::driver::{Keep, Outcome};
use crate::error::BoxError;

impl MySqlPhysical {
    /// Runs a query or a write. Neither can prepare a statement itself, so it has had no effect if
    /// it meets the limit, and can be repeated.
    pub(super) async fn run_plain(
        &mut self,
        text: SqlStr,
        values: &[Value],
        fetch: bool,
    ) -> sqlx::Result<Outcome> {
        let keep = self.prepared.admit(text.as_str(), values.len());
        if keep == Keep::Alone {
            self.close_statements().await?;
        }
        loop {
            let refusal = match self.run_prepared(text.clone(), values, keep, fetch).await {
                Err(error) if is_at_limit(&error) => error,
                result => return result,
            };
            if self.inner.cached_statements_size() == 0 {
                return Box::pin(self.run_unprepared(&text, values, fetch, refusal)).await;
            }
            self.close_statements().await?;
        }
    }

    /// Runs any other statement. It is prepared in a step of its own, because a procedure can also
    /// meet the limit halfway through, and must not be repeated then.
    pub(super) async fn run_command(
        &mut self,
        text: SqlStr,
        values: &[Value],
        fetch: bool,
    ) -> sqlx::Result<Outcome> {
        self.make_room(&text, values).await?;
        let mut prepared = self.inner.prepare(text.clone()).await;
        if prepared.as_ref().is_err_and(is_at_limit) && self.inner.cached_statements_size() > 0 {
            self.close_statements().await?;
            prepared = self.inner.prepare(text.clone()).await;
        }
        let Err(error) = prepared else {
            return self.run_prepared(text, values, Keep::Yes, fetch).await;
        };
        match errors::number(&error) {
            // The attempt has proved that the text is a single statement.
            Some(errors::NOT_PREPARABLE) if values.is_empty() => self.run_text(text, fetch).await,
            Some(errors::TOO_MANY_PREPARED) => {
                self.run_unprepared(&text, values, fetch, error).await
            }
            _ => Err(error),
        }
    }

    /// Lets a statement stay prepared even if it is large.
    pub(super) async fn make_room(&mut self, text: &SqlStr, values: &[Value]) -> sqlx::Result<()> {
        if self.prepared.make_room(text.as_str(), values.len()) {
            self.close_statements().await?;
        }
        Ok(())
    }

    /// Runs SQL without preparing it.
    pub(super) async fn run_text(&mut self, text: SqlStr, fetch: bool) -> sqlx::Result<Outcome> {
        let results = self.inner.fetch_many(text);
        rows::receive(results, Protocol::Text, fetch, self.server.clock.as_ref()).await
    }

    async fn run_prepared(
        &mut self,
        text: SqlStr,
        values: &[Value],
        keep: Keep,
        fetch: bool,
    ) -> sqlx::Result<Outcome> {
        let arguments = bind(values).map_err(sqlx::Error::Encode)?;
        // `execute` would wrap this stream in two more.
        let results =
            self.inner.fetch_many(sqlx::query_with(text, arguments).persistent(keep != Keep::No));
        rows::receive(results, Protocol::Binary, fetch, self.server.clock.as_ref()).await
    }

    /// Runs a statement that the server refused to prepare. Returns that `refusal` if the statement
    /// can't be sent as text either.
    async fn run_unprepared(
        &mut self,
        text: &SqlStr,
        values: &[Value],
        fetch: bool,
        refusal: sqlx::Error,
    ) -> sqlx::Result<Outcome> {
        warn_once(
            "the server has reached `max_prepared_stmt_count`, so statements run unprepared, which \
             is slower and can show their values in the server's logs; raise it to 100 for each \
             connection of all instances",
        );
        let sql = literals::interpolate(text.as_str(), values)
            .filter(|sql| self.check_size(sql, &[]).is_ok())
            .ok_or(refusal)?;
        self.run_text(AssertSqlSafe(sql).into_sql_str(), fetch).await
    }

    async fn close_statements(&mut self) -> sqlx::Result<()> {
        Box::pin(self.inner.clear_cached_statements()).await
    }
}

fn is_at_limit(error: &sqlx::Error) -> bool {
    errors::number(error) == Some(errors::TOO_MANY_PREPARED)
}

fn bind(values: &[Value]) -> Result<MySqlArguments, BoxError> {
    let mut arguments = MySqlArguments::default();
    arguments.reserve(values.len(), values.len() * 16);
    for value in values {
        match value {
            Value::BigInt(Some(number)) => arguments.add(*number),
            Value::BigUnsigned(Some(number)) => arguments.add(*number),
            Value::Double(Some(number)) => arguments.add(*number),
            Value::String(text) => arguments.add(text.as_deref()),
            Value::Bytes(bytes) => arguments.add(bytes.as_deref()),
            _ => arguments.add(None::<i64>),
        }?;
    }
    Ok(arguments)
}
