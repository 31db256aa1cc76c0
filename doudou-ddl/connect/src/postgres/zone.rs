//! Reads and writes `TimeZone`, and finds signs of an undeclared zone.

use jiff::tz::TimeZone;
use sqlx::{AssertSqlSafe, Executor as _, PgConnection, Row as _};

use super::Options;
use crate::Error;
use crate::zone::{STAMPS, Zone, column_ahead, offset_text};

/// A query for the time zone that other clients get by default.
///
/// It returns the setting of the role or the database, if there is one. sqlx's own zone hides the
/// server's default, so `log_timezone` is the fallback. That is only a guess, so it is used only
/// if a `date` or `timestamp` column has a default, which may be `now()` and depend on the zone.
const USUAL_ZONE: &str = "\
    SELECT coalesce((\
        SELECT split_part(setting, '=', 2) \
        FROM pg_catalog.pg_db_role_setting, unnest(setconfig) AS setting \
        WHERE setting ILIKE 'TimeZone=%' AND setrole IN (0, quote_ident(session_user)::regrole) \
        AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database())) \
        ORDER BY setrole DESC, setdatabase DESC LIMIT 1\
    ), (\
        SELECT current_setting('log_timezone') FROM pg_catalog.pg_attrdef \
        JOIN pg_catalog.pg_attribute ON attrelid = adrelid AND attnum = adnum \
        WHERE atttypid IN ('date'::regtype, 'timestamp'::regtype) LIMIT 1))";

impl Options {
    /// Returns the rules of `TimeZone`, if they are known. As in POSIX, the server takes `UTC+8` and
    /// `+08:00` for zones west of Greenwich, but the plain number `8` for one in the east.
    pub fn zone(&self) -> Option<Zone> {
        let text = self.time_zone.as_deref()?;
        let posix = match text.parse::<f64>() {
            Ok(hours) => format!("UTC{}", offset_text((hours * -3600.0) as i32)),
            Err(_) if text.starts_with(['+', '-']) => format!("UTC{text}"),
            Err(_) => text.to_owned(),
        };
        TimeZone::get(text).or_else(|_| TimeZone::posix(&posix)).ok().map(Zone)
    }

    /// Sets `TimeZone`.
    pub(crate) fn set_zone(&mut self, zone: &Zone) -> Result<(), Error> {
        self.time_zone = Some(match (zone.0.iana_name(), zone.lasting_offset()) {
            (Some(name), _) => name.to_owned(),
            (None, Some(offset)) => (f64::from(offset.seconds()) / 3600.0).to_string(),
            (None, None) => {
                let cure = "PostgreSQL needs the name of the local zone, such as Europe/Berlin";
                return Err(Error::Options(cure.into()));
            }
        });
        Ok(())
    }
}

/// Returns a warning if no zone is declared, but the server or the newest rows suggest another one
/// than UTC. A failed query is no sign.
pub async fn doubt(connection: &mut PgConnection, options: &Options) -> Option<String> {
    if let Some(name) = &options.time_zone {
        return options.zone().is_none().then(|| {
            format!(
                "the rules of `TimeZone={name}` are unknown, so a `DateTime` in a `timestamp` column \
                 is in UTC; write a name such as Europe/Berlin"
            )
        });
    }
    let usual = text(connection, USUAL_ZONE.to_owned()).await;
    let is_utc = |zone: &String| ["UTC", "GMT"].iter().any(|it| zone.to_uppercase().ends_with(it));
    let (sign, zone) = match usual.filter(|zone| !is_utc(zone)) {
        Some(zone) => (format!("the database's time zone is {zone}"), zone),
        None => (rows_ahead(connection).await?, "ZONE".to_owned()),
    };
    Some(format!(
        "{sign}, but no time zone is declared, so `timestamp` columns are read and written in UTC; \
         add `TimeZone={zone}` or `TimeZone=UTC` to the URL, or set DB_TIME_ZONE"
    ))
}

async fn text(connection: &mut PgConnection, sql: String) -> Option<String> {
    connection.fetch_all(AssertSqlSafe(sql)).await.ok()?.first()?.try_get(0).ok()?
}

/// Reads the last row of each of up to 32 tables.
async fn rows_ahead(connection: &mut PgConnection) -> Option<String> {
    let newest = format!(
        "SELECT string_agg(format('(SELECT %L, (extract(epoch FROM %I - timezone(''UTC'', now())) / 60)::int8 \
         FROM %s ORDER BY %I DESC LIMIT 1)', concat(source, '.', stamp), stamp, source, id), ' UNION ALL ') \
         FROM (SELECT conrelid::regclass AS source, k.attname AS id, min(a.attname::text) AS stamp \
         FROM pg_catalog.pg_constraint \
         JOIN pg_catalog.pg_attribute k ON k.attrelid = conrelid AND ARRAY[k.attnum] = conkey \
         JOIN pg_catalog.pg_attribute a ON a.attrelid = conrelid \
         WHERE contype = 'p' AND k.atttypid IN ('int4'::regtype, 'int8'::regtype) \
         AND a.atttypid = 'timestamp'::regtype AND a.attname::text ~* '{STAMPS}' \
         AND pg_table_is_visible(conrelid) AND has_table_privilege(conrelid, 'SELECT') \
         GROUP BY 1, 2 LIMIT 32) AS tables"
    );
    // A table that is being changed must not delay the start.
    let sql = format!("SET LOCAL lock_timeout = 200; {}", text(connection, newest).await?);
    let rows = connection.fetch_all(AssertSqlSafe(sql)).await.ok()?;
    column_ahead(rows.iter().filter_map(|row| Some((row.try_get(0).ok()?, row.try_get(1).ok()?))))
}
