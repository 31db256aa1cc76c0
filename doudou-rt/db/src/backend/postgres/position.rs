//! Reads the log position of a server: its LSN, with the cluster and the timeline that it refers to.

use sqlx::{Executor as _, PgConnection, Row as _};

use crate::driver::replicas::Position;

/// Builds a query for an LSN, its timeline, and the facts that a standby must share with its primary.
macro_rules! select {
    ($lsn:literal, $timeline:literal) => {
        concat!(
            "SELECT (",
            $lsn,
            " - '0/0')::int8, pg_size_bytes(current_setting('wal_segment_size')), \
             format('the WAL of cluster %s, timeline %s,', system_identifier, ",
            $timeline,
            "), format('the database %s, with the search path %s and the time zone %s,', \
             current_database(), current_schemas(false), current_setting('TimeZone')) \
             FROM pg_control_system()"
        )
    };
}

/// A standby gets only flushed WAL, and a commit is flushed unless `synchronous_commit` is off.
/// These functions fail on a former primary that has become a standby.
const PRIMARY: &str = select!(
    "CASE current_setting('synchronous_commit') WHEN 'off' THEN pg_current_wal_insert_lsn() \
     ELSE pg_current_wal_flush_lsn() END",
    "('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int4"
);

/// After a failover, a standby of the former primary has the same LSNs for other commits, and only
/// the timeline tells. `received_tli` needs the role `pg_read_all_stats`. The other two follow it
/// by the next restartpoint.
const STANDBY: &str = select!(
    "pg_last_wal_replay_lsn()",
    "greatest((SELECT received_tli FROM pg_stat_wal_receiver), \
     (pg_control_recovery()).min_recovery_end_timeline, (pg_control_checkpoint()).timeline_id)"
);

/// The sizes in bytes of a page of the WAL, of its header, and of the header of a segment.
const PAGE: u64 = 8192;
const PAGE_HEADER: u64 = 24;
const SEGMENT_HEADER: u64 = 40;

pub(super) async fn read(physical: &mut PgConnection, is_replica: bool) -> sqlx::Result<Position> {
    let rows = physical.fetch_all(if is_replica { STANDBY } else { PRIMARY }).await?;
    let row = rows.first().ok_or(sqlx::Error::RowNotFound)?;
    let lsn = row.try_get(0).map(i64::cast_unsigned)?;
    if !is_replica && lsn.is_multiple_of(PAGE) {
        // The WAL writer flushes whole pages, so this position may be inside a record, which no
        // standby can replay. On a quiet server, only a commit makes it flush the rest soon.
        physical.execute("SELECT pg_current_xact_id()").await?;
    }

    // If the last record ends a page, the insert position is after the next header, and the replay
    // position before it.
    let segment_size = row.try_get(1).map(i64::cast_unsigned)?;
    let end = if lsn.checked_rem(segment_size) == Some(SEGMENT_HEADER) {
        lsn - SEGMENT_HEADER
    } else if lsn % PAGE == PAGE_HEADER {
        lsn - PAGE_HEADER
    } else {
        lsn
    };

    let mut position = Position::default();
    position.add(row.try_get(2)?, 0..=end);
    position.add_fact(row.try_get(3)?);
    Ok(position)
}
