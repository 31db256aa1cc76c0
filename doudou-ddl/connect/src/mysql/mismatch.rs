//! Compares the time zone with the clock of other sessions, and with the newest rows.
//!
//! Two programs agree on a `datetime` if they store the same zone. On a `timestamp` they agree only
//! if their sessions have the same zone too, because the server converts it by that.

use doudou_model::mysql::sql::{identifier, string};

use super::ConnectOptions;
use super::batch::Batcher;
use super::zone::{Clock, offsets};
use crate::Zone;
use crate::mismatch::{Mismatch, STAMPS};
use crate::zone::{UNKNOWN_NAME, coming_year, offset_text, offsets_text};

/// The side effect of another zone for the sessions.
const MOVES: &str = "which moves the times that they have written into `timestamp` columns";

/// Returns a warning if they contradict the zone, unless it is confirmed. A failed query is no sign.
///
/// `usual_zone` is the `time_zone` that the session had after its login.
pub async fn zone_mismatch(
    batcher: &mut Batcher,
    clock: Option<&Clock>,
    usual_zone: &str,
    options: &ConnectOptions,
) -> Option<String> {
    let zone = &options.time_zone().cloned().unwrap_or(Zone::UTC);
    if options.declaration.confirms(zone) {
        return None;
    }
    let mut mismatch = Mismatch::new(zone, &options.declaration);
    let has_wrong_clock = clock.is_some_and(|clock| clock.is_wrong);
    if options.declaration.lacks_loc && !zone.is_utc() {
        mismatch.add(
            "Go's driver writes UTC with `time_zone` and without `loc`".to_owned(),
            [format!("To agree with it, add `loc=UTC` to the URL{}.", mismatch.unsetting())],
        );
    } else if has_wrong_clock && let Some(own) = &options.session_zone {
        // An offset needs no time zone tables.
        let name =
            zone.lasting_offset().map_or(zone.setting(), |offset| offset_text(offset.seconds()));
        let name = name.replace('+', "%2B").replace('/', "%2F");
        mismatch.add(
            format!("`time_zone` in the URL makes the server fill in the time of {own}"),
            [format!("Give the sessions of all programs `time_zone=%27{name}%27`, {MOVES}.")],
        );
    } else {
        compare_clock(&mut mismatch, batcher, clock, usual_zone, options, zone).await;
    }
    mismatch.add_rows(newest_times(batcher).await.unwrap_or_default());
    if mismatch.is_empty() {
        return None;
    }
    Some(mismatch.text(&time_columns(batcher).await))
}

/// Compares the zone with that of the sessions which choose none.
async fn compare_clock(
    mismatch: &mut Mismatch<'_>,
    batcher: &mut Batcher,
    clock: Option<&Clock>,
    usual_zone: &str,
    options: &ConnectOptions,
    zone: &Zone,
) -> Option<()> {
    let setting = Some(usual_zone).filter(|setting| !setting.is_empty())?;
    let usual = offsets(batcher, &string(setting)).await.ok()?;
    let differs = !coming_year().map(|time| zone.offset_at(time)).eq(usual.iter().copied());
    if !differs && clock.is_none_or(|clock| !clock.is_wrong) {
        return None;
    }
    let zone = zone.setting();
    let shown = offsets_text(usual.iter().copied());
    // The server has only an ambiguous abbreviation for the zone of its machine.
    let name = match setting {
        "SYSTEM" if usual.iter().all(|offset| *offset == usual[0]) => &shown,
        "SYSTEM" => UNKNOWN_NAME,
        name => name,
    };
    // `loc` and `DB_TIME_ZONE` take the global zone, which `init_connect` or a proxy may override.
    let is_global = offsets(batcher, "@@global.time_zone").await.ok()? == usual;
    if !differs {
        let sign = format!("the server's global `time_zone` isn't the {shown} of other sessions");
        mismatch.add(sign, [format!("Add `time_zone={name}` to the URL.")]);
        return Some(());
    }
    let cures = if is_global {
        let follow = format!(
            "If other programs store another zone, declare it (DB_TIME_ZONE={name} for the \
             server's){}.",
            mismatch.removal()
        );
        let keep = if options.session_zone.is_none() && clock.is_some() {
            format!("If they store {zone}, give the server that zone, {MOVES}.")
        } else {
            format!(
                "If they store {zone} but leave their sessions in the server's zone, as the drivers \
                 of Go and Java do, declare the zone as `loc={zone}` in the URL, without `time_zone`."
            )
        };
        vec![follow, keep]
    } else {
        vec![format!(
            "Declare the zone as `loc=ZONE&time_zone={name}` in the URL, with the zone that other \
             programs store, such as {name} or {zone}{}.",
            mismatch.unsetting()
        )]
    };
    mismatch.add(format!("the server's clock is at {shown}"), cures);
    Some(())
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

/// Reads the last row of each of up to 32 tables. Returns its time in minutes from now in UTC.
async fn newest_times(batcher: &mut Batcher) -> Option<Vec<(String, i64)>> {
    let tables = format!(
        "SELECT table_name, MIN(IF(column_key = 'PRI' AND data_type LIKE '%int', column_name, NULL)) AS id, \
         MIN(IF(data_type IN ('datetime', 'timestamp') AND LOWER(column_name) REGEXP '{STAMPS}', \
         column_name, NULL)) AS stamp FROM information_schema.columns WHERE table_schema = DATABASE() \
         AND privileges LIKE '%select%' GROUP BY table_name HAVING SUM(column_key = 'PRI') = 1 AND id IS NOT NULL AND stamp IS NOT NULL LIMIT 32"
    );
    let tables = batcher.query(tables).await.sets.pop().filter(|tables| !tables.is_empty())?;
    let newest = tables.iter().enumerate().map(|(at, row)| {
        let [table, id, stamp] = [0, 1, 2].map(|at| identifier(&row.text(at)));
        format!(
            "(SELECT {at}, TIMESTAMPDIFF(MINUTE, UTC_TIMESTAMP(), {stamp}) FROM {table} ORDER BY {id} DESC LIMIT 1)"
        )
    });
    // A table that is being changed must not delay the start.
    let usual_wait = batcher
        .query("SELECT @@lock_wait_timeout".to_owned())
        .await
        .sets
        .pop()?
        .pop()?
        .number(0)?;
    let query = newest.collect::<Vec<_>>().join(" UNION ALL ");
    let answer = batcher.query(format!("SET lock_wait_timeout = 1; {query}")).await;
    batcher.query(format!("SET lock_wait_timeout = {usual_wait}")).await;
    let times = answer.sets.iter().flatten().filter_map(|row| {
        let table = tables.get(row.number(0)? as usize)?;
        Some((format!("{}.{}", table.text(0), table.text(2)), row.text(1).parse().ok()?))
    });
    Some(times.collect())
}
