//! Prepares a statement, encodes its arguments for the parameter types that the server reports, and
//! runs it.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use doudou_model::declared::TableName;
use doudou_model::postgres::names::{identifier, qualified, string};
use sqlx::{AssertSqlSafe, SqlSafeStr as _, SqlStr};

use super::exchange::{Results, Work};
use super::fields::malformed;
use super::physical::PostgresPhysical;
use super::raw_sql::NUMBERED;
use super::request::Request;
use super::statements::{Described, Preparation};
use super::types::{Column, Type, Types};
use super::wire::Wire;
use super::{arguments, casts, errors, wire};
use crate::driver::Outcome;
use crate::sql::Effect;
use crate::sql::tokens::{Kind, with_comments};

/// The total size in bytes of SQL text above which the caches `retyped` and `multiranges` are
/// cleared.
const MAX_BYTES: usize = 256 << 10;

/// A connection's caches of information about types, statements and tables.
#[derive(Default)]
pub(super) struct Memory {
    pub(super) types: Types,
    /// Whether the next statement bypasses the named prepared statements and is parsed again,
    /// because a pooler may have cached an outdated version.
    distrusts_pooler: bool,
    /// Cached results of [`PostgresPhysical::retyped`]: each statement with the argument casts that the
    /// server accepted.
    pub(super) retyped: HashMap<String, SqlStr>,
    /// Cached results of [`PostgresPhysical::diverts_inserts`], by table name.
    diverting: HashMap<String, bool>,
    /// The statements that are known to use multirange types, which sqlx can't prepare. They aren't
    /// tried again, because each failed attempt leaks a prepared statement on the server.
    pub(super) multiranges: HashSet<String>,
    bytes: usize,
}

impl Memory {
    pub(super) fn make_room(&mut self, sql: &str) {
        if self.bytes > MAX_BYTES {
            self.retyped.clear();
            self.multiranges.clear();
            self.bytes = 0;
        }
        self.bytes += sql.len();
    }
}

impl PostgresPhysical {
    /// Clears the connection's caches and closes all its prepared statements, because their tables
    /// may have changed.
    pub(super) fn forget(&mut self) {
        self.memory = Memory { distrusts_pooler: self.is_pooled, ..Memory::default() };
        self.statements.forget();
    }

    pub(super) async fn execute(&mut self, request: &Request) -> sqlx::Result<Outcome> {
        if request.is_simple {
            let results = self.exchange(Work::Simple(request.text.as_str())).await?;
            return Ok(results.last()?.into_outcome(Arc::default(), None));
        }

        let (statement, arguments) = self.fit(request).await?;
        #[cfg(feature = "pipeline")]
        if statement.driver.is_none() {
            let (results, columns) = self.run_fitted(request, &statement, &[arguments]).await?;
            return Ok(results.last()?.into_outcome(columns, self.server.zone.clone()));
        }

        let prepared = statement.driver.as_ref().expect("without a pipeline, sqlx prepares");
        let plans_anew = needs_own_plan(request, &statement);
        let (results, columns) =
            self.run_plainly(&statement, prepared, &arguments, request.fetch, plans_anew).await?;
        Ok(results.last()?.into_outcome(columns, self.server.zone.clone()))
    }

    /// Runs several requests with the same SQL text in one round trip. Runs none and returns an
    /// empty list if their arguments need different casts, and thus different prepared statements.
    #[cfg(feature = "pipeline")]
    pub(super) async fn execute_all(&mut self, requests: &[Request]) -> sqlx::Result<Vec<Outcome>> {
        let mut common = None;
        let mut lists = Vec::with_capacity(requests.len());
        for request in requests {
            let (statement, arguments) = self.fit(request).await?;
            if !Arc::ptr_eq(common.get_or_insert_with(|| Arc::clone(&statement)), &statement) {
                return Ok(Vec::new());
            }
            lists.push(arguments);
        }
        let Some(statement) = common else { return Ok(Vec::new()) };
        let (results, columns) = self.run_fitted(&requests[0], &statement, &lists).await?;
        let zone = &self.server.zone;
        Ok(results
            .0
            .into_iter()
            .map(|rows| rows.into_outcome(Arc::clone(&columns), zone.clone()))
            .collect())
    }

    /// Discards the cached descriptions that a request must not use.
    fn forget_outdated(&mut self, request: &Request) {
        let epoch = self.server.epoch.load(Ordering::Relaxed);
        if self.epoch != epoch && !self.statements.is_empty() {
            self.statements.forget();
        }
        self.epoch = epoch;

        // Never reuse the description of `FETCH` or `EXECUTE`: the same text can return different
        // columns. A retry couldn't repair that, because a rollback doesn't move a cursor back.
        if request.shape.is_none() && request.starts_with(["FETCH", "EXECUTE"]) {
            self.statements.forget_one(&request.text);
        }
    }

    /// Describes the request's statement, adding casts where the arguments or columns need them.
    /// Returns that statement, and the arguments encoded for it.
    async fn fit(&mut self, request: &Request) -> sqlx::Result<(Arc<Described>, Vec<u8>)> {
        let Request { text, values, fetch, .. } = request;
        self.forget_outdated(request);

        let mut may_be_stale = !self.statements.is_empty();
        let (mut statement, values, mut bound) = loop {
            let mut statement = self.describe(text, values.len()).await?;
            let casts = arguments::mistyped(values, &statement.parameters);
            if !casts.is_empty() {
                let text = Box::pin(self.retyped(statement.text.as_str(), &casts)).await?;
                statement = self.describe(&text, values.len()).await?;
            }

            let types = &statement.parameters;
            let values = arguments::spell_flags(values, types);
            let bound = wire::bind(&values, types);
            let is_outgrown = bound
                .as_ref()
                .is_err_and(|misfits| misfits.iter().any(|at| is_narrow(&types[*at])));
            let must_describe_again = is_outgrown && may_be_stale;
            if !must_describe_again {
                break (statement, values, bound);
            }
            may_be_stale = false;
            self.forget();
        };

        let misfits: &[usize] = match &bound {
            Ok(_) => &[],
            Err(misfits) => misfits,
        };
        let columns = if *fetch { &*statement.columns } else { &[] };
        if let Some(text) =
            casts::through_text(statement.text.as_str(), &statement.parameters, misfits, columns)
        {
            statement = self.describe(&AssertSqlSafe(text).into_sql_str(), values.len()).await?;
            bound = wire::bind(&values, &statement.parameters);
        }
        let arguments = bound.map_err(|misfits| {
            sqlx::Error::InvalidArgument(format!(
                "the argument {} does not fit its type; an array needs a `Vec` with rows of one length",
                misfits[0] + 1
            ))
        })?;
        Ok((statement, arguments))
    }

    /// Runs a described statement once for each list of encoded arguments, in one round trip.
    /// Returns the result of each run, and the result columns.
    #[cfg(feature = "pipeline")]
    async fn run_fitted(
        &mut self,
        request: &Request,
        statement: &Described,
        lists: &[Vec<u8>],
    ) -> sqlx::Result<(Results, Arc<[Column]>)> {
        let distrusts_pooler = std::mem::take(&mut self.memory.distrusts_pooler);
        let is_kept =
            !distrusts_pooler && self.statements.are_kept && !needs_own_plan(request, statement);
        let can_undo =
            request.effect == Effect::None || self.is_wrapping || self.is_in_transaction();
        let preparation = match (is_kept, can_undo) {
            (true, _) => Preparation::Kept,
            (false, true) => Preparation::Inferred,
            (false, false) => Preparation::Typed,
        };
        let work = Work::Run { statement, preparation, lists, fetch: request.fetch };
        let results = self.exchange(work).await;

        // Compare the types that the server has just reported, if any, with the cached ones.
        let mut columns = Arc::clone(&statement.columns);
        match self.trip.description.take() {
            Some(actual) if actual == statement.description => {
                statement.is_prepared.fetch_or(is_kept, Ordering::Relaxed);
            }
            // The server reported other parameter or column types than the cached ones, but the run
            // failed, so the report may be incomplete: the server omits the columns of a prepared
            // statement if they have changed. Return the run's own error below, not `CHANGED`.
            Some(_) if results.is_err() && (is_kept || self.tenure.is_spoiled) => {}
            Some(_) if can_undo => {
                return Err(sqlx::Error::InvalidArgument(errors::CHANGED.into()));
            }
            Some(actual) => {
                columns = self.memory.types.columns(&actual).collect();
                self.forget();
            }
            None => {}
        }

        let results = results?;
        if results.0.len() == lists.len() {
            Ok((results, columns))
        } else {
            Err(malformed().into())
        }
    }

    /// Returns whether a table has child tables and a `BEFORE INSERT` row trigger, as in
    /// trigger-based partitioning. An insert into such a table can report zero rows without any
    /// conflict.
    pub(super) async fn diverts_inserts(&mut self, table: &TableName) -> sqlx::Result<bool> {
        let name = qualified(table);
        if let Some(known) = self.memory.diverting.get(&name) {
            return Ok(*known);
        }
        let sql = format!(
            "SELECT FROM pg_class c JOIN pg_trigger ON tgrelid = c.oid \
             WHERE c.oid = {}::regclass AND relkind = 'r' AND relhassubclass AND tgtype & 7 = 7",
            string(&name)
        );
        let diverts = self.exchange(Work::Query(&sql)).await?.last()?.count > 0;
        self.memory.diverting.insert(name, diverts);
        Ok(diverts)
    }
}

/// Returns whether a type has a limited range, like `int4`.
///
/// If an argument doesn't fit such a parameter, the column may have been widened since the
/// statement was prepared, because the server keeps the old parameter types.
fn is_narrow(ty: &Type) -> bool {
    match Wire::of(ty) {
        Some(Wire::Array(element)) => is_narrow(element),
        wire => matches!(
            wire,
            Some(Wire::Int2 | Wire::Int4 | Wire::Int8 | Wire::Float4 | Wire::Date | Wire::Uuid)
        ),
    }
}

/// Returns whether a statement compares an argument with a column that occurs in the predicate of a
/// partial index.
///
/// Such a statement is planned for each run. A cached prepared statement may get a generic plan
/// from its sixth run on, and that plan can't use the partial index.
fn needs_own_plan(request: &Request, statement: &Described) -> bool {
    let Some(shape) = request.shape else { return false };
    let conditions = shape.indexes().filter_map(|index| index.condition.as_deref());
    let tokens = conditions.flat_map(|sql| with_comments(sql, NUMBERED));
    let mut columns =
        tokens.filter_map(|token| shape.position(token.text.trim_matches(['"', '`'])));
    columns.any(|at| compares_with_argument(statement.text.as_str(), &shape.columns()[at].name))
}

/// Whether a placeholder follows a column after `WHERE`, with only operators, keywords and
/// parentheses between them.
fn compares_with_argument(sql: &str, column: &str) -> bool {
    let name = identifier(column);
    let mut follows_column = false;
    for token in with_comments(sql, NUMBERED).skip_while(|token| !token.is("WHERE")) {
        if follows_column && token.kind == Kind::Mark {
            return true;
        }
        let is_operator = token.kind == Kind::Word || token.is("= <> < <= > >= ( )");
        follows_column = token.text == name || follows_column && is_operator;
    }
    false
}
