//! The ticks of a cron expression in a time zone. Times are milliseconds since 1970.

use croner::parser::{CronParser, FixedTimeRule};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use serde::{Deserialize, Serialize};

/// The most ticks that are made up for at once.
pub(crate) const MOST_MISSED: usize = 1000;

/// The ticks that run after a time without a worker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Missed {
    /// Each of them.
    All,
    /// Only the latest one.
    Last,
}

/// A schedule as it is written and stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rule {
    pub(crate) cron: String,
    pub(crate) zone: String,
}

/// A parsed [`Rule`].
#[derive(Debug)]
pub(crate) struct Ticks {
    cron: croner::Cron,
    zone: TimeZone,
}

impl Missed {
    /// Returns the most ticks that are made up for.
    pub(crate) fn most(self) -> usize {
        if self == Self::All { MOST_MISSED } else { 1 }
    }
}

impl Rule {
    /// Logs a warning if the expression may not mean what its author expects.
    pub(crate) fn warn(&self, kind: &str, now: i64) {
        for warning in self.warnings(now) {
            tracing::warn!(kind, "the schedule `{}` {warning}", self.cron);
        }
    }

    fn warnings(&self, now: i64) -> Vec<&'static str> {
        let mut warnings = Vec::new();
        if self.ticks().is_ok_and(|ticks| ticks.after(now).is_none()) {
            warnings
                .push("has no tick in the future, so it never runs; a seventh field is the year");
        }

        // The field for the second is optional.
        let mut fields: Vec<&str> = self.cron.split_whitespace().collect();
        if fields.len() == 5 {
            fields.insert(0, "0");
        }
        let [_, _, _, day, _, weekday, ..] = fields[..] else { return warnings };

        let restricts_both = [day, weekday].iter().all(|field| !matches!(*field, "*" | "?"));
        if restricts_both && (day.starts_with('*') || weekday.starts_with('*')) {
            warnings.push(
                "runs if the day or the weekday matches, but Vixie cron requires both; to confirm \
                 this, write a range in place of `*`",
            );
        }

        let is_quartz = fields.len() == 7 || day == "?" || weekday.contains(['#', 'L', 'l']);
        let is_number = |part: &str| part.starts_with(|first: char| first.is_ascii_digit());
        if is_quartz && weekday.split([',', '-']).any(is_number) {
            warnings
                .push("counts Monday as 1, but Quartz counts it as 2; write a name such as `MON`");
        }

        let field_sizes = [60, 60, 24, 31, 12, 7];
        if fields.iter().zip(field_sizes).any(|(field, size)| has_step_above(field, size)) {
            warnings.push(
                "has a step beyond the range of its field, so only the first value matches: \
                 `*/90` minutes is hourly",
            );
        }
        warnings
    }

    /// Fails with a text that names the mistake and its cure.
    pub(crate) fn ticks(&self) -> Result<Ticks, String> {
        let Self { cron, zone } = self;
        // As in Vixie cron, `30 2,14 * * *` names times of day, which no change of the clocks skips.
        let parser = CronParser::builder().fixed_time_rule(FixedTimeRule::NoWildcard).build();
        let cron = parser.parse(cron).map_err(|error| {
            format!(
                "`{cron}` is not a cron expression: {error}; write minute, hour, day, month and \
                 weekday, as in `0 3 * * *`"
            )
        })?;
        let zone = TimeZone::get(zone).map_err(|_| {
            format!("`{zone}` is not a time zone; write an IANA name such as `Europe/Berlin`")
        })?;
        let ticks = Ticks { cron, zone };
        match ticks.after(0) {
            Some(_) => Ok(ticks),
            None => Err(format!("`{}` names no day that exists", self.cron)),
        }
    }
}

/// Whether a field of a cron expression has a step, the number after a `/`, above `limit`.
fn has_step_above(field: &str, limit: u32) -> bool {
    field
        .split(',')
        .filter_map(|part| part.split_once('/'))
        .any(|(_, step)| step.parse::<u32>().is_ok_and(|step| step > limit))
}

impl Ticks {
    /// Returns the start of the second that contains `time`.
    fn zoned(&self, time: i64) -> Option<ZonedDateTime> {
        Some(
            Timestamp::from_second(time.div_euclid(1000))
                .ok()?
                .to_zoned_datetime(self.zone.clone()),
        )
    }

    /// Returns the first tick that is later than `time`.
    pub(crate) fn after(&self, time: i64) -> Option<i64> {
        let tick = self.cron.find_next_occurrence(&self.zoned(time)?, false).ok()?;
        Some(tick.timestamp().as_millisecond())
    }

    /// Returns the ticks after `start` and up to `end` that are to run.
    pub(crate) fn due(&self, kind: &str, start: i64, end: i64, missed: Missed) -> Vec<i64> {
        let mut due = self.between(start, end, missed.most() + 1);
        if due.len() > MOST_MISSED {
            tracing::warn!(
                kind,
                "a schedule has missed so many ticks that only the last {MOST_MISSED} run"
            );
        }
        due.split_off(due.len().saturating_sub(missed.most()))
    }

    /// Returns the latest `most` ticks after `start` and up to `end`, in order.
    pub(crate) fn between(&self, start: i64, end: i64, most: usize) -> Vec<i64> {
        // The span grows until it has enough ticks, so that years of seconds aren't enumerated.
        let mut span = 1000_i64;
        loop {
            let from = end.saturating_sub(span).max(start);
            let all = std::iter::successors(self.after(from), |tick| self.after(*tick));
            let mut ticks: Vec<i64> = all.take_while(|tick| *tick <= end).collect();
            if from == start || ticks.len() >= most {
                return ticks.split_off(ticks.len().saturating_sub(most));
            }
            span = span.saturating_mul(4);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the local times of the ticks in Berlin between two times.
    fn berlin(cron: &str, start: &str, end: &str) -> Vec<String> {
        let ticks = Rule { cron: cron.into(), zone: "Europe/Berlin".into() }.ticks().unwrap();
        let [start, end] =
            [start, end].map(|time| time.parse::<Timestamp>().unwrap().as_millisecond());
        let all = ticks.between(start, end, MOST_MISSED);
        // A restart at any minute changes nothing.
        for middle in (start..end).step_by(60_000 * 7) {
            let parts = [(start, middle), (middle, end)]
                .map(|interval| ticks.between(interval.0, interval.1, 99));
            assert_eq!(parts.concat(), all, "{cron} with a restart at {middle}");
        }
        all.iter().map(|tick| ticks.zoned(*tick).unwrap().strftime("%H:%M%z").to_string()).collect()
    }

    #[test]
    fn a_time_of_day_runs_once_when_the_clocks_change() {
        let spring = |cron| berlin(cron, "2027-03-27T23:30:00Z", "2027-03-28T03:00:00Z");
        let autumn = |cron| berlin(cron, "2027-10-30T23:30:00Z", "2027-10-31T03:00:00Z");
        for cron in ["30 2 * * *", "30 2,14 * * *"] {
            assert_eq!(spring(cron), ["03:00+0200"]);
            assert_eq!(autumn(cron), ["02:30+0200"]);
        }
        assert_eq!(spring("0 * * * *"), ["01:00+0100", "03:00+0200", "04:00+0200", "05:00+0200"]);
        assert_eq!(autumn("0 * * * *"), ["02:00+0200", "02:00+0100", "03:00+0100", "04:00+0100"]);
    }

    #[test]
    fn only_the_latest_of_very_many_ticks_are_listed() {
        let ticks = Rule { cron: "* * * * * *".into(), zone: "UTC".into() }.ticks().unwrap();
        let end = 1_800_000_000_000;
        assert_eq!(ticks.between(0, end + 999, 2), [end - 1000, end]);
    }

    #[test]
    fn an_expression_that_may_mislead_gets_a_warning() {
        let warnings = |cron: &str| {
            Rule { cron: cron.into(), zone: "UTC".into() }.warnings(1_800_000_000_000).concat()
        };
        for (cron, text) in [
            ("0 0 */2 * 1", "Vixie"),
            ("0 0 12 ? * 2", "Quartz"),
            ("0 0 12 * * 6#3", "Quartz"),
            ("*/90 * * * *", "step beyond"),
            ("0 0 0 1 1 * 2020", "never runs"),
        ] {
            assert!(warnings(cron).contains(text), "{cron}");
        }
        for cron in ["@daily", "*/5 * * * 1-5", "0 0 12 ? * MON#2", "0 0 1-31/2 * 1"] {
            assert_eq!(warnings(cron), "", "{cron}");
        }
    }

    #[test]
    fn a_mistake_is_named() {
        for (cron, zone, text) in [
            ("0 25 * * *", "UTC", "is not a cron expression"),
            ("0 3 * * *", "Mars/Olympus", "is not a time zone"),
            ("0 3 30 2 *", "UTC", "names no day"),
        ] {
            let error = Rule { cron: cron.into(), zone: zone.into() }.ticks().unwrap_err();
            assert!(error.contains(text), "{error}");
        }
    }
}
