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

/// A statement with its arguments.
pub(super) struct Request<'a> {
    pub(super) text: SqlStr,
    pub(super) values: &'a [Value],
    /// Whether its rows are wanted.
    pub(super) fetch: bool,
    /// Whether the user's SQL has arguments, so that it must be prepared. MySQL converts an argument
    /// to the type that its place suggests, while a literal keeps its own: `price + ?` is exact, but
    /// `price + '0.1'` is a float. Only in its own SQL does doudou know the places.
    pub(super) has_raw_arguments: bool,
}

impl<'a> Request<'a> {
    /// Returns a query without any SQL of the user.
    pub(super) fn query(text: SqlStr, values: &'a [Value]) -> Self {
        Self { text, values, fetch: true, has_raw_arguments: false }
    }

    /// Returns the text under which the statement is prepared and kept.
    ///
    /// Once an argument has been a `double`, MySQL converts all later arguments in its place to one,
    /// so a long id would match its neighbours. The ORM's own arguments have fixed types. For those of
    /// raw SQL, the text ends in a tab for each possible `double` and a space for each other argument.
    /// The server ignores that, but sqlx keeps another statement for it.
    fn prepared_text(&self) -> SqlStr {
        if !self.has_raw_arguments || !self.values.iter().any(may_be_double) {
            return self.text.clone();
        }
        let marks = self.values.iter().map(|value| if may_be_double(value) { '\t' } else { ' ' });
        AssertSqlSafe(self.text.as_str().chars().chain(marks).collect::<String>()).into_sql_str()
    }
}

impl MySqlPhysical {
    /// Runs a query or a write. Neither can prepare a statement itself, so it has had no effect if
    /// it meets the limit, and can be repeated.
    pub(super) async fn run_plain(&mut self, request: &Request<'_>) -> sqlx::Result<Outcome> {
        let keep = self.prepared.admit(request.text.as_str(), request.values.len());
        if keep == Keep::Alone {
            self.close_statements().await?;
        }
        loop {
            let refusal = match self.run_prepared(request, keep).await {
                Err(error) if is_at_limit(&error) => error,
                result => return result,
            };
            if self.inner.cached_statements_size() == 0 {
                return Box::pin(self.run_unprepared(request, refusal)).await;
            }
            self.close_statements().await?;
        }
    }

    /// Runs any other statement. It is prepared in a step of its own, because a procedure can also
    /// meet the limit halfway through, and must not be repeated then.
    pub(super) async fn run_command(&mut self, request: &Request<'_>) -> sqlx::Result<Outcome> {
        self.make_room(request).await?;
        let mut prepared = self.inner.prepare(request.prepared_text()).await;
        if prepared.as_ref().is_err_and(is_at_limit) && self.inner.cached_statements_size() > 0 {
            self.close_statements().await?;
            prepared = self.inner.prepare(request.prepared_text()).await;
        }
        let Err(error) = prepared else { return self.run_prepared(request, Keep::Yes).await };
        match errors::number(&error) {
            // The attempt has proved that the text is a single statement.
            Some(errors::NOT_PREPARABLE) if request.values.is_empty() => {
                self.run_text(request.text.clone(), request.fetch).await
            }
            Some(errors::TOO_MANY_PREPARED) => self.run_unprepared(request, error).await,
            _ => Err(error),
        }
    }

    /// Lets a statement stay prepared even if it is large.
    pub(super) async fn make_room(&mut self, request: &Request<'_>) -> sqlx::Result<()> {
        if self.prepared.make_room(request.text.as_str(), request.values.len()) {
            self.close_statements().await?;
        }
        Ok(())
    }

    /// Runs SQL without preparing it.
    pub(super) async fn run_text(&mut self, text: SqlStr, fetch: bool) -> sqlx::Result<Outcome> {
        let results = self.inner.fetch_many(text);
        rows::receive(results, Protocol::Text, fetch, self.server.clock.as_ref()).await
    }

    async fn run_prepared(&mut self, request: &Request<'_>, keep: Keep) -> sqlx::Result<Outcome> {
        let arguments = bind(request.values).map_err(sqlx::Error::Encode)?;
        let query =
            sqlx::query_with(request.prepared_text(), arguments).persistent(keep != Keep::No);
        // `execute` would wrap this stream in two more.
        let results = self.inner.fetch_many(query);
        rows::receive(results, Protocol::Binary, request.fetch, self.server.clock.as_ref()).await
    }

    /// Runs a statement that the server refused to prepare. Returns that `refusal` if the statement
    /// can't be sent as text either.
    async fn run_unprepared(
        &mut self,
        request: &Request<'_>,
        refusal: sqlx::Error,
    ) -> sqlx::Result<Outcome> {
        warn_once(
            "the server has reached `max_prepared_stmt_count`, so statements run unprepared, which \
             is slower and can show their values in the server's logs; raise it to 100 for each \
             connection of all instances",
        );
        if request.has_raw_arguments {
            return Err(refusal);
        }
        let sql = literals::interpolate(request.text.as_str(), request.values)
            .filter(|sql| self.check_size(sql, &[]).is_ok())
            .ok_or(refusal)?;
        self.run_text(AssertSqlSafe(sql).into_sql_str(), request.fetch).await
    }

    async fn close_statements(&mut self) -> sqlx::Result<()> {
        Box::pin(self.inner.clear_cached_statements()).await
    }
}

/// Whether MySQL may take an argument for a `double`. In the place of a number, it does that with a
/// text that no `decimal` can hold.
fn may_be_double(value: &Value) -> bool {
    const DECIMAL_DIGITS: usize = 65;
    match value {
        Value::Double(number) => number.is_some(),
        Value::String(Some(text)) => {
            text.trim().parse::<f64>().is_ok()
                && (text.len() > DECIMAL_DIGITS || text.contains(['e', 'E']))
        }
        _ => false,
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
