//! Compares the time zone with that of other sessions, and with the newest rows.

use doudou_model::declared::TableName;
use doudou_model::postgres::names::{qualified, string};
use sqlx::{AssertSqlSafe, Executor as _, PgConnection, Row as _};

use super::Options;
use super::zone::rules;
use crate::mismatch::{MAX_UNNAMED_TABLES, Mismatch, NEWEST_ROWS, STAMPS};
use crate::{Zone, ZoneMismatch};

/// A query for the time zone of the role or the database, which other clients get by default.
const SET_ZONE: &str = "\
    SELECT split_part(setting, '=', 2) \
    FROM pg_catalog.pg_db_role_setting, unnest(setconfig) AS setting \
    WHERE setting ILIKE 'TimeZone=%' AND setrole IN (0, quote_ident(session_user)::regrole) \
    AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database())) \
    ORDER BY setrole DESC, setdatabase DESC LIMIT 1";

/// A query for the zone of the log. sqlx's own zone hides the server's default, and `initdb` gives
/// both the same. That is only a guess, so it is used only if a `date` or `timestamp` column has a
/// default, which may be `now()` and depend on the zone.
const LOG_ZONE: &str = "\
    SELECT current_setting('log_timezone') FROM pg_catalog.pg_attrdef \
    JOIN pg_catalog.pg_attribute ON attrelid = adrelid AND attnum = adnum \
    WHERE atttypid IN ('date'::regtype, 'timestamp'::regtype) LIMIT 1";

const GUESSED: &str = " if they follow the server's log (`SHOW TimeZone` in psql tells)";

/// A query for the columns of times without a zone. Those with a default come first.
const TIME_COLUMNS: &str = "\
    SELECT concat(relname, '.', attname) FROM pg_catalog.pg_attribute \
    JOIN pg_catalog.pg_class ON pg_class.oid = attrelid \
    WHERE (atttypid = 'timestamp'::regtype OR atttypid = 'date'::regtype AND atthasdef) \
    AND relkind IN ('r', 'p') AND NOT relispartition AND pg_table_is_visible(attrelid) \
    ORDER BY NOT atthasdef, relname, attnum";

/// Returns a warning if the sessions of other programs or the newest rows contradict the zone,
/// unless the zone is confirmed. A failed query doesn't count as a contradiction.
///
/// The rows are those of `tables`, or of some tables of the database if that is `None`.
pub async fn zone_mismatch(
    connection: &mut PgConnection,
    options: &Options,
    tables: Option<&[TableName]>,
) -> Option<ZoneMismatch> {
    let zone = &match &options.time_zone {
        None => Zone::UTC,
        Some(name) if let Some(zone) = rules(name) => zone,
        Some(name) => {
            let text = format!(
                "the rules of `TimeZone={name}` are unknown, so a `DateTime` in a `timestamp` column \
                 is in UTC; write a name such as Europe/Berlin"
            );
            return Some(ZoneMismatch { text, needs_declaration: false });
        }
    };
    if options.declaration.confirms(zone) {
        return None;
    }

    let mut mismatch = Mismatch::new(zone, &options.declaration);
    let (usual, caveat) = match query_text(connection, SET_ZONE.to_owned()).await {
        Some(configured) => (Some(configured), ""),
        None => (query_text(connection, LOG_ZONE.to_owned()).await, GUESSED),
    };
    // A zone whose rules are unknown counts as another one.
    if let Some(usual) = usual
        && rules(&usual).is_none_or(|usual_zone| !usual_zone.agrees_with(zone))
    {
        let follow = format!(
            "If other programs store that time, write `TimeZone={usual}` in the URL{}.",
            mismatch.unsetting()
        );
        let own = options.time_zone.as_deref().unwrap_or("UTC");
        let keep = format!("If they store {own}, give the database that `TimeZone`.");
        mismatch.add(format!("other sessions get the time zone {usual}{caveat}"), [follow, keep]);
    }

    mismatch.add_rows(&newest_times(connection, tables).await.unwrap_or_default());
    if mismatch.is_empty() {
        return None;
    }

    let rows = connection.fetch_all(TIME_COLUMNS).await.unwrap_or_default();
    let columns: Vec<String> = rows.iter().filter_map(|row| row.try_get(0).ok()).collect();
    // Most databases have only `timestamptz`, which is the same in every zone.
    if options.time_zone.is_some() && columns.is_empty() {
        return None;
    }
    Some(mismatch.report(&columns, options.time_zone.is_some()))
}

/// Returns the first value of a query, or `None` if it fails, has no row, or gives `NULL`.
async fn query_text(connection: &mut PgConnection, sql: String) -> Option<String> {
    connection.fetch_all(AssertSqlSafe(sql)).await.ok()?.first()?.try_get(0).ok()?
}

/// Reads the last rows of tables. Returns for each row the name of its column that records a write,
/// and that column's time in minutes from now in UTC.
async fn newest_times(
    connection: &mut PgConnection,
    named: Option<&[TableName]>,
) -> Option<Vec<(String, i64)>> {
    let (is_named, limit) = match named {
        Some([]) => return None,
        Some(tables) => {
            let oid = |table| format!("to_regclass({})", string(&qualified(table)));
            let oids: Vec<_> = tables.iter().map(oid).collect();
            (format!("conrelid IN ({})", oids.join(", ")), tables.len())
        }
        None => ("pg_table_is_visible(conrelid)".to_owned(), MAX_UNNAMED_TABLES),
    };
    // The server writes the query itself: one `SELECT` for each table that has such a column, and
    // one column as its primary key, by which the last rows are cheap to find.
    let generator = format!(
        "SELECT string_agg(format('(SELECT %L, (extract(epoch FROM %I - timezone(''UTC'', now())) / 60)::int8 \
         FROM %s ORDER BY %I DESC LIMIT {NEWEST_ROWS})', concat(source, '.', stamp), stamp, source, id), ' UNION ALL ') \
         FROM (SELECT conrelid::regclass AS source, k.attname AS id, min(a.attname::text) AS stamp \
         FROM pg_catalog.pg_constraint \
         JOIN pg_catalog.pg_attribute k ON k.attrelid = conrelid AND ARRAY[k.attnum] = conkey \
         JOIN pg_catalog.pg_attribute a ON a.attrelid = conrelid \
         WHERE contype = 'p' AND a.atttypid = 'timestamp'::regtype AND a.attname::text ~* '{STAMPS}' \
         AND {is_named} AND has_table_privilege(conrelid, 'SELECT') \
         GROUP BY 1, 2 LIMIT {limit}) AS tables"
    );
    let query = query_text(connection, generator).await?;

    // A table that is being changed must not delay the start.
    let sql = format!("SET LOCAL lock_timeout = 200; {query}");
    let rows = connection.fetch_all(AssertSqlSafe(sql)).await.ok()?;

    let mut times = Vec::new();
    for row in &rows {
        if let Ok(column) = row.try_get::<String, _>(0)
            && let Ok(minutes) = row.try_get::<i64, _>(1)
        {
            times.push((column, minutes));
        }
    }
    Some(times)
}
