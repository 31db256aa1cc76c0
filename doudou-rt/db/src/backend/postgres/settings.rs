//! Configures each new session of a pool, and warns about database settings that would change query
//! results.

use doudou_connect::postgres::{Options, zone_mismatch};
use doudou_model::postgres::names::string;
use sqlx::{AssertSqlSafe, Executor as _, PgConnection, Row as _};

/// Selects the schemas that are missing from the search path, but define `=` for a type with an
/// implicit cast, such as `citext`.
///
/// Without that operator, the server silently casts the values and compares them as the other type,
/// such as `text`.
const HIDDEN_OPERATORS: &str = "\
    SELECT string_agg(DISTINCT oprnamespace::regnamespace::text, ', ') \
    FROM pg_catalog.pg_operator o JOIN pg_catalog.pg_cast ON castsource = oprleft \
    WHERE oprname = '=' AND castcontext = 'i' AND o.oid >= 16384 \
    AND NOT pg_operator_is_visible(o.oid)";

/// Makes the server check each second whether the client is still connected, so that it aborts the
/// statement of a disconnected client. Applies only on Linux, and only if the check is off.
const WATCH_CLIENT: &str = "\
    SELECT set_config('client_connection_check_interval', '1s', false) \
    WHERE current_setting('client_connection_check_interval') = '0' AND version() LIKE '%linux%'";

async fn text(physical: &mut PgConnection, sql: &'static str) -> sqlx::Result<Option<String>> {
    physical.fetch_one(sql).await?.try_get(0)
}

/// Sets the session's time zone, if the URL has one. This is safe behind a pooler, which preserves
/// that setting for each client.
async fn set_zone(physical: &mut PgConnection, target: &Options) -> sqlx::Result<()> {
    let Some(zone) = &target.time_zone else { return Ok(()) };
    physical.execute(AssertSqlSafe(format!("SET TimeZone = {}", string(zone)))).await.map(drop)
}

/// Configures a new session. Behind a pooler, the search path can't be set for the session, so this
/// may return a `SET LOCAL` statement that each transaction must run.
pub(super) async fn apply(
    physical: &mut PgConnection,
    target: &Options,
    is_pooled: bool,
) -> sqlx::Result<Option<String>> {
    set_zone(physical, target).await?;
    if !is_pooled {
        physical.execute(WATCH_CLIENT).await?;
    }
    if target.schema.is_some()
        && let Some(hidden) = text(physical, HIDDEN_OPERATORS).await?
    {
        let visible =
            "SELECT string_agg(quote_ident(s), ', ') FROM unnest(current_schemas(false)) AS s";
        let visible = text(physical, visible).await?.unwrap_or_default();
        let setting = format!("search_path = {visible}, {hidden}");
        if is_pooled {
            return Ok(Some(format!("SET LOCAL {setting}")));
        }
        physical.execute(AssertSqlSafe(format!("SET {setting}"))).await?;
    }
    Ok(None)
}

/// Returns a direct session to its state after the login. The first call fills `known` with the SQL
/// that does so in one round trip.
pub(super) async fn reset(
    physical: &mut PgConnection,
    target: &Options,
    known: &mut Option<String>,
) -> sqlx::Result<()> {
    const KEEPALIVES: &str = "tcp_keepalives_idle,tcp_keepalives_interval,tcp_keepalives_count";
    if let Some(sql) = known.clone() {
        return physical.execute(AssertSqlSafe(sql)).await.map(drop);
    }
    let sql = reset_except(physical, KEEPALIVES).await?;
    physical.execute(AssertSqlSafe(sql)).await?;
    apply(physical, target, false).await?;
    let applied = format!("{KEEPALIVES},TimeZone,client_connection_check_interval,search_path");
    *known = Some(reset_except(physical, &applied).await?);
    Ok(())
}

/// Returns SQL that clears a session, and gives the listed settings their present values. Prepared
/// statements stay, which they wouldn't with `DISCARD ALL`.
async fn reset_except(physical: &mut PgConnection, names: &str) -> sqlx::Result<String> {
    let sql = format!(
        "SELECT string_agg(format('set_config(%L, %L, false)', name, current_setting(name)), ', ') \
         FROM unnest(string_to_array('{names}', ',')) AS name"
    );
    let kept: String = physical.fetch_one(AssertSqlSafe(sql)).await?.try_get(0)?;
    Ok(format!(
        "CLOSE ALL; RESET SESSION AUTHORIZATION; RESET ROLE; RESET ALL; UNLISTEN *; DISCARD TEMP; \
         SELECT pg_advisory_unlock_all(), {kept}"
    ))
}

/// Returns warnings about the database's time zone and search path. Fails if the URL has a time
/// zone that the server doesn't know.
pub(super) async fn check(
    physical: &mut PgConnection,
    target: &Options,
    checks_zone: bool,
) -> sqlx::Result<Vec<String>> {
    set_zone(physical, target).await?;
    let mut warnings = Vec::new();
    if checks_zone {
        warnings.extend(zone_mismatch(physical, target, None).await.map(|mismatch| mismatch.text));
    }
    if target.schema.is_none()
        && let Ok(Some(hidden)) = text(physical, HIDDEN_OPERATORS).await
    {
        warnings.push(format!(
            "the search path lacks {hidden}, so types from there, such as citext, compare as \
             plain text; add that to `search_path`"
        ));
    }
    Ok(warnings)
}
