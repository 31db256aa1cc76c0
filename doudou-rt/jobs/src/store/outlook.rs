//! A worker's poll: a single query that finds when the next work is due, for all its job kinds.

use doudou_db::{Bound, Result};

use super::format::{ENDED, IN_LINE, JOINING, PAUSE, READY, SCHEDULE};
use super::{JOBS, SCHEDULES, Store};
use crate::cron::Rule;

type Time = Option<i64>;

/// The columns that a poll reads for one job kind. The first is the kind's index, and
/// [`NextDue::from_row`] names the others.
type Row = (i64, i64, Time, Time, Time, Time, Time, Time, Time, Time, i64);

/// The result of a poll for one job kind: the earliest `due_at` of each type of row.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct NextDue {
    pub(crate) now: i64,
    /// The earliest `due_at` of the claimable jobs of high, normal and low priority. All are `None`
    /// while the kind is paused.
    pub(super) ready: [Time; 3],
    /// Whether a job waits in the queue of its concurrency key.
    pub(crate) has_lines: bool,
    pub(crate) joining: Time,
    pub(crate) schedule: Time,
    pub(crate) ended: Time,
    /// Whether the stored cron expression or time zone of this kind's schedule differs from this
    /// version's, because another version has written it.
    pub(crate) has_other_rule: bool,
}

impl NextDue {
    fn from_row(row: Row) -> Self {
        let (_, now, high, normal, low, in_line, joining, schedule, ended, pause, rules) = row;
        Self {
            now,
            ready: if pause.is_some() { [None; 3] } else { [high, normal, low] },
            has_lines: in_line.is_some(),
            joining,
            schedule,
            ended,
            has_other_rule: rules > 0,
        }
    }

    pub(crate) fn is_due(&self, time: Time) -> bool {
        time.is_some_and(|time| time <= self.now)
    }

    /// Returns the earliest time at which a job of this kind can be claimed.
    pub(crate) fn claim(&self) -> Time {
        self.ready.into_iter().flatten().min()
    }

    /// Returns the earliest time at which maintenance is due: moving a delayed job into its key's
    /// queue, firing a stored schedule, or deleting an ended job.
    pub(crate) fn upkeep(&self) -> Time {
        [self.joining, self.schedule, self.ended].into_iter().flatten().min()
    }
}

impl Store {
    /// Returns the SQL after `FROM` that selects the due rows of one format. Its one parameter is
    /// the job kind.
    pub(super) fn due_rows(&self, format: i64) -> String {
        let jobs = self.by(JOBS, "due");
        format!("{jobs} WHERE kind = ? AND format = {format} AND due_at <= {}", self.now())
    }

    /// Polls for the next due times of each job kind. `kinds` has each kind's name and, if it
    /// declares a cron schedule, that schedule's rule.
    pub(crate) async fn peek(&self, kinds: &[(&str, Option<&Rule>)]) -> Result<Vec<NextDue>> {
        if kinds.is_empty() {
            return Ok(Vec::new());
        }
        let jobs = self.by(JOBS, "due");
        let mut queries = Vec::new();
        let mut arguments: Vec<Bound> = Vec::new();
        for (at, &(kind, rule)) in kinds.iter().enumerate() {
            let mut sql = format!("SELECT {at}, {}, ", self.now());
            for format in READY.into_iter().chain([IN_LINE, JOINING, SCHEDULE, ENDED, PAUSE]) {
                // Use `ORDER BY … LIMIT 1` instead of `min`, which would read all rows of a format
                // if the statistics say that the format is rare.
                sql += &format!(
                    "(SELECT due_at FROM {jobs} WHERE kind = ? AND format = {format} \
                     AND due_at IS NOT NULL ORDER BY due_at LIMIT 1), "
                );
                arguments.push(kind.into());
            }
            if let Some(Rule { cron, zone }) = rule {
                let table = self.table(SCHEDULES);
                sql += &format!(
                    "(SELECT count(*) FROM {table} WHERE kind = ? AND (cron <> ? OR zone <> ?))"
                );
                arguments.extend([kind.into(), cron.into(), zone.into()]);
            } else {
                sql += "0";
            }
            queries.push(sql);
        }

        let mut rows: Vec<Row> = self.db.query(&queries.join(" UNION ALL "), arguments).await?;
        // `UNION ALL` guarantees no order, so restore that of `kinds`.
        rows.sort_unstable();
        Ok(rows.into_iter().map(NextDue::from_row).collect())
    }
}
