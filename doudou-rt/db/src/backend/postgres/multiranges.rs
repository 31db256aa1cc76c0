//! Rewrites a statement to send and receive multirange values as text, for connections without the
//! pipeline.
//!
//! sqlx fails to prepare a statement with a multirange parameter or column, because its type lookup
//! doesn't know them. So this module finds the types with simple queries, for which sqlx does no
//! lookup.

use sqlx::postgres::PgColumn;
use sqlx::{AssertSqlSafe, Column as _, Executor as _, PgConnection, Row as _};

use super::casts;
use super::raw_sql::{NUMBERED, replace_marks};
use super::types::type_of;
use super::wire::Wire;
use crate::sql::tokens;

/// Selects the type of each parameter of the prepared statement `doudou_types`. For a type that may
/// contain a multirange, it also selects the type to send instead: `text` or `text[]`.
const PARAMETERS: &str = "\
    SELECT p.type::text, CASE WHEN t.typcategory IN ('C', 'R') THEN 'text' \
        WHEN e.typcategory IN ('C', 'R') THEN 'text[]' END \
    FROM pg_prepared_statements, unnest(parameter_types) WITH ORDINALITY AS p (type, at) \
    JOIN pg_type t ON t.oid = p.type LEFT JOIN pg_type e ON e.oid = t.typelem \
    WHERE name = 'doudou_types' ORDER BY at";

/// A row of [`PARAMETERS`].
struct Parameter<'a> {
    ty: &'a str,
    sent_as: Option<&'a str>,
}

/// Returns whether sqlx failed while looking up a type, as it does for a multirange. The connection
/// is still usable after this error.
pub(super) fn is_cause(error: &sqlx::Error) -> bool {
    matches!(error, sqlx::Error::ColumnDecode { index, .. } if index.contains("typtype"))
}

/// Rewrites `sql` to take its multirange arguments as text. If it only reads, its multirange
/// columns are returned as text too.
///
/// The server must already have parsed `sql`. That proves that it is a single statement, which is
/// safe to embed in a simple query.
pub(super) async fn through_text(physical: &mut PgConnection, sql: &str) -> sqlx::Result<String> {
    let describe =
        format!("PREPARE doudou_types AS {sql}\n; {PARAMETERS}; DEALLOCATE doudou_types");
    let rows = physical.fetch_all(AssertSqlSafe(describe)).await?;
    let mut parameters = Vec::new();
    for row in &rows {
        parameters.push(Parameter { ty: row.try_get(0)?, sent_as: row.try_get(1)? });
    }

    let cast = replace_marks(sql, NUMBERED, |mark, at| match parameters[at].sent_as {
        Some(text) => format!("({mark}::{text}::{})", parameters[at].ty),
        None => mark.to_owned(),
    });
    if tokens::writes(&tokens::split(sql, NUMBERED)) {
        return Ok(cast);
    }

    // `LEFT JOIN … ON false` returns one row with the query's column types, without running the
    // query.
    let query = replace_marks(sql, NUMBERED, |_, at| format!("(NULL::{})", parameters[at].ty));
    let empty = format!("SELECT r.* FROM (SELECT) AS one LEFT JOIN ({query}\n) AS r ON false");
    let row = physical.fetch_one(AssertSqlSafe(empty)).await?;
    let mut columns = Vec::new();
    for column in row.columns() {
        columns.push((column.name(), column_cast(physical, column).await?));
    }
    Ok(casts::select(&cast, &columns).unwrap_or(cast))
}

async fn column_cast(physical: &mut PgConnection, column: &PgColumn) -> sqlx::Result<&'static str> {
    let ty = column.type_info();
    let Some(oid) = ty.oid() else { return Ok("") };
    if Wire::of(&type_of(ty)).is_some() {
        return Ok("");
    }
    let sql = format!("SELECT typcategory = 'A' FROM pg_type WHERE oid = {}", oid.0);
    let is_array = physical.fetch_one(AssertSqlSafe(sql)).await?.try_get(0)?;
    Ok(if is_array { "::text[]" } else { "::text" })
}
