//! Compares the time zone with the clock of other sessions, and with the newest rows.
//!
//! Two programs agree on a `datetime` if they store the same zone. On a `timestamp` they agree only
//! if their sessions have the same zone too, because the server converts it by that.

use doudou_model::declared::TableName;
use doudou_model::mysql::sql::{identifier, string};

use super::ConnectOptions;
use super::batch::{Batcher, Row};
use super::zone::{Clock, offsets};
use crate::mismatch::{MAX_UNNAMED_TABLES, Mismatch, NEWEST_ROWS, STAMPS};
use crate::zone::{UNKNOWN_NAME, coming_year, offset_text, offsets_text};
use crate::{Zone, ZoneMismatch};

/// The side effect of another zone for the sessions.
const MOVES: &str = "which moves the times that they have written into `timestamp` columns";

/// Returns a warning if the sessions of other programs or the newest rows contradict the zone,
/// unless the zone is confirmed. A failed query doesn't count as a contradiction.
///
/// `usual_zone` is the `time_zone` that the session had after its login. The rows are those of
/// `tables`, or of some tables of the database if that is `None`.
pub async fn zone_mismatch(
    batcher: &mut Batcher,
    clock: Option<&Clock>,
    usual_zone: &str,
    options: &ConnectOptions,
    tables: Option<&[TableName]>,
) -> Option<ZoneMismatch> {
    let zone = &options.time_zone().cloned().unwrap_or(Zone::UTC);
    if options.declaration.confirms(zone) {
        return None;
    }

    // A mistake in the URL is reported in place of the comparison with other sessions.
    let mut mismatch = Mismatch::new(zone, &options.declaration);
    let has_wrong_clock = clock.is_some_and(|clock| clock.is_wrong);
    if options.declaration.lacks_loc && !zone.is_utc() {
        mismatch.add(
            "Go's driver writes UTC with `time_zone` and without `loc`".to_owned(),
            [format!("To agree with it, add `loc=UTC` to the URL{}.", mismatch.unsetting())],
        );
    } else if has_wrong_clock && let Some(session_zone) = &options.session_zone {
        let name = url_value(zone);
        mismatch.add(
            format!("`time_zone` in the URL makes the server fill in the time of {session_zone}"),
            [format!("Give the sessions of all programs `time_zone=%27{name}%27`, {MOVES}.")],
        );
    } else if let Some(others) =
        OtherSessions::contradicting(batcher, clock, usual_zone, zone).await
    {
        others.report(&mut mismatch, clock, options, zone);
    }

    mismatch.add_rows(&newest_times(batcher, tables).await.unwrap_or_default());
    if mismatch.is_empty() {
        return None;
    }
    Some(mismatch.report(&time_columns(batcher).await, options.time_zone().is_some()))
}

/// Returns a zone as the percent-encoded value of `time_zone` in a URL.
fn url_value(zone: &Zone) -> String {
    let name = match zone.lasting_offset() {
        // An offset needs no time zone tables.
        Some(offset) => offset_text(offset.seconds()),
        None => zone.setting(),
    };
    name.replace('+', "%2B").replace('/', "%2F")
}

/// The zone of the sessions that choose none.
struct OtherSessions {
    /// The zone as a user would write it in a setting.
    name: String,
    /// Its offsets in the coming year, as a text.
    offsets: String,
    /// Whether the declared zone has the same offsets.
    has_declared_offsets: bool,
    /// Whether it is the server's global zone, which `loc` and `DB_TIME_ZONE` give a session.
    /// `init_connect` or a proxy may override that.
    is_global: bool,
}

impl OtherSessions {
    /// Reads the zone that `usual_zone` names. Returns `None` if both it and the clock of this
    /// session agree with `zone`, or if it can't be read.
    async fn contradicting(
        batcher: &mut Batcher,
        clock: Option<&Clock>,
        usual_zone: &str,
        zone: &Zone,
    ) -> Option<Self> {
        if usual_zone.is_empty() {
            return None;
        }
        let usual = offsets(batcher, &string(usual_zone)).await.ok()?;
        let has_declared_offsets =
            coming_year().map(|time| zone.offset_at(time)).eq(usual.iter().copied());
        let has_wrong_clock = clock.is_some_and(|clock| clock.is_wrong);
        if has_declared_offsets && !has_wrong_clock {
            return None;
        }

        let shown = offsets_text(usual.iter().copied());
        // The server has only an ambiguous abbreviation for the zone of its machine.
        let name = match usual_zone {
            "SYSTEM" if usual.iter().all(|offset| *offset == usual[0]) => shown.clone(),
            "SYSTEM" => UNKNOWN_NAME.to_owned(),
            name => name.to_owned(),
        };
        let is_global = offsets(batcher, "@@global.time_zone").await.ok()? == usual;
        Some(Self { name, offsets: shown, has_declared_offsets, is_global })
    }

    /// Adds the contradiction to `mismatch`, with a cure for each zone that other programs may store.
    fn report(
        &self,
        mismatch: &mut Mismatch<'_>,
        clock: Option<&Clock>,
        options: &ConnectOptions,
        zone: &Zone,
    ) {
        let Self { name, offsets: shown, .. } = self;
        if self.has_declared_offsets {
            // Only the clock of this session is wrong, because it follows the global zone.
            let sign =
                format!("the server's global `time_zone` isn't the {shown} of other sessions");
            mismatch.add(sign, [format!("Add `time_zone={name}` to the URL.")]);
            return;
        }

        let zone = zone.setting();
        let sign = format!("the server's clock is at {shown}");
        if !self.is_global {
            let cure = format!(
                "Declare the zone as `loc=ZONE&time_zone={name}` in the URL, with the zone that other \
                 programs store, such as {name} or {zone}{}.",
                mismatch.unsetting()
            );
            mismatch.add(sign, [cure]);
            return;
        }

        let follow_server = format!(
            "If other programs store another zone, declare it (DB_TIME_ZONE={name} for the \
             server's){}.",
            mismatch.removal()
        );
        let is_in_servers_zone = options.session_zone.is_none() && clock.is_some();
        let keep_zone = if is_in_servers_zone {
            format!("If they store {zone}, give the server that zone, {MOVES}.")
        } else {
            format!(
                "If they store {zone} but leave their sessions in the server's zone, as the drivers \
                 of Go and Java do, declare the zone as `loc={zone}` in the URL, without `time_zone`."
            )
        };
        mismatch.add(sign, [follow_server, keep_zone]);
    }
}

/// Lists the columns of times. Those that the server fills come first.
async fn time_columns(batcher: &mut Batcher) -> Vec<String> {
    let query = "SELECT table_name, column_name FROM information_schema.columns \
                 WHERE table_schema = DATABASE() AND data_type IN ('datetime', 'timestamp') \
                 ORDER BY COALESCE(LOWER(CONVERT(column_default USING utf8mb4)), '') \
                 NOT LIKE 'current%', table_name, ordinal_position";
    let sets = batcher.query(query.to_owned()).await.sets;
    sets.iter().flatten().map(|row| format!("{}.{}", row.text(0), row.text(1))).collect()
}

/// Reads the last rows of tables. Returns for each row the name of its column that records a write,
/// and that column's time in minutes from now in UTC.
async fn newest_times(
    batcher: &mut Batcher,
    named: Option<&[TableName]>,
) -> Option<Vec<(String, i64)>> {
    // Only tables with one column as their primary key count, whose last rows are cheap to find.
    let (selection, key_types, limit) = match named {
        Some([]) => return None,
        Some(tables) => {
            let names: Vec<_> =
                tables.iter().map(|table| string(&table.name.to_lowercase())).collect();
            // A key on the prefix of a text can't sort the rows.
            let selection = format!(
                "LOWER(table_name) IN ({}) AND table_name NOT IN (SELECT table_name \
                 FROM information_schema.statistics WHERE table_schema = DATABASE() \
                 AND non_unique = 0 AND sub_part IS NOT NULL)",
                names.join(", ")
            );
            (selection, "int|char|binary|uuid", tables.len())
        }
        None => ("TRUE".to_owned(), "int", MAX_UNNAMED_TABLES),
    };
    let tables_query = format!(
        "SELECT table_name, MIN(IF(column_key = 'PRI' AND data_type REGEXP '({key_types})$', \
         column_name, NULL)) AS id, \
         MIN(IF(data_type IN ('datetime', 'timestamp') AND LOWER(column_name) REGEXP '{STAMPS}', \
         column_name, NULL)) AS stamp FROM information_schema.columns WHERE table_schema = DATABASE() \
         AND {selection} AND privileges LIKE '%select%' GROUP BY table_name \
         HAVING SUM(column_key = 'PRI') = 1 AND id IS NOT NULL AND stamp IS NOT NULL LIMIT {limit}"
    );
    let rows = batcher.query(tables_query).await.sets.pop()?;
    let tables: Vec<_> = rows.iter().map(StampedTable::from_row).collect();
    if tables.is_empty() {
        return None;
    }
    let selects: Vec<_> =
        tables.iter().enumerate().map(|(index, table)| table.select_newest(index)).collect();
    let query = selects.join(" UNION ALL ");

    // A table that is being changed must not delay the start. The usual wait is restored in a
    // packet of its own, because a failed query discards the rest of its packet.
    let mut sets = batcher.query("SELECT @@lock_wait_timeout".to_owned()).await.sets;
    let usual_wait = sets.pop()?.pop()?.number(0)?;
    let answer = batcher.query(format!("SET lock_wait_timeout = 1; {query}")).await;
    batcher.query(format!("SET lock_wait_timeout = {usual_wait}")).await;

    let mut times = Vec::new();
    for row in answer.sets.iter().flatten() {
        if let Some(index) = row.number(0)
            && let Some(table) = tables.get(index as usize)
            && let Ok(minutes) = row.text(1).parse::<i64>()
        {
            times.push((format!("{}.{}", table.name, table.stamp), minutes));
        }
    }
    Some(times)
}

/// A table with a column that records the time of a write.
struct StampedTable {
    name: String,
    /// The column of the primary key.
    id: String,
    /// The column with the time.
    stamp: String,
}

impl StampedTable {
    fn from_row(row: &Row) -> Self {
        Self { name: row.text(0), id: row.text(1), stamp: row.text(2) }
    }

    /// Returns a query for `index`, which identifies the table, and for the times of the last rows.
    fn select_newest(&self, index: usize) -> String {
        let table = identifier(&self.name);
        let id = identifier(&self.id);
        let stamp = identifier(&self.stamp);
        format!(
            "(SELECT {index}, TIMESTAMPDIFF(MINUTE, UTC_TIMESTAMP(), {stamp}) FROM {table} ORDER BY {id} DESC LIMIT {NEWEST_ROWS})"
        )
    }
}
